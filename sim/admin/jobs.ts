import type { NodeService } from '../../src/node/service.ts';
import type { SessionCommand } from '../../src/state/commands.ts';
import type { CommandResult } from '../../src/state/results.ts';
import { settle } from '../../src/node/waits.ts';
import { encodeSessionCommand } from '../../src/wire/commands.ts';
import { refusalOf } from '../violation.ts';
import type { Machine } from '../world/machine.ts';
import type { World } from '../world/world.ts';
import { assertMicrotasksRun } from '../clients/microtasks.ts';

const retryMs = 300;
/** A process that has ended never answers. */
const patienceMs = 6000;

/** Runs an administrator's job beside the events of a world. Its exception ends the run. */
export function beginAdminJob(world: World, job: () => Promise<unknown>): void {
  assertMicrotasksRun();
  job().catch((error: unknown) => world.queue.fail(error));
}

export const pause = ({ queue }: World, ms: number): Promise<undefined> =>
  new Promise((resolve) => queue.after(ms * 1000, () => resolve(undefined)));

/** Asks the chosen nodes until an attempt returns something. Returns undefined if the faults end before that. */
export async function persist<T>(
  world: World,
  choose: () => Machine | undefined,
  attempt: (service: NodeService) => Promise<T | undefined>,
): Promise<T | undefined> {
  while (!world.isHealed) {
    const machine = choose();
    if (machine?.api !== undefined && !machine.isPaused && !machine.isRewritten) {
      const answer = await Promise.race([attempt(machine.api.service).catch(ignoreRefusal), pause(world, patienceMs)]);
      if (answer !== undefined) return answer;
    }
    await pause(world, retryMs);
  }
  return undefined;
}

const ignoreRefusal = (error: unknown): undefined => void refusalOf(error);

/** Sends a command in a client's own session, as the stream does. */
export const sendInSession = (service: NodeService, sent: SessionCommand): Promise<CommandResult> =>
  settle((done) => service.submitEncoded(sent, encodeSessionCommand(sent), done), undefined, true);
