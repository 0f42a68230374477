import { stepsCapability } from '../../../src/core/steps.ts';
import type { Command } from '../../../src/state/commands.ts';
import { ownNeedsOf } from '../../../src/tasks/passing.ts';
import { firstIndexOf, isFailure, isHeld, isTerminal, lastAttemptOf, logbookOf, type Task } from '../../../src/tasks/task.ts';
import { costOfRow, spentBy } from '../../../src/tasks/usage.ts';
import type { ModelledTask } from '../../model/modelled-task.ts';
import { type QueueModel, isRest } from '../../model/queue-model.ts';
import type { TaskEvent } from '../../model/step-model.ts';
import type { TaskModel } from '../../model/task-model.ts';
import { firstFlaw, isIdleTick, unless, type WorkInvariant } from '../work/work-invariant.ts';
import { flawIn, sumsText } from './comparison.ts';

// The invariants of a single task, by docs/guide/tasks.md.

/** Each task has the terms of its submission, its place in its family, its outcome and its cost. */
export const tasksMatch = (taskModel: TaskModel): WorkInvariant => ({
  name: 'tasks-match',
  afterCommand: (_queueModel, { tasks }) =>
    firstFlaw(tasks, (found) => {
      const task = taskModel.kept.get(found.id);
      if (task === undefined) return `${found.id} has had no event`;
      return flawInOutcome(taskModel, task, found) ?? (isTerminal(found.state) ? undefined : flawInTerms(task, found));
    }),
});

const needsText = (needs: readonly string[]): string => [...new Set(needs)].filter((need) => need !== stepsCapability).join();

/** Neither a retry nor a revival changes these. */
function flawInTerms(
  { id, original, queued, stepState, parent, level, batch, sinceTs, correlation, outcome }: ModelledTask,
  found: Task,
): string | undefined {
  const { terms, submission, options } = original;
  const { extras = {} } = found;
  return flawIn(id, {
    type: [found.type, submission.type],
    payload: [found.payload, submission.payload],
    queue: [found.queue, terms.queue],
    requires: [needsText(ownNeedsOf(found)), needsText(terms.requires)],
    swarm: [found.swarm, terms.swarm],
    priority: [found.priority, terms.priority],
    lastAttempt: [lastAttemptOf(found), terms.maxAttempts + stepState.attemptsBefore],
    deadlineTs: [found.deadlineTs, submission.deadlineMs && sinceTs + submission.deadlineMs],
    attemptTimeoutMs: [extras.attemptTimeoutMs, queued.terms.attemptTimeoutMs],
    key: [extras.key, options.key],
    approval: [extras.approval, options.approval],
    race: [extras.race, options.race],
    agree: [extras.agree, options.agree],
    correlation: [extras.correlation, correlation],
    firstIndex: [firstIndexOf(found), original.last.index],
    parent: [extras.parent?.id, parent?.id],
    level: [extras.parent?.level ?? 0, level],
    batch: [extras.batch ?? extras.parent?.batch, batch],
    payer: [extras.budget === undefined ? extras.parent?.payer : id, stepState.payer?.id],
    losses: [extras.losses ?? 0, outcome.losses],
    rewinds: [logbookOf(found).rewinds, stepState.rewinds],
  });
}

function flawInOutcome(taskModel: TaskModel, task: ModelledTask, found: Task): string | undefined {
  const { id, state, stepState, cost } = task;
  const { error } = task.outcome;
  const { winner, model, batch } = found.extras ?? {};
  const answerer = winner === undefined ? task : taskModel.named(winner);
  return flawIn(id, {
    state: [found.state, state],
    endedTs: [found.endedTs, isTerminal(state) ? stepState.last.ts : undefined],
    result: [found.result, answerer?.outcome.result],
    // A person may pick the answer of a runner that was removed.
    model: [model, answerer?.isKept === false && model === undefined ? undefined : answerer?.outcome.model],
    error: [found.error?.slice(0, error?.length), error],
    spent: [sumsText(spentBy(found)), sumsText(cost.sinceRetry)],
    cost: [batch && sumsText(costOfRow(found)), batch && sumsText(cost.total)],
  });
}

/** A task that a person has retried is like a new one, but for its fence and its steps ("Retries"). */
export const retriesBeginAfresh = (): WorkInvariant => ({
  name: 'retries-begin-afresh',
  afterCommand: ({ live }, { tasks, index, ts }) =>
    firstFlaw(live, ({ id, last }) => {
      const task = last.reason === 'retried' && last.index === index ? tasks.record(id) : undefined;
      if (task === undefined) return undefined;
      const { attempt, releases, excluded, exclusionEndsTs, agent, cancelReason, extras = {} } = task;
      const { stack, trials, resets, passedTo, dismissal, runners, usage } = extras;
      const counts = { attempt, releases, avoided: excluded.length, exclusionEndsTs };
      const left = Object.entries({ ...counts, agent, cancelReason, stack, trials, resets, passedTo, dismissal, runners, usage })
        .filter(([, value]) => (value ?? 0) !== 0)
        .map(([name]) => name);
      return flawIn(id, { 'what is left': [left.join(), ''], dueTs: [task.notBeforeTs, ts], retriedIndex: [extras.retriedIndex, index] });
    }),
});

/** A task ends only for a reason of its own. No `Tick` leaves a task in a pause that is over. */
export function endsHaveReasons(): WorkInvariant {
  let isNoneDue = false;
  return {
    name: 'ends-have-reasons',
    onCommand(_queueModel, command, effects) {
      isNoneDue = isIdleTick(command, effects);
      return undefined;
    },
    onEvent: (queueModel, event, command) =>
      unless(event.kind !== 'task' || hasReason(queueModel, event, command), () => `${command.op} has caused ${JSON.stringify(event)}`),
    afterCommand: ({ live }, { tasks, ts }) =>
      firstFlaw(isNoneDue ? live : [], ({ id, last }) =>
        unless(last.state !== 'retry_wait' || ts < (tasks.get(id)?.notBeforeTs ?? 0), () => `the pause of ${id} is over`),
      ),
  };
}

function hasReason({ tasks }: QueueModel, { task: id, state, reason }: TaskEvent, command: Command): boolean {
  const task = tasks.get(id);
  if (task === undefined || (!isTerminal(state) && state !== 'cancelling')) return !isTerminal(state);
  const isAddressed = 'task' in command && command.task === id;
  const hasFailedPredecessor = [...task.waitsFor].some((before) => isFailure(tasks.get(before)?.last.state ?? 'pending'));
  if (isHeld(task.last.state) && state !== 'cancelling') return true;
  if (state === 'succeeded') return reason === 'reused' ? command.op === 'SubmitRows' : task.options.race !== undefined;
  if (state === 'dead') return task.options.race !== undefined;
  if (reason === 'deadline') return state !== 'cancelled' && task.submission.deadlineMs !== undefined;
  if (state === 'expired') return false;
  if (reason === 'predecessor_failed') return hasFailedPredecessor && task.options.afterFailure === 'cancel';
  if (reason === 'rejected') return isAddressed && command.op === 'OpenGate' && !command.open;
  return reason === 'client' ? isAddressed && command.op === 'CancelTask' : command.op === 'Tick';
}

/**
 * A task may come back 32 times at no attempt, and a return counts tenfold once the task has begun. A return is free if
 * the agent drains or rests, or if a budget is used up. A wait forgives all returns ("Failing well").
 */
export function returnsAreCounted(taskModel: TaskModel): WorkInvariant {
  const counts = new WeakMap<ModelledTask, number>();
  /** The counts that each task may have after this command. */
  const due = new Map<ModelledTask, readonly number[]>();
  return {
    name: 'returns-are-counted',
    onEvent(queueModel, event, command) {
      const task = event.kind === 'task' ? taskModel.kept.get(event.task) : undefined;
      if (event.kind !== 'task' || task === undefined) return undefined;
      if (event.reason === 'waiting') due.set(task, [0]);
      if (command.op !== 'ReleaseTask' || (task.state !== 'assigned' && task.state !== 'running')) return undefined;
      const before = counts.get(task) ?? 0;
      const spared = chargesOf(queueModel, task, command, event.ts, taskModel.isOverBudget(task)).map((charge) => before + charge);
      const isSpared = event.attempt < task.stepState.last.attempt;
      const fitting = spared.filter((count) => count <= 32 === isSpared);
      due.set(task, isSpared ? fitting : [before]);
      return unless(fitting.length > 0, () => `the return of ${task.id} after ${before} ${isSpared ? 'is free' : 'costs an attempt'}`);
    },
    afterCommand(_queueModel, { tasks }) {
      const flaw = firstFlaw(due, ([{ id }, right]) => {
        const { releases = right[0] ?? 0 } = tasks.get(id) ?? {};
        return unless(right.includes(releases), () => `${id} counts ${releases} returns, and not ${right.join(' or ')}`);
      });
      due.clear();
      for (const task of taskModel.kept.values()) counts.set(task, tasks.get(task.id)?.releases ?? 0);
      return flaw;
    },
  };
}

/** Two charges are right while the agent may be in the spread of a rest. */
function chargesOf(
  { agents, rests }: QueueModel,
  { stepState, state }: ModelledTask,
  release: Command,
  ts: number,
  isOverBudget: boolean,
): readonly number[] {
  const agent = stepState.last.agent && agents.get(stepState.last.agent);
  const { earliestTs = 0, latestTs = 0, spreadMs = 0 } = agent === undefined ? {} : rests.of(agent.registration);
  const charge = state === 'running' && !('begun' in release && release.begun === false) ? 10 : 1;
  if (isOverBudget || isRest(release) || agent?.state === 'draining' || ts < earliestTs) return [0];
  return ts < latestTs + spreadMs ? [0, charge] : [charge];
}
