import type { TaskId } from '../../src/core/ids.ts';
import type { StateEvent } from '../../src/tasks/events.ts';
import { isTerminal, type TaskState } from '../../src/tasks/task.ts';
import { type Spread, spreadOf } from './figures.ts';

/** The fate of some tasks, in the log or in a replay. */
export interface WorkFigures {
  readonly tasks: number;
  readonly succeeded: number;
  readonly dead: number;
  readonly cancelledOrExpired: number;
  readonly unfinished: number;
  /** Tasks that no agent got. They are missing from the waiting times. */
  readonly neverAssigned: number;
  /** For each assignment, the time for which the task had been due. */
  readonly waitMs: Spread;
  /** From submission to success. */
  readonly totalMs: Spread;
  /** Attempts after which the task went back to its queue, and the same by reason. */
  readonly requeues: number;
  readonly requeuesByReason: Readonly<Record<string, number>>;
  readonly attemptsByAgent: Readonly<Record<string, number>>;
}

const counted = (names: readonly string[]): Readonly<Record<string, number>> => {
  const counts = new Map<string, number>();
  for (const name of names.toSorted()) counts.set(name, (counts.get(name) ?? 0) + 1);
  return Object.fromEntries(counts);
};

/** Sums up the events of some tasks. */
export function workFigures(events: readonly StateEvent[], isCounted: (task: TaskId) => boolean): WorkFigures {
  const tasks = new Map<TaskId, { readonly ts: number; readonly state: TaskState }>();
  const own = events.filter((event) => event.kind === 'task').filter(({ task }) => isCounted(task));
  for (const { task, ts, state } of own) tasks.set(task, { ts: tasks.get(task)?.ts ?? ts, state });
  const states = [...tasks.values()].map(({ state }) => state);
  const count = (...wanted: readonly TaskState[]): number => states.filter((state) => wanted.includes(state)).length;
  const assigned = own.filter(({ state }) => state === 'assigned');
  const requeues = own.filter(({ ran, state }) => ran !== undefined && !isTerminal(state));
  return {
    tasks: states.length,
    succeeded: count('succeeded'),
    dead: count('dead'),
    cancelledOrExpired: count('cancelled', 'expired'),
    unfinished: states.filter((state) => !isTerminal(state)).length,
    neverAssigned: states.length - new Set(assigned.map(({ task }) => task)).size,
    waitMs: spreadOf(assigned.map(({ waitedMs = 0 }) => waitedMs)),
    totalMs: spreadOf(own.filter(({ state }) => state === 'succeeded').map(({ task, ts }) => ts - (tasks.get(task)?.ts ?? ts))),
    requeues: requeues.length,
    requeuesByReason: counted(requeues.map(({ reason = 'other' }) => reason)),
    attemptsByAgent: counted(assigned.flatMap(({ agent }) => agent ?? [])),
  };
}
