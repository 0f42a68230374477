import { QuorateError } from '../../core/errors.ts';
import { asUnknown, isTemporary } from '../../core/retry.ts';
import { failedWith } from '../answers.ts';
import type { QuorateClient } from '../client.ts';
import type { Held } from './held-task.ts';
import { sendWindowOf } from './send-window.ts';
import { pause } from '../timers.ts';

interface Reporter {
  readonly client: QuorateClient;
  readonly onTrouble: (error: unknown, task: string) => void;
}

/**
 * How long at least to retry reporting a result when the cluster doesn't answer, with pauses up to `maxRetryMs`. Longer
 * leases count instead: the task waits for its result until then.
 */
const reportMs = 60_000;
const firstRetryMs = 250;
const maxRetryMs = 2000;

/**
 * Retries a repeatable call until the cluster accepts or rejects it, or the client is closed. If nodes have no space
 * for a result, the task waits for it as long as its lease is renewed. `isResult`: the cluster would accept the
 * repeat of a call that has taken effect. It refuses that of a failure or a release.
 */
export async function repeatReport(
  { client, onTrouble }: Reporter,
  call: () => Promise<unknown>,
  held: Held,
  isResult = false,
): Promise<void> {
  const forMs = Math.max(reportMs, held.task.leaseMs);
  let untilMs = client.surroundings.now() + forMs;
  for (let waitMs = firstRetryMs, isUnsure = false; ; waitMs = Math.min(2 * waitMs, maxRetryMs)) {
    try {
      await call();
      return;
    } catch (error) {
      if (client.closed.aborted) return;
      const nowMs = client.surroundings.now();
      if (held.givenUp === undefined && failedWith(error, 'overloaded', 'unavailable')) untilMs = nowMs + forMs;
      if (isResult && !isTemporary(error)) throw error;
      if (!isTemporary(error) || nowMs >= untilMs) throw isUnsure ? asUnknown(error) : error;
      isUnsure ||= error instanceof QuorateError && !error.isDefinite;
      onTrouble(error, held.task.taskId);
    }
    await pause(client.surroundings, waitMs, client.closed);
  }
}

/** Waits until the task's cell answers again, and then for a new turn. Otherwise all results would leave at once. */
export async function waitForCell(client: QuorateClient, held: Held): Promise<void> {
  const window = sendWindowOf(client);
  while (held.givenUp === undefined && client.isCutOffFrom(held.task.taskId)) {
    window.leave(held);
    await pause(client.surroundings, firstRetryMs, client.closed);
    if (client.closed.aborted) return;
    if (!client.isCutOffFrom(held.task.taskId)) await window.enter(held);
  }
}
