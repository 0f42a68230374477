import { ruleTargets } from '../../tasks/rule.ts';
import { emitQueue } from '../../tasks/task-apply-context.ts';
import { defaultQueue } from '../../tasks/task.ts';
import { command } from '../command.ts';
import { name } from '../field.ts';
import { done, type ApplyContext, refused, unknownQueue } from '../apply-context.ts';

/** Removes a queue that nothing needs. Its ended tasks stay for their time. */
export const deleteQueue = command({
  op: 'DeleteQueue',
  number: 43,
  since: 3,
  fields: { queue: name() },
  growth: 'little',
  subject: 'none',
  cell: 'any',
  sender: 'member',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply(context, { queue }) {
    if (!context.queues.has(queue)) return unknownQueue(queue);
    const need = needOf(context, queue);
    if (need !== undefined) return refused('wrong_state', `queue ${queue} can't be deleted: ${need}`);
    context.queues.delete(queue);
    emitQueue(context, queue, 'deleted');
    return done;
  },
});

function needOf({ tasks, rules, schedules }: ApplyContext, queue: string): string | undefined {
  if (queue === defaultQueue) return 'it takes the tasks that name no queue';
  const { waiting, held } = tasks.of(queue);
  if (waiting + held > 0) return `it has ${waiting + held} unfinished tasks`;
  const rule = rules.rules.find((each) => ruleTargets(each).some((target) => target.queue === queue));
  if (rule !== undefined) return `the rule ${rule.id} names it`;
  const schedule = schedules.values().find((each) => each.tasks[0]?.queue === queue);
  return schedule && `the schedule ${schedule.name} names it`;
}
