import { type ClaimedRun, tasksOf } from '../../wire/claimed-runs.ts';
import { failedWith } from '../answers.ts';
import type { CallOptions, ClaimedTask, ClaimOptions } from '../types.ts';
import type { Requester } from './requester.ts';

/** How long a client asks for no runs after a node has refused that. Then the node may have been upgraded. */
const askAgainMs = 60_000;

/** Makes the call `claim`. It asks for an answer in runs, and does without them at a node of an earlier release. */
export function claimCall(via: Requester) {
  let refusedMs: number | undefined;
  return async (id: string, generation: number, wanted: ClaimOptions, options: CallOptions = {}): Promise<readonly ClaimedTask[]> => {
    const { max = 1, waitMs = 0, types, maxText } = wanted;
    const fields = [id, generation, max, waitMs, types ?? null];
    const limits = { signal: options.signal, cell: options.cell, timeoutMs: waitMs + (options.timeoutMs ?? via.timeoutMs) };
    if (refusedMs === undefined || via.surroundings.now() >= refusedMs + askAgainMs) {
      try {
        return tasksOf(await via.request<ClaimedRun<ClaimedTask>[]>('claim', [...fields, maxText ?? null, 'runs'], limits));
      } catch (error) {
        if (!failedWith(error, 'invalid_argument')) throw error;
        refusedMs = via.surroundings.now();
      }
    }
    return await via.request('claim', maxText === undefined ? fields : [...fields, maxText], limits);
  };
}
