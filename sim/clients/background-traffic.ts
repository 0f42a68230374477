import type { EventQueue } from '../event-queue.ts';
import { refusalOf } from '../violation.ts';
import { runMicrotasks } from './microtasks.ts';
import type { NodeApi } from './people.ts';

const everyUs = 200_000;

/**
 * Broadcasts to a swarm and reads the output of a task, at one node after the other, while `goesOn`. So a liar has true
 * frames of both to change. Answers are ignored, because any member may make them up.
 */
export function sendBackgroundTraffic(
  queue: EventQueue,
  apiOf: (turn: number) => NodeApi | undefined,
  goesOn: () => boolean,
  turn = 0,
): void {
  if (!goesOn()) return;
  const service = apiOf(turn)?.service;
  for (const call of [service?.broadcast('chatter', '1'), service?.readOutput(1, 0)])
    call?.catch(refusalOf).catch((bug: unknown) => queue.fail(bug));
  queue.after(everyUs, () => {
    // A world without the client library settles no promises by itself.
    runMicrotasks();
    sendBackgroundTraffic(queue, apiOf, goesOn, turn + 1);
  });
}
