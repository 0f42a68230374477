import { stepLimits, stepsCapability } from '../core/steps.ts';
import { hasRoomForSteps } from '../tasks/children.ts';
import { isOverBudget } from '../tasks/gates/all.ts';
import { type Logbook, type OpenWait, type SavedStep, waitNamed } from '../tasks/logbook.ts';
import { ownNeedsOf, passedOn } from '../tasks/passing.ts';
import { signatureOf, signatureWith } from '../tasks/signature.ts';
import type { StoredTask } from '../tasks/stored-task.ts';
import { isHeld, logbookOf, type TaskExtras } from '../tasks/task.ts';
import { become } from '../tasks/transitions.ts';
import { recordUsage, type UsageReport } from '../tasks/usage.ts';
import { optional, since, whole } from './field.ts';
import { heldTask, type Holding, holding, isRefusal } from './holding.ts';
import { accepted, type CommandOutcome, type ApplyContext, refused, wrongState } from './apply-context.ts';
import { usageField } from './work-fields.ts';

// The rules of all commands with which a task's holder writes into its logbook.

/** The first fields of these commands. */
export const saving = { ...holding, usage: optional(usageField) };

/** See `SavedStep.seen`. */
export const seenField = since(7, whole(0, stepLimits.steps));

/** Their facts. */
export const savingFacts = {
  since: 6,
  growth: 'work',
  subject: (held: Holding) => ({ held: [held] }),
  cell: ({ task }: Holding) => ({ name: task }),
  sender: 'member',
  streamScope: 'work',
  steps: 'usual',
} as const;

/** The task if its holder may write, or the rejection. */
export function writableTask(context: ApplyContext, held: Holding): StoredTask | CommandOutcome {
  const task = heldTask(context, held);
  if (isRefusal(task)) return task;
  if (!isHeld(task.state) || task.agent === undefined) return wrongState(task);
  if (context.registry.get(task.agent)?.capabilities.includes(stepsCapability) === true) return task;
  return refused('invalid_argument', `agent ${task.agent} can't use steps: register it with the capability ${stepsCapability}`);
}

/** Why the task can't have this logbook, in which `what` is new. An open wait counts as its step. */
export function lackInLogbook(context: ApplyContext, task: StoredTask, next: Logbook, what: string): CommandOutcome | undefined {
  const growth = next.length - logbookOf(task).length;
  if (next.steps.length + next.retries.length + next.waits.length > stepLimits.steps)
    return refused('too_large', `${what} exceeds the limit of ${stepLimits.steps} steps; use a checkpoint, or spawn a detached successor`);
  if (growth <= 0) return undefined;
  if (next.length > stepLimits.length)
    return refused('too_large', `with ${what} the task has saved ${next.length} characters; the limit is ${stepLimits.length}`);
  return hasRoomForSteps(context, growth) ? undefined : refused('overloaded', 'the steps of unfinished tasks fill the room they have');
}

/** Why the task can't have this logbook, whose newest step has this name. */
export function obstacleToStep(context: ApplyContext, task: StoredTask, next: Logbook, name: string): CommandOutcome | undefined {
  const wait = waitNamed(next, name);
  return wait === undefined ? lackInLogbook(context, task, next, `step ${name}`) : stepConflict(wait);
}

export const stepConflict = ({ name, kind }: SavedStep | OpenWait): CommandOutcome =>
  refused('step_conflict', `step ${name} is already saved, as a ${kind} with another content; give each step a name of its own`);

/** The extras of a task that has come a step further. Its earlier failures and losses no longer count against it. */
export const afterProgress = ({ attempt }: StoredTask, logbook: Logbook): TaskExtras => ({
  logbook,
  attemptsBefore: attempt - 1,
  losses: 0,
});

/** Changes the extras of a held task, which has begun now at the latest. From now on it needs an agent with steps. */
export function writeLogbook(context: ApplyContext, task: StoredTask, changes: TaskExtras): void {
  if (task.state === 'assigned') become(context, task, 'running', {}, undefined);
  // If only a release has asked for the capability, the next release or a retry would drop it.
  if (task.requires.includes(stepsCapability) && !ownNeedsOf(task).includes(stepsCapability))
    context.tasks.move(task, passedOn(task, undefined));
  const extras = { ...task.extras, ...changes };
  if (task.requires.includes(stepsCapability)) return context.tasks.move(task, { extras, signature: signatureWith(task, extras) });
  const requires = [...task.requires, stepsCapability];
  return context.tasks.move(task, { extras, requires, signature: signatureOf(task.with({ extras, requires })) });
}

/** Records the usage, and tells the holder whether to go on. */
export function savingAccepted(context: ApplyContext, task: StoredTask, usage: UsageReport | undefined): CommandOutcome {
  recordUsage(context, task, usage, false);
  return accepted({
    kind: 'saved',
    next: task.state === 'cancelling' ? 'cancel' : isOverBudget(context, task, context.ts) ? 'release' : 'continue',
  });
}
