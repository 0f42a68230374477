import type { RowSelection } from '../../contract/requests/batches.ts';
import { type Failure, failure, QuorateError } from '../../core/errors.ts';
import { taskArgument, taskId } from '../../core/ids.ts';
import { isTemporaryCode } from '../../core/retry.ts';
import { type Gap, testOf } from '../../history/queries.ts';
import type { NodeService } from '../../node/service.ts';
import { maxRevivedRows } from '../../state/commands/revive-rows.ts';
import { type Revival, revivalOf } from '../../state/revival.ts';
import type { StoredBatch } from '../../tasks/batches.ts';
import { emptyLogbook } from '../../tasks/logbook.ts';
import { rowOf } from '../../tasks/rows.ts';
import { type FailedState, isTerminal, maxTasksPerCommand, type Task } from '../../tasks/task.ts';
import { beginningOf } from '../repeats/first-copy.ts';
import { resultOf, type RouteContext, type Submit } from '../route.ts';
import { withoutIndex } from '../submitting.ts';
import { batchNamed } from './batch-view.ts';
import { cursorAfter, readRows } from './read-rows.ts';

/** Limit of the rows that one request to cancel examines. */
const maxExamined = 20_000;

interface RowOutcome {
  readonly id: string;
  readonly refusal: Failure | undefined;
}

const testFor = ({ queue, labels = {} }: RowSelection): ((task: Task) => boolean) => testOf({ queue, label: Object.entries(labels) });

/** Cancels the unfinished rows of one page. */
export async function cancelRows(
  node: NodeService,
  id: string,
  selection: RowSelection,
  { read, check, submit }: RouteContext,
): Promise<unknown> {
  const { cursor, queue, labels } = selection;
  await read('linearizable');
  check({ batch: batchNamed(node, id).id });
  if (cursor === 0 && (queue ?? labels) === undefined) resultOf(await submit({ op: 'SteerBatch', batch: taskId(id), change: 'close' }));
  const [batch, isChosen] = [batchNamed(node, id), testFor(selection)];
  const open: Task[] = [];
  let [last, examined] = [batch.submitted, 0];
  for (const task of node.state().tasks.rowsFrom(batch, cursor + 1)) {
    if (!isTerminal(task.state) && task.state !== 'cancelling' && isChosen(task)) open.push(task);
    if (open.length < maxTasksPerCommand && ++examined < maxExamined) continue;
    last = rowOf(task) ?? last;
    break;
  }
  // The last first, or the slots of cancelled rows would start those that are about to be.
  const outcomes = await changeEach('CancelTask', open.toReversed(), submit);
  return answerOf(
    outcomes.filter(({ refusal }) => refusal?.code !== 'unknown_task'),
    cursorAfter(last, batch),
  );
}

/** Retries the failed rows of one page. A repeat of the request leaves those alone that have failed again since. */
export async function retryRows(
  node: NodeService,
  id: string,
  selection: RowSelection & { readonly states: readonly FailedState[]; readonly row?: number | undefined },
  context: RouteContext,
): Promise<unknown> {
  const { states, row } = selection;
  const cursor = row === undefined ? selection.cursor : row - 1;
  const index = await beginningOf(node, ['retry', id, selection], context);
  const [batch, isChosen] = [batchNamed(node, id), testFor(selection)];
  context.check({ batch: id });
  if (states.every((state) => batch.counts[state] === 0)) return answerOf([], undefined);
  const failureOf = (task: Task): FailedState | undefined => states.find((state) => state === task.state);
  const range = { after: cursor, limit: row === undefined ? Infinity : 1, isWanted: (task: Task) => failureOf(task) !== undefined };
  const { rows, last, gaps } = await readRows(node, batch, range, context);
  const [present, archived, leftOut]: [Task[], Revival[], RowOutcome[]] = [[], [], []];
  for (const [number, { task, isArchived }] of [...rows].toSorted(([a], [b]) => a - b)) {
    const was = failureOf(task);
    if (was === undefined || (row ?? number) !== number || !isChosen(task) || (task.history.at(-1)?.index ?? 0) > index) continue;
    const refusal = isArchived ? refusalOfRevival(task, gaps) : undefined;
    if (refusal !== undefined) leftOut.push({ id: task.id, refusal });
    else if (isArchived) archived.push(revivalOf(task, was));
    else present.push(task);
  }
  // These first, because rows that fail again may push them out of the state.
  const retried = await changeEach('RetryTask', present, context.submit);
  return answerOf(
    [...retried, ...(await revive(batch, archived, context.submit)), ...leftOut],
    row === undefined ? cursorAfter(last, batch) : undefined,
  );
}

/** Refuses a row from the history if running it could repeat what it has done. */
function refusalOfRevival({ id, endedTs = 0, extras }: Task, gaps: readonly Gap[]): Failure | undefined {
  if (gaps.some(({ lastTs }) => lastTs >= endedTs))
    return failure('unavailable', 'it may have succeeded during a gap of the history; see quorate task rerun');
  const { steps, checkpoint } = extras?.logbook ?? emptyLogbook;
  if (steps.length === 0 && checkpoint === undefined) return undefined;
  const next = `quorate task rerun ${taskArgument(id)} starts a copy from the beginning`;
  return failure('wrong_state', `only the history has it, so its saved steps would run again; ${next}`);
}

const answerOf = (outcomes: readonly RowOutcome[], cursor: string | undefined) => ({
  changed: outcomes.filter(({ refusal }) => refusal === undefined).length,
  refused: outcomes.flatMap(({ id, refusal }) => (refusal === undefined ? [] : { id, code: refusal.code, detail: refusal.detail })),
  cursor,
});

/** @throws QuorateError if the failure says nothing about the rows, so that the client repeats the page. */
async function refusalOf(sent: ReturnType<Submit>): Promise<Failure | undefined> {
  const result = await sent.catch(withoutIndex);
  if (result.ok) return undefined;
  if (isTemporaryCode(result.failure.code, 'interruption')) throw new QuorateError(result.failure);
  return result.failure;
}

/** Leaves out the tasks that have moved on by themselves. */
async function changeEach(op: 'CancelTask' | 'RetryTask', tasks: readonly Task[], submit: Submit): Promise<readonly RowOutcome[]> {
  const outcomes = await Promise.all(tasks.map(async ({ id }) => ({ id, refusal: await refusalOf(submit({ op, task: id })) })));
  return outcomes.filter(({ refusal }) => refusal?.code !== 'wrong_state');
}

/** Rows that are refused together, for example as too large, are tried one by one. */
async function revive(batch: StoredBatch, all: readonly Revival[], submit: Submit): Promise<readonly RowOutcome[]> {
  const outcomes: RowOutcome[] = [];
  let { revivals } = batch;
  const send = async (rows: readonly Revival[]): Promise<void> => {
    const refusal = await refusalOf(submit({ op: 'ReviveRows', batch: taskId(batch.id), revivals, rows }));
    if (refusal?.code === 'version_mismatch') throw new QuorateError(failure('overloaded', refusal.detail));
    if (refusal === undefined) revivals += rows.length;
    if (refusal === undefined || rows.length === 1) outcomes.push(...rows.map(({ task: id }) => ({ id, refusal })));
    else for (const row of rows) await send([row]);
  };
  for (let at = 0; at < all.length; at += maxRevivedRows) await send(all.slice(at, at + maxRevivedRows));
  return outcomes;
}
