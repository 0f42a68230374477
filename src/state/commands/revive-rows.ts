import { defined } from '../../core/assert.ts';
import { keepRetried } from '../../tasks/keeping.ts';
import { StoredTask } from '../../tasks/stored-task.ts';
import { failedStates } from '../../tasks/task.ts';
import { readmit } from '../admission.ts';
import { maxAfter, maxAfterInCommand } from '../bounds.ts';
import { command } from '../command.ts';
import { list, oneOf, taskName, whole } from '../field.ts';
import { done, type Machine, refused } from '../machine.ts';
import { unknownBatch } from '../row-rules.ts';
import { needsSteps } from '../steps.ts';
import { type Submission, taskFields } from '../work-fields.ts';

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
  fields: { batch: taskName, revivals: whole(0), rows: list(maxRevivedRows, rowFields) },
  growth: 'data',
  subject: ({ rows }) => ({ swarms: rows.map(({ swarm }) => swarm), tasks: rows.flatMap(({ options }) => options?.after ?? []) }),
  cell: ({ batch }) => ({ name: batch }),
  sender: 'member',
  streamScope: 'never',
  steps: ({ rows }) => rows.length * needsSteps,
  check: 'none',
  submissions: ({ rows }) => rows,
  audited: ({ rows }) => ({ taskIds: rows.map(({ task }) => task) }),
  apply(machine, { batch: id, revivals, rows }) {
    const batch = machine.batches.get(id);
    if (batch === undefined) return unknownBatch(id);
    if (batch.revivals !== revivals) return refused('version_mismatch', `another request retries rows of batch ${id}`);
    const areCounted = failedStates.every((state) => rows.filter(({ was }) => was === state).length <= batch.counts[state]);
    if (!areCounted || rows.some(({ row, options }) => row > batch.submitted || options?.batch !== id))
      return refused('wrong_state', `these are no failed rows of batch ${id}`);
    const added = readmit(
      machine,
      rows.map((row) => ({ ...row, ...renewed(machine, row) })),
    );
    if ('ok' in added) return added;
    for (const [at, { was, createdIndex, endedTs }] of rows.entries()) {
      const task = defined(added[at], 'each row has its task');
      machine.batches.onRevived(task, was);
      keepRetried(machine, new StoredTask(task, { ...task.shared, createdIndex, endedTs }));
    }
    return done;
  },
});

/** The task keeps its digest if that is remembered. As with `RetryTask`, a longer timeout of its queue counts. */
function renewed({ tasks, queues }: Machine, { task, digest, queue = '', options }: Submission): Pick<Submission, 'digest' | 'options'> {
  const leastMs = queues.get(queue)?.settings.task.attemptTimeoutMs ?? 0;
  const attemptTimeoutMs = options?.attemptTimeoutMs && Math.max(options.attemptTimeoutMs, leastMs);
  return { digest: tasks.purged(task)?.digest ?? digest, options: { ...options, attemptTimeoutMs } };
}
