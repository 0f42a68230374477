import { changeFiles } from '../../contract/change.ts';
import { type ChangeAnswer, type ChangeSummary, changeSummary } from '../../contract/reviews.ts';
import { changeVoteSubject } from '../../core/change-vote.ts';
import { stepsCapability } from '../../core/steps.ts';
import type { NodeService } from '../../node/service.ts';
import { isTerminal, type Task } from '../../tasks/task.ts';
import { type ReadBounds, TaskRecords } from '../past/task-records.ts';
import { keptRunner } from '../races.ts';
import { changeOf, type FoundChange } from './find-change.ts';

export function changeView(node: NodeService, found: FoundChange): ChangeAnswer {
  const { task, facts, sizes, reviews, request, gaps } = found;
  return {
    task: task.id,
    fence: task.fence,
    ...facts,
    patchBytes: sizes.get(changeFiles.patch),
    checkBytes: sizes.get(changeFiles.check),
    verdict: verdictOf(node, found),
    revision: request?.revision,
    reviews: reviews.map(({ verdict, ts, who: by, token, reason, revision }) => ({
      verdict,
      at: new Date(ts).toISOString(),
      by,
      token,
      reason,
      revision,
    })),
    gaps: gaps && [...gaps],
  };
}

/** The change of a row, if it has one. A change saves steps, so other tasks cost no read of the history. */
export async function changeOfRow(node: NodeService, row: Task, bounds: ReadBounds): Promise<ChangeSummary | undefined> {
  const task = (await keptRunner(node, row.extras?.winner, bounds)) ?? row;
  if (!isTerminal(task.state) || !task.requires.includes(stepsCapability)) return undefined;
  const found = await changeOf(task, new TaskRecords(node, bounds));
  return found && changeSummary.parse(changeView(node, found));
}

/** A decided vote comes first, because no review takes back its certificate. */
function verdictOf({ votes }: NodeService, { task, facts, reviews }: FoundChange): ChangeAnswer['verdict'] {
  const reviewed = reviews.at(-1)?.verdict;
  if (facts.vote === undefined) return reviewed ?? 'unreviewed';
  const vote = votes?.view(facts.vote);
  if (vote?.subject !== changeVoteSubject(task.id, facts.commit)) return reviewed ?? 'unknown';
  if (vote.state === 'decided') return vote.outcome === 'approve' ? 'approved' : 'rejected';
  return reviewed ?? (vote.state === 'open' ? 'voting' : 'no_consensus');
}
