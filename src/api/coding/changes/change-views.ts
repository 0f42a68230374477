import { changeFiles } from '../../../contract/coding/change.ts';
import { type ChangeAnswer, type ChangeSummary, changeSummary } from '../../../contract/coding/reviews.ts';
import { stepsCapability } from '../../../core/steps.ts';
import type { NodeService } from '../../../node/service.ts';
import { isTerminal, type Task } from '../../../tasks/task.ts';
import type { ReadBounds } from '../../past/task-records.ts';
import { keptRunner } from '../../races.ts';
import { unfinishedLanding } from '../landing-orders.ts';
import { changeOf, type FoundChange } from './find-change.ts';
import { landingsOf, type Lineage, lineageOf, mergeOf, wholeLineageOf } from './lineage.ts';
import { verdictOf, voteObjectionTo } from './verdict.ts';

export async function changeView(node: NodeService, found: FoundChange, bounds: ReadBounds): Promise<ChangeAnswer> {
  const own = await lineageOf(node, found, bounds);
  const whole = found.revises === undefined ? own : await wholeLineageOf(node, found, bounds);
  const landsOn = [...landingsOf(whole)].flatMap((id) => {
    const order = unfinishedLanding(node, id);
    return order === undefined ? [] : { landing: id, onto: order.onto, pullRequest: order.pullRequest };
  });
  return { ...viewOf(node, found, own), landsOn: landsOn.length === 0 ? undefined : landsOn };
}

function viewOf(node: NodeService, found: FoundChange, { newest }: Lineage): ChangeAnswer {
  const { task, facts, sizes, reviews, request, gaps } = found;
  return {
    task: task.id,
    fence: task.fence,
    ...facts,
    patchBytes: sizes.get(changeFiles.patch),
    resolutionBytes: sizes.get(changeFiles.resolution),
    checkBytes: sizes.get(changeFiles.check),
    verdict: verdictOf(node, found),
    voteObjection: voteObjectionTo(node, found),
    revision: request?.revision,
    landing: mergeOf(newest) ?? newest.landings[0],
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
  const found = await changeOf(node, task, bounds);
  if (found === undefined) return undefined;
  const lineage = await lineageOf(node, found, bounds);
  // A list leads straight to the last of a chain of revisions.
  const revision = lineage.versions.findLast(({ request }) => request?.revision !== undefined)?.request?.revision;
  return changeSummary.parse({ ...viewOf(node, found, lineage), revision });
}
