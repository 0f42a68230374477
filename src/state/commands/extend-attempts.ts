import { isHeld, timeoutTsOf } from '../../tasks/task.ts';
import { maxItems } from '../bounds.ts';
import { command } from '../command.ts';
import { list, whole } from '../field.ts';
import { holding } from '../holding.ts';
import { done } from '../apply-context.ts';

/**
 * The cluster has stood still for `pausedMs`, so these attempts time out that much later. No attempt gets more than
 * its whole timeout from now on. Therefore an extension never reaches the task's next attempt.
 */
export const extendAttempts = command({
  op: 'ExtendAttempts',
  number: 125,
  since: 7,
  fields: { attempts: list(maxItems, holding), pausedMs: whole(0, Number.MAX_SAFE_INTEGER) },
  growth: 'little',
  subject: 'none',
  cell: 'any',
  sender: 'leader',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply({ tasks, ts }, { attempts, pausedMs }) {
    for (const { task: id, fence } of attempts) {
      const task = tasks.record(id);
      if (task?.extras?.attemptTimeoutMs === undefined || task.fence !== fence || !isHeld(task.state)) continue;
      const extendedTs = Math.min(timeoutTsOf(task) + pausedMs, ts + task.extras.attemptTimeoutMs);
      tasks.move(task, { extras: { ...task.extras, extendedTs } });
    }
    return done;
  },
});
