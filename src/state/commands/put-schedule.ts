import { versionWith } from '../../core/state-rules.ts';
import { ruleTargets } from '../../tasks/rule.ts';
import { defaultQueue } from '../../tasks/task.ts';
import { raceConflict, swarmConflict, timeConflict } from '../admission.ts';
import { command } from '../command.ts';
import { flawOfTasks } from '../input-rules.ts';
import { type CommandOutcome, done, type ApplyContext, refused, unknownQueue } from '../apply-context.ts';
import { scheduleFields, taskOfDate } from '../schedules.ts';
import type { Submission } from '../work-fields.ts';

/** Creates or replaces a schedule. The node that takes the request has computed its next date. */
export const putSchedule = command({
  op: 'PutSchedule',
  number: 50,
  since: 3,
  fields: scheduleFields,
  growth: 'data',
  subject: 'none',
  cell: ({ name }) => ({ name }),
  sender: 'member',
  streamScope: 'never',
  steps: 'usual',
  check: ({ tasks }) => flawOfTasks(tasks),
  submissions: ({ tasks }) => tasks,
  apply(context, { op: _op, ...schedule }) {
    const { schedules, queues, limits, version } = context;
    const before = schedules.get(schedule.name);
    if (before === undefined && schedules.size >= limits.maxSchedules)
      return refused('overloaded', `there are ${limits.maxSchedules} schedules; delete some`);
    const [task] = schedule.tasks;
    const queue = task?.queue;
    if (queue !== undefined && !queues.has(queue)) return unknownQueue(queue);
    const conflict =
      version < versionWith.checkedSchedules || task === undefined ? undefined : (conflictOf(context, task) ?? timeConflict(context, task));
    if (conflict !== undefined) return conflict;
    if (task?.options?.race !== undefined) {
      if (schedule.overlap === 'queue') return refused('invalid_argument', "a race can't wait in line; choose the overlap skip");
      const flaw = raceConflict({ ...task, task: taskOfDate(`{${schedule.name}}`, 0) });
      if (flaw !== undefined) return flaw;
    }
    // A script that sets the same dates again and again must not skip one that is due.
    const nextTs = before?.cron === schedule.cron && before.tz === schedule.tz ? before.nextTs : schedule.nextTs;
    schedules.set(schedule.name, { ...schedule, nextTs, lastTask: before?.lastTask, paused: before?.paused ?? false });
    return done;
  },
});

/** The rejection of a task if every queue that it may get is for another swarm. */
function conflictOf({ queues, rules }: ApplyContext, task: Submission): CommandOutcome | undefined {
  const rule = task.queue === undefined ? rules.ruleFor(task) : undefined;
  const targets = rule === undefined ? [{ queue: task.queue ?? defaultQueue }] : ruleTargets(rule);
  const conflicts = targets.map(({ queue }) => queues.get(queue)).map((queue) => queue && swarmConflict(queue, task));
  return conflicts.includes(undefined) ? undefined : conflicts[0];
}
