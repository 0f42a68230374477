import { assert } from '../../core/assert.ts';
import { versionWith } from '../../core/state-rules.ts';
import { dueForRemoval, nextForgotten } from '../../tasks/retention.ts';
import { submitCleanUps } from '../cleaning-up.ts';
import { done, type ApplyContext } from '../apply-context.ts';
import type { StoredTask } from '../../tasks/stored-task.ts';
import { logbookOf, timeoutTsOf } from '../../tasks/task.ts';
import { become, cancel, end, endDueWaits, purge, purgeExcess } from '../../tasks/transitions.ts';
import { movesOfEnd, passOnEnds } from '../../tasks/unblocking.ts';
import { timeOut } from '../failing.ts';
import { expireAgents, expireMessages, expireReservations } from '../lapses.ts';
import { command } from '../command.ts';
import { beginRaces } from '../racing.ts';
import { expireBatches } from '../row-rules.ts';

/** Limit of the timers for whose agents the leader names heirs before a Tick. */
const maxTimeoutsForeseen = 256;

/**
 * Lets time pass: deadlines, timeouts, retries, and the removal of expired data. It makes no decision of its own. It
 * processes everything that is due at the entry's time, in the order in which it became due, up to a limit of each
 * kind. If some is left, the leader proposes another Tick.
 */
export const tick = command({
  op: 'Tick',
  number: 19,
  fields: {},
  growth: 'little',
  subject: 'none',
  cell: 'any',
  sender: 'leader',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  // The timeout of an attempt may open a breaker.
  unseats: (_tick, { tasks }) => tasks.earliestTimers(maxTimeoutsForeseen).map((task) => task.agent),
  apply(context) {
    const { tasks, sessions, idempotency, secrets, tokens, limits, ts } = context;
    for (let moved = 0; moved < limits.maxMovesPerTick; moved++) {
      const task = tasks.nextTimer(ts);
      if (task === undefined) break;
      moveDue(context, task);
      moved += movesOfEnd(context, task) - 1;
    }
    passOnEnds(context, limits.maxMovesPerTick);
    beginRaces(context);
    submitCleanUps(context);
    if (context.version >= versionWith.backlogForTicks) purgeExcess(context, limits.maxMovesPerTick);
    let dropped = 0;
    for (const task of dueForRemoval(context, ts)) {
      if (dropped++ === limits.maxMovesPerTick) break;
      purge(context, task);
    }
    for (let purged = 0; purged < limits.maxMovesPerTick; purged++) {
      const next = nextForgotten(context);
      if (next === undefined || next.ts > ts) break;
      purge(context, next.task);
    }
    for (let forgotten = 0; forgotten < limits.maxMovesPerTick; forgotten++) {
      const forgottenTs = tasks.nextForgottenTs(limits.purgedIdsMs);
      if (forgottenTs === undefined || forgottenTs > ts) break;
      tasks.forgetPurged();
    }
    secrets.lockDue(ts);
    tokens.expire(ts);
    expireReservations(context);
    expireMessages(context);
    expireAgents(context);
    context.history.forgetErasures(ts - context.history.keepMs);
    expireBatches(context);
    sessions.expire(ts, limits.maxMovesPerTick);
    idempotency.expire(ts, limits.maxMovesPerTick);
    return done;
  },
});

function moveDue(context: ApplyContext, task: StoredTask): void {
  if (task.extras?.dismissal !== undefined) return cancel(context, task, task.extras.dismissal);
  const expires = task.state === 'blocked' && (task.deadlineTs ?? Infinity) <= context.ts;
  if (logbookOf(task).dueTs <= context.ts && !expires) return endDueWaits(context, task);
  switch (task.state) {
    case 'blocked':
    case 'pending':
      end(context, task, 'expired', {}, 'deadline');
      break;
    case 'retry_wait':
      // If the deadline has passed too, a retry would only be started to be cancelled.
      if (task.deadlineTs !== undefined && task.deadlineTs <= context.ts) end(context, task, 'expired', {}, 'deadline');
      else become(context, task, 'pending', {}, 'retry_due');
      break;
    case 'assigned':
    case 'running':
      if (task.state === 'running' && timeoutTsOf(task) < (task.deadlineTs ?? Infinity)) timeOut(context, task);
      else become(context, task, 'cancelling', { cancelReason: 'deadline' }, 'deadline');
      break;
    case 'cancelling':
    case 'succeeded':
    case 'dead':
    case 'cancelled':
    case 'expired':
      assert(false, `time does not move a task that is ${task.state}`);
  }
}
