import type { changedRowsAnswer } from '../../contract/answers/batches.ts';
import type { RowSelection } from '../../contract/requests/batches.ts';
import type { ViewOf } from '../../contract/view.ts';
import { type Failure, QuorateError } from '../../core/errors.ts';
import { taskId } from '../../core/ids.ts';
import { isTemporaryCode } from '../../core/retry.ts';
import { testOf } from '../../history/queries.ts';
import type { NodeService } from '../../node/service.ts';
import { rowOf } from '../../tasks/rows.ts';
import { isTerminal, maxTasksPerCommand, type Task } from '../../tasks/task.ts';
import { resultOf, type RouteContext, type Submit } from '../route.ts';
import { withoutIndex } from '../submitting.ts';
import { batchNamed } from './batch-view.ts';
import { cursorAfter } from './read-rows.ts';

/** Limit of the rows that one request to cancel examines. */
const maxExamined = 20_000;

export interface RowOutcome {
  readonly task: Task;
  readonly refusal: Failure | undefined;
}

export const rowTestFor = ({ queue, labels = {} }: RowSelection): ((task: Task) => boolean) =>
  testOf({ queue, label: Object.entries(labels) });

/** Cancels the unfinished rows of one page. */
export async function cancelRows(
  node: NodeService,
  id: string,
  selection: RowSelection,
  { read, check, submit }: RouteContext,
): Promise<ViewOf<typeof changedRowsAnswer>> {
  const { cursor, queue, labels } = selection;
  await read('linearizable');
  check({ batch: batchNamed(node, id).id });
  if (cursor === 0 && (queue ?? labels) === undefined) resultOf(await submit({ op: 'SteerBatch', batch: taskId(id), change: 'close' }));
  const batch = batchNamed(node, id);
  const isChosen = rowTestFor(selection);
  const open: Task[] = [];
  let last = batch.submitted;
  let examined = 0;
  for (const task of node.state().tasks.rowsFrom(batch, cursor + 1)) {
    if (!isTerminal(task.state) && task.state !== 'cancelling' && isChosen(task)) open.push(task);
    if (open.length < maxTasksPerCommand && ++examined < maxExamined) continue;
    last = rowOf(task) ?? last;
    break;
  }
  // The last first, or the slots of cancelled rows would start those that are about to be.
  const outcomes = await changeEach(open.toReversed(), (task) => submit({ op: 'CancelTask', task: task.id }));
  return changedRowsView(
    outcomes.filter(({ refusal }) => refusal?.code !== 'unknown_task'),
    cursorAfter(last, batch),
  );
}

export const changedRowsView = (outcomes: readonly RowOutcome[], cursor: string | undefined) => ({
  changed: outcomes.filter(({ refusal }) => refusal === undefined).length,
  refused: outcomes.flatMap(({ task: { id }, refusal }) =>
    refusal === undefined ? [] : { id, code: refusal.code, detail: refusal.detail },
  ),
  cursor,
});

/** @throws QuorateError if the failure says nothing about the rows, so that the client repeats the page. */
export async function refusalOfChange(sent: ReturnType<Submit>): Promise<Failure | undefined> {
  const result = await sent.catch(withoutIndex);
  if (result.ok) return undefined;
  if (isTemporaryCode(result.failure.code, 'interruption')) throw new QuorateError(result.failure);
  return result.failure;
}

/** Leaves out the tasks that have moved on by themselves. */
export async function changeEach(tasks: readonly Task[], change: (task: Task) => ReturnType<Submit>): Promise<readonly RowOutcome[]> {
  const outcomes = await Promise.all(tasks.map(async (task) => ({ task, refusal: await refusalOfChange(change(task)) })));
  return outcomes.filter(({ refusal }) => refusal?.code !== 'wrong_state');
}
