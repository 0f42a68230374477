import { versionWith } from '../../core/state-rules.ts';
import { answersOf } from '../../tasks/agreement.ts';
import { isDisputed, isTerminal } from '../../tasks/task.ts';
import { adoptAnswer, purgeAfterEnds } from '../../tasks/transitions.ts';
import { maxNameLength } from '../bounds.ts';
import { command } from '../command.ts';
import { optional, taskName, text } from '../field.ts';
import { refused, taskAccepted, unknownTask, wrongState } from '../apply-context.ts';

/**
 * A person ends a race without agreement with the answer of one runner. A retry gives the race runners with other ids,
 * so a late command can't pick an answer that the person has not seen.
 */
export const pickAnswer = command({
  op: 'PickAnswer',
  number: 150,
  since: versionWith.agreement,
  fields: { task: taskName, runner: taskName, who: optional(text(1, maxNameLength)) },
  growth: 'little',
  subject: ({ task }) => ({ tasks: [task] }),
  cell: ({ task }) => ({ name: task }),
  sender: 'member',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply(context, { task: id, runner, who }) {
    const race = context.tasks.record(id);
    if (race === undefined) return unknownTask(id);
    if (isTerminal(race.state)) return wrongState(race);
    if (!isDisputed(race)) return refused('wrong_state', `task ${id} doesn't wait for a person to pick an answer`, { state: race.state });
    const answers = answersOf(race);
    const picked = answers.find((each) => each.runner === runner);
    if (picked === undefined)
      return refused('invalid_argument', `${runner} has given no answer; pick one of ${answers.map((each) => each.runner).join(', ')}`);
    adoptAnswer(context, race, [picked], who ?? context.by ?? 'a person');
    purgeAfterEnds(context, 1);
    return taskAccepted(race);
  },
});
