import { stepLimits } from '../../core/steps.ts';
import { countSuccess } from '../../tasks/breakers.ts';
import { amended, type Logbook, type OpenWait, stepNamed } from '../../tasks/logbook.ts';
import { givenBack } from '../../tasks/passing.ts';
import { logbookOf } from '../../tasks/task.ts';
import { become, endCancelling, wakeIfDue } from '../../tasks/transitions.ts';
import { recordUsage } from '../../tasks/usage.ts';
import { maxDelayMs } from '../bounds.ts';
import { command } from '../command.ts';
import { oneOf, optional, stepName, whole } from '../field.ts';
import { isRefusal } from '../holding.ts';
import { arrayOf } from '../json-field.ts';
import { refused, taskAccepted } from '../apply-context.ts';
import { afterProgress, lackInLogbook, saving, savingFacts, stepConflict, writableTask, writeLogbook } from '../saving.ts';

/**
 * The task leaves its agent at no cost, and is blocked until the wait has its outcome, for `ms` at most. Only `apply`
 * ends a wait, so the order of the log decides between a signal and a timeout.
 */
export const waitTask = command({
  op: 'WaitTask',
  number: 91,
  fields: {
    ...saving,
    name: stepName,
    kind: oneOf(['sleep', 'signal', 'join', 'race']),
    names: {
      ...arrayOf(0, stepLimits.awaitedNames, stepName),
      versionOf: (names: readonly string[]) => Math.max(1, ...names.map((name) => stepName.versionOf?.(name) ?? 1)),
    },
    ms: optional(whole(0, maxDelayMs)),
  },
  ...savingFacts,
  batch: { target: ({ task }) => task },
  check: ({ kind, names, ms }) =>
    (kind === 'sleep' ? ms !== undefined : names.length > 0) ? undefined : 'a wait needs a time, or the name of a signal or of a spawn',
  apply(context, given) {
    const { kind, names, fence, ms, usage } = given;
    const found = context.tasks.record(given.task);
    if (found !== undefined && hasBegunWait(logbookOf(found), given)) return taskAccepted(found);
    const task = writableTask(context, given);
    if (isRefusal(task)) return task;
    const logbook = logbookOf(task);
    const known = stepNamed(logbook, given.name);
    if (known !== undefined) return stepConflict(known);
    const stray = kind === 'join' || kind === 'race' ? names.find((spawn) => stepNamed(logbook, spawn)?.kind !== 'spawn') : undefined;
    if (stray !== undefined) return refused('invalid_argument', `step ${given.name} joins ${stray}, and no spawn has that name`);
    const wait = { name: given.name, kind, names, fence, startedTs: context.ts, untilTs: ms === undefined ? undefined : context.ts + ms };
    const next = amended(logbook, { wait });
    const lack = lackInLogbook(context, task, next, `step ${wait.name}`);
    if (lack !== undefined) return lack;
    recordUsage(context, task, usage ?? {}, true);
    if (task.state === 'cancelling') {
      endCancelling(context, task, 'released');
      return taskAccepted(task);
    }
    writeLogbook(context, task, afterProgress(task, next));
    // Otherwise an agent whose tasks all wait for days could not close its breaker.
    countSuccess(context, task);
    const needs = givenBack(task, context.version);
    become(context, task, 'blocked', { ...needs, agent: undefined, attempt: task.attempt - 1, releases: 0 }, 'waiting', wait.name);
    wakeIfDue(context, task);
    return taskAccepted(task);
  },
});

/** True for the repeat of a command whose answer was lost. */
function hasBegunWait(logbook: Logbook, { name: step, fence }: Pick<OpenWait, 'name' | 'fence'>): boolean {
  const begun = stepNamed(logbook, step) ?? logbook.wait;
  return begun?.name === step && begun.fence === fence && begun.kind !== 'run' && begun.kind !== 'spawn' && begun.kind !== 'cleanup';
}
