import { type TaskId, taskId } from '../core/ids.ts';
import { byText } from '../core/text.ts';
import { byCreation, type Task } from './task.ts';

// The tasks of a batch are its rows. They are numbered from 1 without holes, in the order of their submission.

/** The number of a task in its batch. */
export const rowOf = ({ extras, place }: Pick<Task, 'extras' | 'place'>): number | undefined =>
  extras?.rowOffset === undefined ? undefined : extras.rowOffset + place;

/** The id that a payload gets. A whole task keeps its own. */
export const idOfRow = (batch: string, row: number): TaskId => taskId(`${batch}-${row}`);

/** The task whose answer a row has taken instead of running. */
export const reusedFromOf = ({ history }: Task): string | undefined => history.find(({ reason }) => reason === 'reused')?.note;

/** Negative if the task comes before this row, in the order of `byRow`. */
export const comparedToRow = (task: Task, batch = '', row = 0): number =>
  byText(task.extras?.batch ?? '', batch) || (rowOf(task) ?? 0) - row;

/** Tasks may outlast their batch, and a later batch may have its id. */
export const byRow = (a: Task, b: Task): number => comparedToRow(a, b.extras?.batch, rowOf(b)) || byCreation(a, b);

/** Neighbouring rows that the history finds with one lookup. */
const rowsPerGroup = 500;

export const lastInGroup = (row: number): number => Math.ceil(row / rowsPerGroup) * rowsPerGroup;

/** The key for that lookup. No id has a slash. */
export const rowGroup = (batch: string, row: number): string => `${batch}/${lastInGroup(row)}`;

export const rowGroupOf = (task: Pick<Task, 'extras' | 'place'>): string | undefined =>
  task.extras?.batch === undefined ? undefined : rowGroup(task.extras.batch, rowOf(task) ?? 0);
