import { defined } from '../core/assert.ts';
import { QuorateError } from '../core/errors.ts';
import { resultsIn } from '../state/batch-results.ts';
import { batchOfCalls, type Joinable, joinedCalls, maySucceedSingly } from '../state/joining.ts';
import type { CommandResult } from '../state/results.ts';
import type { Submit } from './route.ts';

/** Does what `submit` does for each call, in as few commands as possible. */
export function submitJoined(submit: Submit, calls: readonly Joinable[]): readonly Promise<CommandResult>[] {
  const singly = ({ command, idempotencyKey }: Joinable): Promise<CommandResult> => submit(command, idempotencyKey);
  return joinedCalls(calls).flatMap((group) => {
    if (group.length === 1) return group.map(singly);
    const answer = resultsOfGroup(submit, group);
    return group.map((call, at) =>
      answer.then((results) => (results === undefined ? singly(call) : defined(results[at], 'each has a result'))),
    );
  });
}

/** Undefined if the batch has had no effect, and its commands may succeed singly. */
async function resultsOfGroup(submit: Submit, group: readonly Joinable[]): Promise<readonly CommandResult[] | undefined> {
  const batch = batchOfCalls(group);
  try {
    const result = await submit(batch, undefined);
    return !result.ok && maySucceedSingly(result.failure) ? undefined : resultsIn(batch, result);
  } catch (error) {
    if (error instanceof QuorateError && maySucceedSingly(error.failure)) return undefined;
    throw error;
  }
}
