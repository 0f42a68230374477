import type { TaskId } from '../core/ids.ts';
import { parentOf } from './children.ts';
import type { ChildEnd, SavedStep } from './logbook.ts';
import type { TaskApplyContext } from './task-apply-context.ts';
import { logbookOf, type Task } from './task.ts';

interface JoinedChild {
  readonly id: TaskId;
  readonly state: string;
  readonly omitted?: true;
}

/**
 * The saved steps of a task after the first `from`, as a reader gets them. A saved join has only 256 Ki characters of
 * its children's results, and a call none. This adds up to `maxAdded` more, from the parent's copies or from the
 * children. Workers read the rest one by one.
 */
export function* withWholeJoins(
  tables: Pick<TaskApplyContext, 'tasks'>,
  parent: Task,
  from: number,
  maxAdded: number,
): Generator<SavedStep, void, undefined> {
  const { steps, ends } = logbookOf(parent);
  const copies = new Map(ends.map((end) => [end.id, end]));
  let room = maxAdded;

  /** The field with a child's result or error, or else the mark that it is omitted. */
  function fieldOf(child: TaskId): string {
    const outcome = outcomeText(tables, parent, copies.get(child));
    if (outcome === undefined || outcome.length > room) return '"omitted":true';
    room -= outcome.length;
    return outcome;
  }

  function valueOf({ kind, value, error }: SavedStep): string {
    if (kind === 'call' && error === undefined) return `${value.slice(0, -1)},${fieldOf(JSON.parse(value).task)}}`;
    if (kind !== 'join' || !value.includes('"omitted":true')) return value;
    const children: readonly JoinedChild[] = JSON.parse(value);
    const texts = children.map((child) =>
      child.omitted ? `{"id":"${child.id}","state":"${child.state}",${fieldOf(child.id)}}` : JSON.stringify(child),
    );
    return `[${texts.join(',')}]`;
  }

  for (const step of steps.slice(from)) yield { ...step, value: valueOf(step) };
}

function outcomeText(tables: Pick<TaskApplyContext, 'tasks'>, parent: Task, copy: ChildEnd | undefined): string | undefined {
  if (copy?.error !== undefined) return `"error":${JSON.stringify(copy.error)}`;
  if (copy?.state !== 'succeeded') return undefined;
  const child = tables.tasks.get(copy.id);
  const result = copy.result ?? (child && parentOf(tables, child)?.createdIndex === parent.createdIndex ? child.result : undefined);
  return result && `"result":${result}`;
}
