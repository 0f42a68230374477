import type { batchAnswer } from '../../contract/answers/batches.ts';
import { causeOf, withoutColours } from '../../contract/cause.ts';
import type { ViewOf } from '../../contract/view.ts';
import { hashedPart } from '../../core/cell.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import type { NodeService } from '../../node/service.ts';
import { waitingAtBatch } from '../../node/work/waiting.ts';
import { stateOfBatch, type StoredBatch } from '../../tasks/batches.ts';
import { shortError } from '../../tasks/history-records.ts';
import { sourceView } from '../sources.ts';
import { amountsView, dateOf, instructionsView } from '../views.ts';

type Viewer = Pick<NodeService, 'state' | 'cells'>;

/** @throws QuorateError if this cluster can have no batch with this id. */
export function checkBatchId(node: Viewer, id: string): void {
  if (node.cells !== undefined && hashedPart(id) === id)
    throw new QuorateError(failure('invalid_argument', `a batch stays in one cell, so its id needs braces: {${id}}`));
}

/** @throws QuorateError if there is none. */
export function batchNamed(node: Viewer, id: string): StoredBatch {
  const batch = node.state().batches.get(id);
  if (batch !== undefined) return batch;
  checkBatchId(node, id);
  throw new QuorateError(failure('not_found', `there is no batch ${id}`));
}

export function batchView(node: Viewer, batch: StoredBatch): ViewOf<typeof batchAnswer> {
  const { id, type, queue, input, submitted, counts } = batch;
  const state = stateOfBatch(batch);
  const closed = waitingAtBatch(batch).map(({ gate, detail, next }) => ({ gate, detail, next }));
  return {
    id,
    state,
    paused: batch.isPaused,
    source: batch.source && sourceView(batch.source),
    type,
    queue,
    ...instructionsView(input?.instructions),
    columns: input?.columns ?? [],
    formats: input?.formats,
    reused: input?.reused,
    wholeTasks: input === undefined || undefined,
    total: input?.total ?? submitted,
    trialOf: input?.trialOf,
    submitted,
    counts,
    models: batch.models,
    disputed: batch.hasAgreements ? node.state().tasks.disputedOf(batch) : undefined,
    usage: amountsView(batch.usage),
    budget: batch.budget?.limits,
    waitsFor: closed.length === 0 ? undefined : closed,
    failedAttempts: batch.failures?.attempts,
    commonestError: commonestErrorOf(node, batch),
    createdAt: dateOf(batch.createdTs),
    startAt: dateOf(input?.startTs),
    endedAt: state === 'ended' ? dateOf(batch.changedTs) : undefined,
  };
}

/** The newest error of the commonest cause among the tasks that have failed last. */
function commonestErrorOf(node: Viewer, batch: StoredBatch) {
  const { tasks, batches } = node.state();
  const counts = new Map<string, number>();
  let most: number = 0;
  let commonest: { task: string; error: string; cause: string } | undefined = undefined;
  for (const id of batch.failures?.lastTasks ?? []) {
    const task = tasks.get(id);
    if (task?.error === undefined || batches.owning(task)?.id !== batch.id) continue;
    const cause = causeOf(task.error, 'failed');
    const count = (counts.get(cause) ?? 0) + 1;
    counts.set(cause, count);
    if (count >= most) {
      most = count;
      commonest = { task: id, error: task.error, cause };
    }
  }
  return commonest && { ...commonest, error: shortError(withoutColours(commonest.error).replaceAll(/\s+/g, ' ').trim()) ?? '' };
}
