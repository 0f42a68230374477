import { streaksOf } from '../core/collections.ts';

/**
 * Neighbours in the answer to a claim that have the same fields: their number, the first of them, and a column for
 * each field in which they differ. A column has the values of the tasks after the first.
 */
export type ClaimedRun<Task> = readonly [count: number, first: Task, columns: { [Name in keyof Task]?: Task[Name][] }];

/** Joins tasks into runs, and keeps their order. */
export function runsOf<Task extends object>(tasks: readonly Task[]): ClaimedRun<Task>[] {
  return streaksOf(tasks, haveSameFields).map(([first, ...rest]) => {
    const columns: ClaimedRun<Task>[2] = {};
    for (const name in first) if (!isShared(name, first, rest)) columns[name] = columnOf(name, rest);
    return [1 + rest.length, first, columns];
  });
}

/** The reverse of `runsOf`. */
export function tasksOf<Task extends object>(runs: readonly ClaimedRun<Task>[]): Task[] {
  const tasks: Task[] = [];
  for (const [count, first, columns] of runs) {
    tasks.push(first);
    for (let at = 0; at < count - 1; at++) {
      const task = { ...first };
      const fields: Partial<Task> = task;
      for (const name in columns) fields[name] = columns[name]?.[at];
      tasks.push(task);
    }
  }
  return tasks;
}

function haveSameFields(a: object, b: object): boolean {
  const names = Object.keys(a);
  let at = 0;
  for (const name in b) if (name !== names[at++]) return false;
  return at === names.length;
}

function isShared<Task>(name: keyof Task, first: Task, rest: readonly Task[]): boolean {
  const value = first[name];
  for (const task of rest) if (task[name] !== value) return false;
  return true;
}

function columnOf<Task, Name extends keyof Task>(name: Name, tasks: readonly Task[]): Task[Name][] {
  const column: Task[Name][] = [];
  for (const task of tasks) column.push(task[name]);
  return column;
}
