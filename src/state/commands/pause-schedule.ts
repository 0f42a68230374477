import { command } from '../command.ts';
import { flag, name } from '../field.ts';
import { done, unknownSchedule } from '../apply-context.ts';

/** Pauses a schedule, or resumes it. The dates of a pause make no task, and are not made up for. */
export const pauseSchedule = command({
  op: 'PauseSchedule',
  number: 100,
  since: 6,
  fields: { schedule: name(), paused: flag },
  growth: 'little',
  subject: 'none',
  cell: 'any',
  sender: 'member',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply({ schedules }, { schedule: id, paused }) {
    const schedule = schedules.get(id);
    if (schedule === undefined) return unknownSchedule(id);
    schedules.set(id, { ...schedule, paused });
    return done;
  },
});
