import { type CleanUp, standingCleanUps } from './logbook.ts';
import type { Task } from './task.ts';

const none: readonly CleanUp[] = [];

/** The clean-up tasks that the end of this task calls for. A death calls for none, because a retry may finish it. */
export const dueCleanUps = ({ state, extras }: Pick<Task, 'state' | 'extras'>): readonly CleanUp[] =>
  extras?.logbook !== undefined && (state === 'cancelled' || state === 'expired') ? standingCleanUps(extras.logbook) : none;

/** True from the end of a task until a `Tick` has submitted its clean-up tasks. So long the task can't be removed. */
export const owesCleanUp = (task: Task): boolean => dueCleanUps(task).some(({ isSubmitted }) => !isSubmitted);
