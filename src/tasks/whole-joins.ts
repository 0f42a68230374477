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
 * its children's results. This adds up to `maxAdded` more, from the parent's copies or from the children. Workers
 * read the rest one by one.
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

  function textOf(joined: JoinedChild): string {
    const outcome = joined.omitted && outcomeText(tables, parent, copies.get(joined.id));
    if (outcome === undefined || outcome.length > room) return JSON.stringify(joined);
    room -= outcome.length;
    return `{"id":"${joined.id}","state":"${joined.state}",${outcome}}`;
  }

  for (const step of steps.slice(from)) {
    const children: readonly JoinedChild[] = step.kind === 'join' && step.value.includes('"omitted":true') ? JSON.parse(step.value) : [];
    yield children.length === 0 ? step : { ...step, value: `[${children.map(textOf).join(',')}]` };
  }
}

function outcomeText(tables: Pick<TaskApplyContext, 'tasks'>, parent: Task, copy: ChildEnd | undefined): string | undefined {
  if (copy?.error !== undefined) return `"error":${JSON.stringify(copy.error)}`;
  if (copy?.state !== 'succeeded') return undefined;
  const child = tables.tasks.get(copy.id);
  const result = copy.result ?? (child && parentOf(tables, child)?.createdIndex === parent.createdIndex ? child.result : undefined);
  return result && `"result":${result}`;
}
