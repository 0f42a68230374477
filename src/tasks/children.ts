import { stepLimits } from '../core/steps.ts';
import { type SpawnedChild, withChildEnd } from './logbook.ts';
import { surplusDeadText } from './retention.ts';
import type { StoredTask } from './stored-task.ts';
import type { TaskApplyContext } from './task-apply-context.ts';
import { byCreation, firstIndexOf, owningBatchOf, type Dismissal, isTerminal, logbookOf, type ParentLink, type Task } from './task.ts';
import { openCallOf } from './wait-ends.ts';

// How the ends of parents and children reach each other.

type Tables = Pick<TaskApplyContext, 'tasks'>;

/** Undefined if the parent was removed. A later task may have its id, but a row that has returned is the same task. */
export function parentOf({ tasks }: Tables, child: Task): StoredTask | undefined {
  const parent = child.extras?.parent && tasks.record(child.extras.parent.id);
  return parent !== undefined && (firstIndexOf(parent) - child.createdIndex || byCreation(parent, child)) < 0 ? parent : undefined;
}

/** The tie of a new child that is not detached. */
export const linkTo = ({ tasks }: Tables, parent: Task): ParentLink => ({
  id: parent.id,
  level: (parent.extras?.parent?.level ?? 0) + 1,
  payer: tasks.payerOf(parent)?.id,
  batch: owningBatchOf(parent),
});

/** The task, and the ancestors that may wait for it. */
export function withAncestors(tables: Tables, task: StoredTask): readonly StoredTask[] {
  const parent = task.extras?.parent?.level === 0 ? undefined : parentOf(tables, task);
  return parent === undefined ? [task] : [task, ...withAncestors(tables, parent)];
}

/** Those of a task's children that are still in the state. A later task may have the id of a removed one. */
export const presentChildren = (tables: Tables, parent: Task, children: readonly SpawnedChild[]): readonly StoredTask[] =>
  children.flatMap(({ id }) => tables.tasks.record(id) ?? []).filter((child) => parentOf(tables, child) === parent);

/**
 * Has a `Tick` cancel these children, unless they are detached. Each passes that on when it ends, so no command walks a
 * living tree. A dead one has ended already, and has left its children running for a retry.
 */
export function dismiss(tables: Tables, parent: Task, children: readonly SpawnedChild[], dismissal: Dismissal): void {
  for (const child of presentChildren(tables, parent, children)) {
    if (child.extras?.parent?.level === 0 || child.extras?.dismissal !== undefined) continue;
    if (child.state === 'dead') dismiss(tables, child, logbookOf(child).children, 'parent_ended');
    else if (!isTerminal(child.state)) tables.tasks.move(child, { extras: { ...child.extras, dismissal } });
  }
}

/** Whether unfinished tasks may keep so much more text of steps. They have more room than submissions. */
export const hasRoomForSteps = (
  { tasks, limits, version }: Pick<TaskApplyContext, 'tasks' | 'limits' | 'version'>,
  length: number,
): boolean =>
  tasks.liveText + tasks.liveOtherText + surplusDeadText({ tasks, limits, version }) + length <=
  limits.maxTaskText + limits.maxTerminalText;

/** The error with which a join shows an ended child. */
export const errorOfEnd = ({ state, error, history }: Task): string | undefined =>
  state === 'succeeded' ? undefined : ((state === 'dead' ? error : undefined) ?? history.at(-1)?.reason ?? state);

/** Copies the first end of a child into the logbook of its parent, and returns that parent. */
export function tellParent(context: TaskApplyContext, child: StoredTask): StoredTask | undefined {
  const { id, state, result } = child;
  const parent = parentOf(context, child);
  if (parent === undefined) return undefined;
  const logbook = logbookOf(parent);
  const isNews =
    openCallOf(logbook, id) !== undefined ||
    (logbook.children.some((each) => each.id === id) && !logbook.ends.some((each) => each.id === id));
  if (!isNews) return undefined;
  const error = errorOfEnd(child);
  const { length } = result ?? error ?? '';
  // Half of the room stays for the parent's own steps.
  const fits = logbook.length + length <= stepLimits.length / 2 && hasRoomForSteps(context, length);
  const agent = parent.extras?.agree === undefined ? undefined : child.agent;
  const end = fits ? { id, state, result, error, agent } : { id, state, result: undefined, error: undefined, agent };
  context.tasks.move(parent, { extras: { ...parent.extras, logbook: withChildEnd(logbook, end) } });
  return parent;
}
