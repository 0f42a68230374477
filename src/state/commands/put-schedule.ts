import { command } from '../command.ts';
import { done, refused, unknownQueue } from '../machine.ts';
import { scheduleFields } from '../schedules.ts';

/** Creates or replaces a schedule. The node that takes the request has computed its next date. */
export const putSchedule = command({
  op: 'PutSchedule',
  number: 50,
  since: 3,
  fields: scheduleFields,
  apply({ schedules, queues, limits }, { op: _op, ...schedule }) {
    const before = schedules.get(schedule.name);
    if (before === undefined && schedules.size >= limits.maxSchedules)
      return refused('overloaded', `there are ${limits.maxSchedules} schedules; delete some`);
    const queue = schedule.tasks[0]?.queue;
    if (queue !== undefined && !queues.has(queue)) return unknownQueue(queue);
    // A script that sets the same dates again and again must not skip one that is due.
    const nextTs = before?.cron === schedule.cron && before.tz === schedule.tz ? before.nextTs : schedule.nextTs;
    schedules.set(schedule.name, { ...schedule, nextTs, lastTask: before?.lastTask });
    return done;
  },
});
