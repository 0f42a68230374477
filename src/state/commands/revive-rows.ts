import { defined } from '../../core/assert.ts';
import { versionWith } from '../../core/state-rules.ts';
import { hasRoomForSteps, presentChildren, tellParent } from '../../tasks/children.ts';
import { keepRetried } from '../../tasks/keeping.ts';
import { emptyLogbook, rewound, stepNamed } from '../../tasks/logbook.ts';
import { StoredTask } from '../../tasks/stored-task.ts';
import { failedStates, isTerminal, logbookOf } from '../../tasks/task.ts';
import { readmit } from '../admission.ts';
import { maxAfter, maxAfterInCommand, maxCellsLength } from '../bounds.ts';
import { undoneRefusal } from '../cleaning-up.ts';
import { command } from '../command.ts';
import { list, oneOf, since, stepName, taskName, texts, whole } from '../field.ts';
import { type CommandOutcome, done, type ApplyContext, refused } from '../apply-context.ts';
import { type RowProgress, rowProgressField } from '../row-progress.ts';
import { unknownBatch, withCells } from '../row-rules.ts';
import { needsSteps, taskSteps } from '../steps.ts';
import { type Submission, taskFields } from '../work-fields.ts';
import { askAgain, forgetForRetry } from './retry-task.ts';

export const maxRevivedRows = Math.floor(maxAfterInCommand / maxAfter);

/** The first fields are those of the task that has ended. */
const rowFields = { row: whole(1), was: oneOf(failedStates), createdIndex: whole(0), endedTs: whole(0), ...taskFields };

/**
 * Retries failed rows that have left the state: all of them, or none. `apply` never reads the history, so the node that
 * takes the request does. `revivals` shows that no row has come back since, and perhaps succeeded and left again.
 */
export const reviveRows = command({
  op: 'ReviveRows',
  number: 85,
  since: 6,
  fields: {
    batch: taskName,
    revivals: whole(0),
    rows: list(maxRevivedRows, rowFields),
    /** One for each row. */
    progress: since(7, rowProgressField),
    /** The rows that have saved this step forget it, as with `RetryTask`. */
    from: since(7, stepName),
    /** The exact cells of each row, as `SubmitRows` has them. */
    cells: since(versionWith.exactTables, texts(maxRevivedRows, 0, maxCellsLength)),
  },
  growth: 'data',
  subject: ({ rows }) => ({ swarms: rows.map(({ swarm }) => swarm), tasks: rows.flatMap(({ options }) => options?.after ?? []) }),
  cell: ({ batch }) => ({ name: batch }),
  sender: 'member',
  streamScope: 'never',
  steps: ({ rows, progress = [] }) =>
    progress.reduce((sum, { logbook }) => sum + (logbook?.children.length ?? 0) * taskSteps, rows.length * needsSteps),
  check: 'none',
  submissions: ({ rows }) => rows,
  audited: ({ rows }) => ({ taskIds: rows.map(({ task }) => task) }),
  apply(context, { batch: id, revivals, rows, progress = [], from, cells }) {
    const batch = context.batches.get(id);
    if (batch === undefined) return unknownBatch(id);
    if (batch.revivals !== revivals) return refused('version_mismatch', `another request retries rows of batch ${id}`);
    const areCounted = failedStates.every((state) => rows.filter(({ was }) => was === state).length <= batch.counts[state]);
    if (!areCounted || rows.some(({ row, options }) => row > batch.submitted || options?.batch !== id))
      return refused('wrong_state', `these are no failed rows of batch ${id}`);
    const added =
      rows.map(({ task, was }, at) => undoneRefusal({ id: task, state: was, extras: progress[at] }, from)).find(Boolean) ??
      obstacleOf(context, progress, from) ??
      readmit(
        context,
        rows.map((row, at) => withCells({ ...row, ...renewed(context, row) }, cells?.[at])),
      );
    if ('ok' in added) return added;
    for (const [at, { was, createdIndex, endedTs }] of rows.entries()) {
      const task = defined(added[at], 'each row has its task');
      context.batches.onRevived(task, was);
      keepRetried(context, new StoredTask(task, { ...task.shared, createdIndex, endedTs }));
      if (progress[at] !== undefined) resume(context, task, progress[at], from);
    }
    return done;
  },
});

function obstacleOf(context: ApplyContext, progress: readonly RowProgress[], from: string | undefined): CommandOutcome | undefined {
  let length = 0;
  for (const { logbook = emptyLogbook } of progress) {
    const count = logbook.steps.findIndex((step) => step.name === from);
    const { children, ends } = count < 0 ? logbook : rewound(logbook, count);
    const ended = new Set(ends.map(({ id }) => id));
    // The row would wait for this child forever. A call notices the loss when it opens again.
    const lost = children.find(
      ({ id, seen }) => seen === undefined && !ended.has(id) && context.tasks.get(id)?.extras?.parent === undefined,
    );
    if (lost !== undefined)
      return refused('unknown_task', `its child ${lost.id} has ended after it, and was removed; retry it from the step ${lost.spawn}`);
    length += logbook.length;
  }
  return length === 0 || hasRoomForSteps(context, length)
    ? undefined
    : refused('overloaded', 'the steps of unfinished tasks fill the room they have');
}

/** Gives a row its progress back, and the ends of the children that have outlived it. */
function resume(context: ApplyContext, row: StoredTask, progress: RowProgress, from: string | undefined): void {
  context.tasks.move(row, { extras: { ...row.extras, ...progress } });
  const logbook = forgetForRetry(context, row, from && stepNamed(logbookOf(row), from)?.name);
  context.tasks.move(row, { extras: { ...row.extras, logbook } });
  for (const child of presentChildren(context, row, logbookOf(row).children)) if (isTerminal(child.state)) tellParent(context, child);
  askAgain(context, row);
}

/** The task keeps its digest if that is remembered. As with `RetryTask`, a longer timeout of its queue counts. */
function renewed(
  { tasks, queues }: ApplyContext,
  { task, digest, queue = '', options }: Submission,
): Pick<Submission, 'digest' | 'options'> {
  const leastMs = queues.get(queue)?.settings.task.attemptTimeoutMs ?? 0;
  const attemptTimeoutMs = options?.attemptTimeoutMs && Math.max(options.attemptTimeoutMs, leastMs);
  return { digest: tasks.purged(task)?.digest ?? digest, options: { ...options, attemptTimeoutMs } };
}
