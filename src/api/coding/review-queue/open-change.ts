import { changeFiles } from '../../../contract/coding/change.ts';
import type { OpenChange } from '../../../contract/coding/reviews.ts';
import { splitPayload } from '../../../contract/prompt.ts';
import { jsonIn } from '../../../core/parse-json.ts';
import { promptLineOf } from '../../../core/prompt-line.ts';
import type { NodeService } from '../../../node/service.ts';
import { rowOf } from '../../../tasks/rows.ts';
import { unfinishedTask } from '../../find-task.ts';
import type { ReadBounds } from '../../past/task-records.ts';
import { keptRunner } from '../../races.ts';
import type { FoundChange } from '../changes/find-change.ts';
import { mergeOf, wholeLineageOf } from '../changes/lineage.ts';
import { verdictOf } from '../changes/verdict.ts';
import { unfinishedLanding } from '../landing-orders.ts';
import { landingItemOf } from '../landings/items.ts';

/** Undefined unless the change has passed, is the version that counts, and is neither merged nor rejected. */
export async function openChangeOf(node: NodeService, found: FoundChange, bounds: ReadBounds): Promise<OpenChange | undefined> {
  const { task, facts, landings } = found;
  const { repository, files, added, removed, resolution } = facts;
  if (task.state !== 'succeeded' || mergeOf(found) !== undefined || (files === 0 && resolution === undefined)) return undefined;
  const { first, newest, next } = await wholeLineageOf(node, found, bounds);
  if (newest.task.id !== task.id || next !== undefined) return undefined;
  const parent = await keptRunner(node, first.task.extras?.parent?.id, bounds);
  const race = parent?.extras?.runners?.includes(first.task.id) === true ? parent : undefined;
  if (race !== undefined && race.extras?.winner !== first.task.id) return undefined;
  const row = race ?? first.task;
  const stage = await stageOf(node, found, first, bounds);
  return (
    stage && {
      id: first === found ? row.id : task.id,
      task: task.id,
      fence: task.fence,
      stage,
      queue: task.queue,
      batch: row.extras?.batch,
      row: rowOf(row),
      title: row.extras?.title,
      prompt: promptLineOf(splitPayload(jsonIn(row.payload)).prompt),
      repository,
      files,
      added,
      removed,
      resolution: found.sizes.has(changeFiles.resolution) ? resolution : undefined,
      landing: landings[0],
    }
  );
}

async function stageOf(
  node: NodeService,
  found: FoundChange,
  first: FoundChange,
  bounds: ReadBounds,
): Promise<OpenChange['stage'] | undefined> {
  const verdict = verdictOf(node, found);
  const [note] = found.landings;
  if (verdict === 'voting') return verdict;
  if (verdict !== 'approved' && verdict !== 'unreviewed') return undefined;
  if (note?.state === 'open' || (note?.state !== 'failed' && unfinishedTask(node, note?.id) !== undefined)) return 'landing';
  const order = unfinishedLanding(node, found.revises?.revision.landing?.id);
  if (order === undefined || note?.state === 'failed') return verdict;
  // Its landing may take it without an approval, or have it reviewed in a pull request.
  return (await landingItemOf(node, first.task.id, order, bounds)).state === 'unapproved' ? verdict : 'landing';
}
