import { command } from '../command.ts';
import { name } from '../field.ts';
import { done, unknownSchedule } from '../apply-context.ts';

/** Removes a schedule. The tasks that it has submitted stay. */
export const deleteSchedule = command({
  op: 'DeleteSchedule',
  number: 51,
  since: 3,
  fields: { schedule: name() },
  growth: 'little',
  subject: 'none',
  cell: 'any',
  sender: 'member',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply: ({ schedules }, { schedule }) => (schedules.delete(schedule) ? done : unknownSchedule(schedule)),
});
