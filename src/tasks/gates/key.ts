import type { Task } from '../task.ts';
import { type GateTables, type TaskGate, whereText } from './gate.ts';

/** Places in a line that an explanation counts. */
const maxCounted = 1000;

/** Closed while another task of the queue holds the key; with `inOrder` also while an older one is unfinished. */
export const keyGate: TaskGate = {
  name: 'key',
  isClosed({ tasks: { keys } }, task) {
    if (task.extras?.key === undefined) return false;
    return keys.holderOf(task) !== undefined || (task.extras.inOrder === true && keys.lineOf(task).next().value !== task);
  },
  why(tables, task, ts) {
    const key = task.extras?.key;
    const holder = tables.tasks.keys.holderOf(task);
    const older = task.extras?.inOrder === true ? olderThan(tables, task) : [];
    const [first] = older;
    if (first === undefined || (older.length === 1 && first === holder))
      return { detail: `key ${key} is held by ${holder?.id} (${holder && whereText(holder, ts)})` };
    const place = older.length < maxCounted ? older.length + 1 : `${maxCounted} or later`;
    return { detail: `number ${place} in line for key ${key}, behind ${first.id} (${whereText(first, ts)})` };
  },
};

function olderThan({ tasks }: GateTables, task: Task): readonly Task[] {
  const older: Task[] = [];
  for (const each of tasks.keys.lineOf(task)) {
    if (each === task || older.length === maxCounted) break;
    older.push(each);
  }
  return older;
}
