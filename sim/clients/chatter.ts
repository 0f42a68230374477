import { QuorateError } from '../../src/core/errors.ts';
import type { EventQueue } from '../event-queue.ts';
import { runMicrotasks } from './microtasks.ts';
import type { Door } from './people.ts';

const everyUs = 200_000;

/**
 * Broadcasts to a swarm and reads the output of a task, at one node after the other, while `goesOn`. So a liar has true
 * frames of both to change. Answers are ignored, because any member may make them up.
 */
export function chatter(queue: EventQueue, doorOf: (turn: number) => Door | undefined, goesOn: () => boolean, turn = 0): void {
  if (!goesOn()) return;
  const service = doorOf(turn)?.service;
  const onError = (error: unknown): void => (error instanceof QuorateError ? undefined : queue.fail(error));
  service?.broadcast('chatter', '1').catch(onError);
  service?.readOutput(1, 0).catch(onError);
  queue.after(everyUs, () => {
    // A world without the client library settles no promises by itself.
    runMicrotasks();
    chatter(queue, doorOf, goesOn, turn + 1);
  });
}
