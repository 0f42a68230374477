import { isSameRepository } from '../core/source.ts';
import { isRowOf, type StoredBatch } from './batches.ts';
import { parentOf } from './children.ts';
import { raceOf } from './races.ts';
import type { StoredTask } from './stored-task.ts';
import type { TaskApplyContext } from './task-apply-context.ts';
import type { StoredSource } from './task-options.ts';
import type { Task } from './task.ts';

type Tables = Pick<TaskApplyContext, 'tasks' | 'batches'>;

/** A batch is paused once so many of its rows have died of a check that also fails on the base. */
export const failuresBeforePause = 2;

/** A task's source, and the record that keeps it. */
export interface SourcePlace<Owner = StoredTask> {
  readonly source: StoredSource | undefined;
  /** The task itself, or its race. */
  readonly owner: Owner | StoredTask;
  /** Set if the task shares the source of this batch. */
  readonly batch: StoredBatch | undefined;
}

/** Whether a row alone was moved after its batch, or was bound to another repository. */
const overrides = (own: StoredSource | undefined, shared: StoredSource | undefined): boolean =>
  own?.boundIndex !== undefined && (shared === undefined || own.boundIndex > (shared.boundIndex ?? 0) || !isSameRepository(own, shared));

export function sourcePlaceOf<Owner extends Task>(tables: Tables, task: Owner): SourcePlace<Owner> {
  const owner = raceOf(tables, task) ?? task;
  const own = owner.extras?.source;
  const batch = tables.batches.get(owner.extras?.batch);
  const isShared = batch !== undefined && isRowOf(batch, owner) && !overrides(own, batch.source);
  return isShared ? { source: batch.source, owner, batch } : { source: own, owner, batch: undefined };
}

/** The source at which a task should begin. A task without one follows its parent or its predecessors. */
export function wantedSourceOf(tables: Tables, task: Task): StoredSource | undefined {
  const { source, owner } = sourcePlaceOf(tables, task);
  if (source !== undefined) return source;
  for (const relative of [parentOf(tables, owner), ...(owner.extras?.after ?? []).map((id) => tables.tasks.record(id))]) {
    const inherited = relative && sourcePlaceOf(tables, relative).source;
    if (inherited !== undefined) return { repository: inherited.repository, name: inherited.name, commit: inherited.commit };
  }
  return undefined;
}

export const isPausedByBase = ({ isPaused, source }: StoredBatch): boolean => isPaused && source?.failures?.length === failuresBeforePause;
