import type { changedRowsAnswer } from '../../contract/answers/batches.ts';
import type { RetryRowsRequest } from '../../contract/requests/batches.ts';
import type { ViewOf } from '../../contract/view.ts';
import { type Failure, failure, QuorateError } from '../../core/errors.ts';
import { taskArgument, taskId } from '../../core/ids.ts';
import { baseStep } from '../../core/source.ts';
import type { Gap } from '../../history/queries.ts';
import type { NodeService } from '../../node/service.ts';
import { maxRevivedRows } from '../../state/commands/revive-rows.ts';
import { progressOfRow, revivalOf } from '../../state/revival.ts';
import type { StoredBatch } from '../../tasks/batches.ts';
import { stepNamed } from '../../tasks/logbook.ts';
import type { StoredTask } from '../../tasks/stored-task.ts';
import { type FailedState, isTerminal, logbookOf, type Task } from '../../tasks/task.ts';
import { beginningOf } from '../repeats/first-copy.ts';
import type { RouteContext, Submit } from '../route.ts';
import { moveSourceOf } from '../sources.ts';
import { batchNamed } from './batch-view.ts';
import { changedRowsView, changeEach, refusalOfChange, type RowOutcome, rowTestFor } from './change-rows.ts';
import { cursorAfter, readRows } from './read-rows.ts';
import { unlessBlank } from './submit-rows.ts';

/** A failed row that only the history has. */
interface ArchivedRow {
  readonly task: StoredTask;
  readonly was: FailedState;
}

const hasStep = (task: Task, step: string | undefined): boolean => step !== undefined && stepNamed(logbookOf(task), step) !== undefined;

const changedSince = ({ history }: Task, index: number): boolean => (history.at(-1)?.index ?? 0) > index;

/** Retries the failed rows of one page. A repeat of the request leaves those alone that have failed again since. */
export async function retryRows(
  node: NodeService,
  id: string,
  request: RetryRowsRequest,
  context: RouteContext,
): Promise<ViewOf<typeof changedRowsAnswer>> {
  const { states, row, from } = request;
  const { submit } = context;
  const index = await beginningOf(node, ['retry', id, request], context);
  const batch = batchNamed(node, id);
  const isChosen = rowTestFor(request);
  context.check({ batch: id });
  if (from === baseStep && row === undefined && request.cursor === 0 && batch.source !== undefined)
    await moveSourceOf('batch', id, context);
  if (from === undefined && states.every((state) => batch.counts[state] === 0)) return changedRowsView([], undefined);
  const failureOf = (task: Task): FailedState | undefined => states.find((state) => state === task.state);
  const range = row === undefined ? { after: request.cursor, limit: Infinity } : { after: row - 1, limit: 1 };
  const { rows, last, gaps } = await readRows(node, batch, { ...range, isWanted: (task) => failureOf(task) !== undefined }, context);
  const unfinished: Task[] = [];
  const present: Task[] = [];
  const archived: ArchivedRow[] = [];
  const leftOut: RowOutcome[] = [];
  for (const [, { task, isArchived }] of [...rows].toSorted(([a], [b]) => a - b)) {
    if (!isChosen(task)) continue;
    if (!isTerminal(task.state)) unfinished.push(task);
    const was = failureOf(task);
    if (was === undefined || changedSince(task, index)) continue;
    const refusal = isArchived ? refusalOfRevival(task, gaps) : undefined;
    if (refusal !== undefined) leftOut.push({ task, refusal });
    else if (isArchived) archived.push({ task, was });
    else present.push(task);
  }
  const withStep = new Set([...present, ...archived.map(({ task }) => task)].filter((task) => hasStep(task, from)));
  // The present rows go before the archived ones, which may fail again and push them out of the state.
  const [rewound, retried] = await Promise.all([
    from === undefined ? undefined : rewind(node, unfinished, { from, index }, submit),
    changeEach(present, (task) => submit({ op: 'RetryTask', task: task.id, from: withStep.has(task) ? from : undefined })),
  ]);
  const outcomes = [...retried, ...(await revive(batch, archived, from, submit)), ...leftOut];
  const failed = outcomes.filter(({ task, refusal }) => refusal === undefined && withStep.has(task)).length;
  return {
    ...changedRowsView([...outcomes, ...(rewound?.refused ?? [])], row === undefined ? cursorAfter(last, batch) : undefined),
    withStep: rewound && { failed, waiting: rewound.waiting, running: rewound.running },
  };
}

/** Has the waiting rows forget the step, unless an earlier copy of the request, which began at `index`, has. */
async function rewind(
  node: NodeService,
  rows: readonly Task[],
  { from, index }: { readonly from: string; readonly index: number },
  submit: Submit,
) {
  const isDone = ({ history, createdIndex }: Task): boolean =>
    createdIndex > index || history.some((item) => item.index > index && (item.reason === 'rewound' || item.reason === 'retried'));
  // The steps of a race are those of its runners.
  const tasks = rows
    .flatMap((row) => row.extras?.runners?.flatMap((id) => node.state().tasks.get(id) ?? []) ?? row)
    .filter((task) => !isTerminal(task.state) && hasStep(task, from) && !isDone(task));
  const outcomes = await changeEach(tasks, ({ id }) => submit({ op: 'RewindTask', task: id, from }));
  const refused = outcomes.filter(({ refusal }) => refusal !== undefined);
  return { refused, waiting: outcomes.length - refused.length, running: tasks.length - outcomes.length };
}

/** Refuses a row from the history if running it could repeat what it has done. */
function refusalOfRevival(task: Task, gaps: readonly Gap[]): Failure | undefined {
  if (!gaps.some(({ lastTs }) => lastTs >= (task.endedTs ?? 0))) return undefined;
  return failure('unavailable', 'it may have succeeded during a gap of the history; see quorate task rerun');
}

/** Rows that are refused together, for example as too large, are tried in halves. */
async function revive(
  batch: StoredBatch,
  all: readonly ArchivedRow[],
  from: string | undefined,
  submit: Submit,
): Promise<readonly RowOutcome[]> {
  const outcomes: RowOutcome[] = [];
  let { revivals } = batch;
  const send = async (some: readonly ArchivedRow[]): Promise<void> => {
    const rows = some.map(({ task, was }) => revivalOf(task, was));
    const progress = some.map(({ task }) => progressOfRow(task));
    const cells = unlessBlank(some.map(({ task }) => task.extras?.cells ?? ''));
    const refusal = await refusalOfChange(submit({ op: 'ReviveRows', batch: taskId(batch.id), revivals, rows, progress, from, cells }));
    if (refusal?.code === 'version_mismatch') throw new QuorateError(failure('overloaded', refusal.detail));
    if (refusal === undefined) revivals += some.length;
    if (refusal !== undefined && some.length > 1)
      for (const half of [some.slice(0, some.length >> 1), some.slice(some.length >> 1)]) await send(half);
    else for (const { task } of some) outcomes.push({ task, refusal: refusal?.code === 'too_large' ? tooLarge(task) : refusal });
  };
  for (let at = 0; at < all.length; at += maxRevivedRows) await send(all.slice(at, at + maxRevivedRows));
  return outcomes;
}

const tooLarge = ({ id }: Task): Failure =>
  failure(
    'too_large',
    `only the history has it, and its payload and steps exceed 1 MiB; quorate task rerun ${taskArgument(id)} starts a copy from the beginning`,
  );
