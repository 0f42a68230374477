import { stepKindOf, stepLimits } from '../../core/steps.ts';
import { amended, type Logbook, type OpenWait, stepNamed, waitNamed } from '../../tasks/logbook.ts';
import { isHeld, logbookOf } from '../../tasks/task.ts';
import { endDueWaits, wake } from '../../tasks/transitions.ts';
import { isJoin } from '../../tasks/wait-ends.ts';
import { maxDelayMs } from '../bounds.ts';
import { command } from '../command.ts';
import { oneOf, optional, stepName, whole } from '../field.ts';
import { isRefusal } from '../holding.ts';
import { arrayOf } from '../json-field.ts';
import { type CommandOutcome, refused, taskAccepted } from '../apply-context.ts';
import { lackInLogbook, saving, savingFacts, stepConflict, writableTask } from '../saving.ts';
import { suspend } from './suspend-task.ts';

/** The fields of a wait after its name and its kind. */
export const waitTerms = {
  names: {
    ...arrayOf(0, stepLimits.awaitedNames, stepName),
    versionOf: (names: readonly string[]) => Math.max(1, ...names.map((name) => stepName.versionOf?.(name) ?? 1)),
  },
  ms: optional(whole(0, maxDelayMs)),
};

type NewWait = Pick<OpenWait, 'name' | 'kind' | 'names'> & { readonly ms: number | undefined };

export const flawOfWait = ({ kind, names, ms }: NewWait): string | undefined =>
  (kind === 'sleep' ? ms !== undefined : names.length > 0) ? undefined : 'a wait needs a time, or the name of a signal or of a spawn';

/** The rejection of a join that names no spawn. */
export function strayJoin(logbook: Logbook, { name, kind, names }: NewWait): CommandOutcome | undefined {
  const stray = isJoin(kind) ? names.find((spawn) => stepNamed(logbook, spawn)?.kind !== 'spawn') : undefined;
  return stray === undefined ? undefined : refused('invalid_argument', `step ${name} joins ${stray}, and no spawn has that name`);
}

export const opened = ({ name, kind, names, ms }: NewWait, fence: number, ts: number): OpenWait => ({
  name,
  kind,
  names,
  fence,
  startedTs: ts,
  untilTs: ms === undefined ? undefined : ts + ms,
});

/**
 * `OpenWaits` for one wait and `SuspendTask` in one command. The wait lasts for `ms` at most. Only `apply` ends a wait,
 * so the order of the log decides between a signal and a timeout.
 */
export const waitTask = command({
  op: 'WaitTask',
  number: 91,
  fields: { ...saving, name: stepName, kind: oneOf(['sleep', 'signal', 'join', 'race']), ...waitTerms },
  ...savingFacts,
  batch: { target: ({ task }) => task },
  check: flawOfWait,
  apply(context, given) {
    const { name, kind, fence, usage } = given;
    const found = context.tasks.record(given.task);
    const hasLeft = found !== undefined && (found.fence !== fence || !isHeld(found.state));
    if (hasLeft && hasBegunWait(logbookOf(found), given)) return taskAccepted(found);
    const task = writableTask(context, given);
    if (isRefusal(task)) return task;
    const logbook = logbookOf(task);
    const open = waitNamed(logbook, name);
    const known = open ?? stepNamed(logbook, name);
    if (known !== undefined) {
      // A holder that knows no `OpenWaits` may follow one that has used it. Such a wait has `seen`.
      if (known.seen === undefined || (known.kind !== kind && known.kind !== stepKindOf(kind))) return stepConflict(known);
      suspend(context, task, logbook, usage);
      if (open === undefined && task.state === 'blocked') wake(context, task, logbook);
      return taskAccepted(task);
    }
    const wait = opened(given, fence, context.ts);
    const next = amended(logbook, { waits: [...logbook.waits, wait] });
    const obstacle = strayJoin(logbook, given) ?? lackInLogbook(context, task, next, `step ${name}`);
    if (obstacle !== undefined) return obstacle;
    suspend(context, task, next, usage);
    if (task.state === 'blocked') endDueWaits(context, task, [wait]);
    return taskAccepted(task);
  },
});

/** True for the repeat of a command whose answer was lost. */
function hasBegunWait(logbook: Logbook, { name, fence }: Pick<OpenWait, 'name' | 'fence'>): boolean {
  const begun = stepNamed(logbook, name) ?? waitNamed(logbook, name);
  return begun?.fence === fence && begun.kind !== 'run' && begun.kind !== 'spawn' && begun.kind !== 'cleanup';
}
