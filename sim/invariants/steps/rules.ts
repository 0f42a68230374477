import { stepKeyOf, stepsCapability } from '../../../src/core/steps.ts';
import { claimed } from '../../../src/replica/work/claims.ts';
import type { Command } from '../../../src/state/commands.ts';
import type { CommandResult } from '../../../src/state/results.ts';
import type { ClusterState } from '../../../src/state/state.ts';
import type { Logbook } from '../../../src/tasks/logbook.ts';
import { dismissals, isHeld, isTerminal, isWaiting, logbookOf, type Task } from '../../../src/tasks/task.ts';
import { hold } from '../../violation.ts';
import { differenceOf } from '../difference.ts';
import {
  type StepState,
  endsText,
  makesStep,
  type SavedStep,
  stepNameOf,
  stepOf,
  type TaskEvent,
  type Wait,
  type Write,
} from '../../model/step-model.ts';

/** An invariant of docs/guide/steps.md. Each hook throws a `Violation`. */
export interface StepRule {
  /** A holder's command, also a rejected one. The model doesn't have it yet. */
  onWrite?(stepState: StepState, write: Write, result: CommandResult, state: ClusterState): void;
  /** The model has all earlier events. */
  onEvent?(stepState: StepState, event: TaskEvent, state: ClusterState): void;
  /** The model has all earlier events, so the wait is still open in it. */
  onWaitEnd?(stepState: StepState, wait: Wait, ts: number, command: Command): void;
  /** Compares the model with the state, after a command. `isIdle`: that was a `Tick` which found no task due. */
  onState?(stepState: StepState, task: Task, state: ClusterState, isIdle: boolean): void;
}

function same(invariant: string, what: string, found: unknown, expected: unknown): void {
  const difference = differenceOf(found, expected);
  hold(difference === undefined, invariant, () => `${what}${difference}`);
}

/** Compares the chosen steps of the model with those at their places in the state. */
function sameSteps(invariant: string, { id, steps }: StepState, logbook: Logbook, isChosen: (step: SavedStep) => boolean): void {
  for (const [at, step] of steps.entries()) {
    if (!isChosen(step)) continue;
    const { name, kind, value = '', error } = logbook.steps[at] ?? {};
    const found = [
      name,
      kind,
      kind === 'join' ? endsText(JSON.parse(value)) : value,
      kind === 'call' && error !== undefined ? JSON.parse(value).state : error,
    ];
    same(invariant, `step ${step.name} of ${id}`, found, [step.name, step.kind, step.value, step.error]);
  }
}

const isRace = ({ wait }: SavedStep): boolean => wait?.kind === 'race';

/** True for a command that comes again, as after a lost answer. */
export function isRepeat(stepState: StepState, write: Write): boolean {
  if (!makesStep(write)) return false;
  const known = stepState.steps.find(({ name }) => name === stepNameOf(write));
  if (write.op === 'WaitTask')
    return [known?.write, ...stepState.waits.map((wait) => wait.write)].some(
      (first) => first?.op === write.op && first.name === write.name && first.fence === write.fence,
    );
  const { kind, value, error } = stepOf(write);
  return stepState.isHeldUnder(write.fence) && known?.kind === kind && known.value === value && known.error === error;
}

/** The task's dismissal has ended it, or the next `Tick` does. */
const isBeingCancelled = ({ last }: StepState, state: ClusterState, isIdle: boolean): boolean =>
  last.state === 'cancelling' || (!isIdle && (state.nextDueTs() ?? Infinity) <= state.ts);

/** Only the current fence adds steps. A saved step changes only by `RetryTask` or `RewindTask`. */
const stepsAreFenced: StepRule = {
  onWrite(stepState, write, { ok }) {
    if (!ok || isRepeat(stepState, write)) return;
    const { id, last, steps } = stepState;
    hold(
      stepState.isHeldUnder(write.fence),
      'steps-are-fenced',
      () => `${write.op} has fence ${write.fence}, and ${id} is ${last.state} under ${last.fence}`,
    );
    // `WaitTask` may name a wait that `OpenWaits` has opened.
    const known = steps.find((step) => makesStep(write) && step.name === stepNameOf(write) && step.write.op !== 'OpenWaits');
    hold(known === undefined, 'steps-are-fenced', () => `step ${known?.name} of ${id} is acknowledged with two contents`);
  },
  onState(stepState, task) {
    const logbook = logbookOf(task);
    const summaryOf = ({ steps, checkpoint }: StepState | Logbook) => ({ steps: steps.length, checkpoint: checkpoint?.value });
    same('steps-are-fenced', stepState.id, summaryOf(logbook), summaryOf(stepState));
    sameSteps('steps-are-fenced', stepState, logbook, ({ kind }) => kind === 'run' || kind === 'cleanup');
  },
};

/** A save whose answer was lost is accepted again. */
const savesMayRepeat: StepRule = {
  onWrite(stepState, write, { ok }) {
    if (isRepeat(stepState, write)) hold(ok, 'saves-may-repeat', () => `the repeat of ${write.op} for ${stepState.id} is rejected`);
  },
};

/** A task that has saved something goes only to agents that read it. `Holders` checks that they do. */
const holdersReadAllSteps: StepRule = {
  onEvent({ id, steps, checkpoint }, { state, agent }, { registry }) {
    if (state !== 'assigned' || agent === undefined || (steps.length === 0 && checkpoint === undefined)) return;
    const isAble = registry.get(agent)?.capabilities.includes(stepsCapability) === true;
    hold(isAble, 'holders-read-all-steps', () => `${id} goes to ${agent}, which knows no steps`);
  },
};

/** Each wait has one outcome, which the order of the log decides. A signal ends the newest wait for it, or is kept. */
const oneOutcomePerWait: StepRule = {
  onEvent({ id, isSuspended }, { state, reason }) {
    hold((isSuspended && state === 'pending') === (reason === 'woken'), 'one-outcome-per-wait', () => `${id} is ${state} (${reason})`);
  },
  onWaitEnd(stepState, wait, ts, command) {
    const { id, waits } = stepState;
    const isMet = stepState.outcomeOf(wait) !== undefined || ts >= wait.untilTs;
    hold(isMet, 'one-outcome-per-wait', () => `the wait ${wait.name} of ${id} ends, although it has no outcome`);
    if (command.op !== 'SignalTask' || stepState.signalFor(wait) === undefined) return;
    const newest = waits.findLast((each) => stepState.signalFor(each) !== undefined);
    hold(newest === wait, 'one-outcome-per-wait', () => `the wait ${wait.name} of ${id} takes the signal of ${newest?.name}`);
  },
  onState(stepState, task) {
    // No handler has asked for the wait of a race. `racesEndRightly` checks it.
    if (stepState.runners.length > 0) return;
    const logbook = logbookOf(task);
    const summaryOf = ({ waits, isSuspended, inbox }: StepState | Logbook) => ({
      waits: waits.map(({ name }) => name),
      isSuspended,
      inbox: inbox.map(({ name, value }) => [name, value]),
    });
    same('one-outcome-per-wait', stepState.id, summaryOf(logbook), summaryOf(stepState));
    sameSteps('one-outcome-per-wait', stepState, logbook, (step) => step.wait !== undefined && !isRace(step));
  },
};

/** No wait is open whose condition holds, unless a `Tick` is due. No task stays suspended after an end. */
const waitsEndWhenDue: StepRule = {
  onWrite({ id, steps }, write, { ok }, { tasks }) {
    if (!ok || write.op !== 'SuspendTask' || write.steps >= steps.length) return;
    const isSuspended = tasks.get(id)?.extras?.logbook?.isSuspended === true;
    hold(!isSuspended, 'waits-end-when-due', () => `${id} is suspended, although its holder has not read step ${steps.at(-1)?.name}`);
  },
  onState(stepState, _task, state, isIdle) {
    const { id, waits, last } = stepState;
    for (const wait of waits) {
      const outcome = stepState.outcomeOf(wait);
      hold(outcome === undefined, 'waits-end-when-due', () => `${id} waits at ${wait.name}, whose outcome is ${outcome}`);
      const hasTimer = (state.nextDueTs() ?? Infinity) <= wait.untilTs && !(isIdle && wait.untilTs <= state.ts);
      hold(
        hasTimer || last.state === 'cancelling',
        'waits-end-when-due',
        () => `no Tick ends the wait ${wait.name} of ${id} at ${wait.untilTs}`,
      );
    }
  },
  onWaitEnd({ id, isSuspended }, { name }) {
    hold(!isSuspended, 'waits-end-when-due', () => `the end of ${name} leaves ${id} suspended`);
  },
};

/** Children exist exactly if their step was saved. They are cancelled exactly if their parent no longer needs them. */
const childrenMatchSteps: StepRule = {
  onWrite(stepState, write, { ok, index }, { tasks }) {
    if (write.op !== 'SpawnTasks') return;
    // A failed predecessor may cancel a child, and a full state remove it, in the same command.
    const staying = write.tasks.filter(({ task, options }) => options?.afterFailure !== 'cancel' || tasks.get(task) !== undefined);
    const made = staying.filter(({ task }) => tasks.get(task)?.createdIndex === index).length;
    const due = ok && !isRepeat(stepState, write) ? staying.length : 0;
    hold(made === due, 'children-match-steps', () => `step ${write.name} of ${stepState.id} has made ${made} children, and not ${due}`);
  },
  onEvent({ id, dismissal, isAbandoned }, { reason }) {
    if (isAbandoned && reason === 'parent_ended') return;
    if (dismissals.some((each) => each === reason)) same('children-match-steps', `the dismissal of ${id}`, reason, dismissal);
  },
  onState(stepState, task, state, isIdle) {
    const logbook = logbookOf(task);
    const idsOf = ({ children }: StepState | Logbook): readonly string[] => children.map(({ id }) => id);
    same('children-match-steps', `the children of ${stepState.id}`, idsOf(logbook), idsOf(stepState));
    sameSteps('children-match-steps', stepState, logbook, ({ kind }) => kind === 'spawn');
    if (stepState.dismissal !== undefined && stepState.dismissal !== 'race_lost')
      hold(
        isBeingCancelled(stepState, state, isIdle),
        'children-match-steps',
        () => `${stepState.id} goes on after ${stepState.dismissal}`,
      );
  },
};

/** A call has one child, through all repeats and retries, until `--from` discards the call. */
const oneChildPerCall: StepRule = {
  onState({ id, children, waits }) {
    const calls = children.flatMap(({ link }) => (link?.seen === undefined ? [] : link.spawn));
    hold(new Set(calls).size === calls.length, 'children-match-steps', () => `${id} has children for the calls ${calls.join()}`);
    const bare = waits.find(({ name, kind }) => kind === 'call' && !calls.includes(name));
    hold(bare === undefined, 'children-match-steps', () => `the call ${bare?.name} of ${id} has no child`);
  },
};

/** No parent is in the way of its children: not by a full queue, its turn, or its place in the line of a key. */
const begunWorkCanEnd: StepRule = {
  onWrite({ id, options }, write, result, { tasks, queues }) {
    if (write.op !== 'SpawnTasks') return;
    const name = 'begun-work-can-end';
    if (!result.ok) {
      const queue = queues.get(String(result.failure.data?.['queue']));
      if (queue === undefined || queue.settings.intake !== undefined) return;
      const waiting = [...tasks].filter((task) => task.queue === queue.name && isWaiting(task.state)).length;
      hold(waiting + write.tasks.length > 2 * queue.settings.maxWaiting, name, () => `${id} can't spawn beside ${waiting} waiting tasks`);
    }
    for (const { task, delayMs, options: own } of write.detached ? [] : write.tasks) {
      const child = tasks.get(task);
      if (child?.createdIndex !== result.index) continue;
      hold(own?.inOrder !== true || own.key !== options.key, name, () => `${task} waits in line behind its parent ${id}`);
      if (delayMs === 0) same(name, `the turn of ${task}`, child.notBeforeTs, tasks.get(id)?.notBeforeTs);
    }
  },
};

/** A race has the first child that succeeds as its only winner, and the others are cancelled. */
const oneWinnerPerRace: StepRule = {
  onState(stepState, task, state, isIdle) {
    sameSteps('one-winner-per-race', stepState, logbookOf(task), isRace);
    if (stepState.dismissal === 'race_lost')
      hold(isBeingCancelled(stepState, state, isIdle), 'one-winner-per-race', () => `${stepState.id} has lost its race, and goes on`);
  },
};

/**
 * No agent holds a task with `race`. It gets a runner for each capability, and ends with the first of them that
 * succeeds, or with the last that fails (docs/guide/races.md, "Races").
 */
const racesEndRightly: StepRule = {
  onEvent({ id, options, runners }, { state, reason }, { tasks }) {
    if (options.race === undefined || reason === 'reused') return;
    hold(state !== 'assigned', 'races-end-rightly', () => `an agent gets the race ${id} itself`);
    // `AnswersAgree` checks how such a race ends.
    if (options.agree !== undefined) return;
    const winner = runners.find(({ last }) => last.state === 'succeeded');
    const hasFailed = winner === undefined && runners.every(({ last }) => isTerminal(last.state));
    if (state === 'dead') hold(hasFailed, 'races-end-rightly', () => `${id} dies before all its runners have failed`);
    const race = tasks.get(id);
    if (state !== 'succeeded' || race === undefined) return;
    const { result } = (winner && tasks.get(winner.id)) ?? race;
    same('races-end-rightly', `the winner of ${id}`, [race.extras?.winner, race.result], [winner?.id ?? 'a runner', result]);
  },
  onState({ id, options, runners, last }, task, state) {
    if (options.race === undefined || isTerminal(last.state)) return;
    const name = 'races-end-rightly';
    if (last.state === 'pending') hold((state.nextDueTs() ?? Infinity) <= task.notBeforeTs, name, () => `no Tick begins the race ${id}`);
    if (runners.length === 0 || options.agree !== undefined) return;
    const states = runners.map((runner) => runner.last.state);
    hold(!states.includes('succeeded') && !states.every(isTerminal), name, () => `${id} goes on, with runners that are ${states.join()}`);
    for (const [at, capability] of options.race.entries()) {
      const runner = runners[at];
      const isRight = runner !== undefined && state.tasks.get(runner.id)?.requires.includes(capability) !== false;
      hold(isRight, name, () => `${id} has no runner for ${capability}`);
    }
  },
};

/** A budget counts all attempts of its task and of its descendants. Once it is used up, none of them starts. */
const withinTaskBudget: StepRule = {
  onEvent({ id, payer, isOverBudget }, { state }) {
    if (state === 'assigned' && payer !== undefined)
      hold(!isOverBudget, 'within-task-budget', () => `${id} starts, although the budget of ${payer.id} is used up`);
  },
  onState({ id, accounts }, { extras }) {
    for (const [unit, { spent }] of accounts) same('within-task-budget', `the ${unit} of ${id}`, extras?.charged?.get(unit) ?? 0, spent);
  },
};

/** The keys of a task's steps change with each `retry --from`, and at no other time. */
const keysFollowRewinds: StepRule = {
  onState({ id, rewinds, keys }, task, state) {
    if (!isHeld(task.state)) return;
    const key = stepKeyOf(claimed(task, state.ts, state), 'step');
    const isOwn = keys.has(rewinds) ? keys.get(rewinds) === key : ![...keys.values()].includes(key);
    if (state.version >= 6) keys.set(rewinds, key);
    hold(isOwn, 'keys-follow-rewinds', () => `after ${rewinds} retries with --from, a step of ${id} has the key ${key}`);
  },
};

/** The failed attempts of a step outlast its holder, until the step is saved or a person retries the task. */
const stepAttemptsAreKept: StepRule = {
  onState({ id, failures }, task) {
    const found = logbookOf(task).retries.map(({ name, attempts }) => `${name}: ${attempts}`);
    const expected = [...failures].map(([name, attempts]) => `${name}: ${attempts}`);
    same('step-attempts-are-kept', `the failed attempts in ${id}`, found.toSorted(), expected.toSorted());
  },
};

/** Causes come before their consequences. */
export const stepRules: readonly StepRule[] = [
  stepsAreFenced,
  savesMayRepeat,
  holdersReadAllSteps,
  oneOutcomePerWait,
  waitsEndWhenDue,
  childrenMatchSteps,
  begunWorkCanEnd,
  oneWinnerPerRace,
  racesEndRightly,
  oneChildPerCall,
  withinTaskBudget,
  keysFollowRewinds,
  stepAttemptsAreKept,
];
