import { taskArgument } from '../../core/ids.ts';
import type { StoredTask } from '../stored-task.ts';
import { isFailure, type Task } from '../task.ts';
import { firstOf, type GateTables, quoted, spanText, type TaskGate, whereText } from './gate.ts';

/** Failed tasks in a row that an explanation follows back. */
const maxChain = 16;

/** Closed while a predecessor has not succeeded. */
export const afterGate: TaskGate = {
  name: 'after',
  isClosed: (_tables, { extras }) => (extras?.waitsFor?.length ?? 0) > 0,
  why(tables, task, ts) {
    const all = awaitedBy(tables, task);
    const [failed, ...others] = all.filter(({ state }) => isFailure(state));
    if (failed !== undefined) {
      const ended = failed.state === 'dead' ? 'died' : failed.state === 'expired' ? 'expired' : 'was cancelled';
      const too = others.length === 0 ? '' : `; ${firstOf(others, ({ id }) => id)} failed too`;
      return {
        detail: `task ${failed.id} ${ended} ${spanText(ts - (failed.endedTs ?? ts))} ago${quoted(': ', failed.error)}${too}`,
        next: `quorate task retry ${taskArgument(causeOf(tables, failed).id)}`,
        or: `quorate task open ${taskArgument(task.id)} --gate after`,
      };
    }
    return { detail: `waits for ${firstOf(all, (each) => `${each.id} (${whereText(each, ts)})`)}` };
  },
};

/** The predecessors for which the task still waits. */
export const awaitedBy = ({ tasks }: Pick<GateTables, 'tasks'>, task: Task): readonly StoredTask[] =>
  (task.extras?.waitsFor ?? []).flatMap((id) => tasks.predecessor(task, id) ?? []);

/** The first failure of a chain. A retry of a later one would be cancelled again, or only wait. */
function causeOf(tables: GateTables, failed: Task, steps = maxChain): Task {
  const before = steps === 0 ? undefined : awaitedBy(tables, failed).find(({ state }) => isFailure(state));
  return before === undefined ? failed : causeOf(tables, before, steps - 1);
}
