import type { taskAnswer } from '../contract/answers/tasks.ts';
import type { ViewOf } from '../contract/view.ts';
import type { NodeService, TokenBounds } from '../node/service.ts';
import { awaitedBy } from '../tasks/gates/after.ts';
import { agentReasonOf, reasonsOf } from '../tasks/gates/explain.ts';
import { instructionsOf } from '../tasks/instructions.ts';
import { isFailure, isWaiting, type Task } from '../tasks/task.ts';
import { findTask, type TaskFinder } from './find-task.ts';
import { gapsView } from './history-views.ts';
import { archivedUsage } from './races.ts';
import { amountsView, instructionsView, taskView } from './views.ts';

export type TaskReader = TaskFinder & Pick<NodeService, 'logTs' | 'progressOf'>;

/** Limit of the successors in an answer. */
const maxBlocked = 1000;
/** Limit of the tasks that are counted before a pending one. */
const maxBehind = 1000;

/** A task with the progress that its agent has reported. */
export function liveTaskView(node: TaskReader, task: Task): ViewOf<typeof taskAnswer> {
  const { progress, note } = node.progressOf(task.id) ?? {};
  return Object.assign(taskView(node, task), instructionsView(instructionsOf(node.state(), task)), { progress, note } satisfies Partial<
    ViewOf<typeof taskAnswer>
  >);
}

/** A task with all that would take too long for a list. */
export function wholeTaskView(node: TaskReader, task: Task): ViewOf<typeof taskAnswer> {
  const state = node.state();
  const ts = node.logTs();
  const failed = awaitedBy(state, task).flatMap((before) => (isFailure(before.state) ? before.id : []));
  const blocks: string[] = [];
  for (const edge of state.tasks.graph.after(task)) if (blocks.push(edge.task.id) === maxBlocked) break;
  return Object.assign(liveTaskView(node, task), {
    waitsFor: isWaiting(task.state) ? [...reasonsOf(state, task, ts), ...agentReasonOf(state, task, ts)] : undefined,
    blocks: blocks.length === 0 ? undefined : blocks,
    failedBefore: failed.length === 0 ? undefined : failed,
    behind: task.state === 'pending' && task.notBeforeTs <= ts ? state.tasks.pending.countBefore(task, maxBehind) : undefined,
  } satisfies Partial<ViewOf<typeof taskAnswer>>);
}

/** One task from the state or the history, for HTTP and the stream alike. @throws QuorateError `unknown_task` */
export async function taskRecord(node: TaskReader, id: string, bounds: TokenBounds): Promise<ViewOf<typeof taskAnswer>> {
  const { task, isArchived, retriedAs, isDismissed, gaps } = await findTask(node, id, bounds);
  if (!isArchived) return wholeTaskView(node, task);
  const spent = await archivedUsage(node, task, bounds);
  return {
    ...taskView(node, task),
    ...instructionsView(instructionsOf(node.state(), task)),
    spent: spent && amountsView(spent),
    archived: true,
    retriedAs,
    dismissed: isDismissed || undefined,
    gaps: gapsView(gaps),
  };
}
