import type { Execution } from '../../executor/execution/execution.ts';
import { unavailable } from '../../executor/execution/unavailable.ts';
import { maxNoteLength } from '../../state/bounds.ts';
import { briefReasonOf, type CommandEnd } from './flag-command.ts';
import { tryBase } from './fresh-check.ts';
import type { ChangeParts } from './options.ts';
import type { Origin } from './origin.ts';

// Tells the faults of a base or of the machine from those of a change.

/** Gives the task back without an attempt, because the setup fails on a commit that no task has touched. */
export function setupFault({ task }: Execution, commit: string, end: CommandEnd): Error {
  const next = '; if a commit mends it, run `task retry --from base`';
  // The cluster would cut the middle of a longer reason, which has the cause.
  const why = Array.from(`--setup fails on the base ${commit.slice(0, 12)}: ${briefReasonOf(end)}`);
  const room = maxNoteLength - next.length - 1;
  return unavailable(task, `${why.slice(0, room).join('')}${why.length > room ? '…' : ''}${next}`);
}

/**
 * Called after a setup has failed on the work of a task, or on a base that the task has chosen.
 *
 * @throws WorkerUnavailableError if the setup also fails without that work, for example while a registry is down.
 */
export async function ruleOutSetupFault(
  parts: ChangeParts,
  execution: Execution,
  { commit, sourceCommit = commit }: Origin,
): Promise<void> {
  const outcome = await tryBase(parts, execution, commit, 'setup');
  if (outcome.failure === undefined) return;
  // If the setup passes on the source's commit, the task's own base is at fault.
  const other = sourceCommit === commit ? undefined : await parts.repository.resolve(sourceCommit);
  if (other === undefined || (await tryBase(parts, execution, other, 'setup')).failure !== undefined)
    throw setupFault(execution, commit, outcome);
}

/** Whether the check also fails without the change. If so, the cluster is told, and may pause the task's batch. */
export async function reportIfBaseFails(parts: ChangeParts, execution: Execution, base: string): Promise<boolean> {
  const { task, context, host, ended: signal } = execution;
  if ((await tryBase(parts, execution, base, 'check')).failedAt !== 'check') return false;
  await host.client.sources.reportFailure(task.id, { fence: context.fence, commit: base }, { signal });
  return true;
}
