import type { TaskId } from '../../src/core/ids.ts';
import type { StepKind, WaitKind } from '../../src/core/steps.ts';
import { type Command, type CommandOf, commandsIn, submissionsIn } from '../../src/state/commands.ts';
import type { Submission } from '../../src/state/work-fields.ts';
import type { StateEvent } from '../../src/tasks/events.ts';
import type { TaskOptions } from '../../src/tasks/task-options.ts';
import { isHeld, isTerminal, type Task, type TaskState } from '../../src/tasks/task.ts';

export type TaskEvent = Extract<StateEvent, { readonly kind: 'task' }>;
export type StepEvent = Extract<StateEvent, { readonly kind: 'step' }>;
const writes = ['SaveStep', 'FailStep', 'SaveCheckpoint', 'SpawnTasks', 'SaveCleanUp', 'WaitTask', 'OpenWaits', 'SuspendTask'] as const;
export type Write = CommandOf<(typeof writes)[number]>;
/** A write that becomes one step. */
type Progress = CommandOf<'SaveStep' | 'SpawnTasks' | 'SaveCleanUp' | 'WaitTask'>;

export const isWrite = (command: Command): command is Write => writes.some((op) => op === command.op);

export const makesStep = (command: Command): command is Progress =>
  command.op === 'SaveStep' || command.op === 'SpawnTasks' || command.op === 'SaveCleanUp' || command.op === 'WaitTask';

export const stepNameOf = (write: Progress): string =>
  write.op === 'SaveCleanUp' && write.tasks.length === 0 ? `${write.name}:withdrawn` : write.name;

export interface SavedStep {
  readonly name: string;
  readonly kind: StepKind;
  /** JSON text. That of a join has only ids and states. */
  readonly value: string;
  readonly error: string | undefined;
  /** The command that began it. */
  readonly write: Write;
  /** Set if it was a wait. */
  readonly wait?: Wait;
  /** When a failed step ran. */
  readonly span?: { readonly fromTs: number; readonly toTs: number };
}

export interface Wait {
  readonly name: string;
  readonly kind: WaitKind;
  readonly names: readonly string[];
  readonly untilTs: number;
  readonly seen: number | undefined;
  /** The command that opened it. */
  readonly write: Write;
}

/** A task as the child of another. */
interface ParentLink {
  readonly parent: StepState;
  readonly spawn: string;
  readonly isDetached: boolean;
  /** That of its call. */
  readonly seen?: number | undefined;
}

/** A clean-up task, and the task whose end calls for it. */
interface Owed {
  readonly parent: StepState;
  readonly submission: Submission;
}

/** The steps, waits, children and budget of one task. Its lists are replaced, and never change. */
export class StepState {
  readonly id: TaskId;
  readonly options: TaskOptions;
  link: ParentLink | undefined;
  /** Its newest event. */
  last: TaskEvent;
  steps: readonly SavedStep[] = [];
  inbox: readonly CommandOf<'SignalTask'>[] = [];
  waits: readonly Wait[] = [];
  isSuspended = false;
  checkpoint: (CommandOf<'SaveCheckpoint'> & { readonly stepsBefore: number }) | undefined;
  children: readonly StepState[] = [];
  /** Those of its children that the cluster has made for its race. They stay after its success. */
  runners: readonly StepState[] = [];
  firstEnd: { readonly state: TaskState; readonly number: number } | undefined;
  /** Its newest end, with its budget as the history has it. */
  lastEnd: { readonly number: number; readonly accounts: StepState['accounts'] } | undefined;
  /** Why it has to be cancelled. */
  dismissal: string | undefined;
  /** Its parent was dead and no longer needed. It is cancelled, unless that parent had left the state by then. */
  isAbandoned = false;
  /** Its newest end has dismissed its children. One that a person has retried since goes on. */
  hasDismissedChildren = false;
  /** A holder has used steps, even if a retry has forgotten them. */
  hasWritten = false;
  rewinds = 0;
  /** The key that its holders would give one step, by the number of rewinds. */
  readonly keys = new Map<number, string>();
  /** The decision that the log has certified for the wait of a vote. `LoggedVotesHold` checks its content. */
  readonly decisions = new WeakMap<Wait, string>();
  /** The failed attempts of each step that is not saved. */
  readonly failures = new Map<string, number>();
  /** Set if it is a clean-up task. */
  cleanUp: Owed | undefined;
  assignedTs = 0;
  attemptsBefore = 0;
  payer: StepState | undefined;
  /** Its own budget by unit, in millionths. */
  readonly accounts = new Map<string, { limit: number; spent: number }>();
  /** The usage of its newest attempt, likewise. */
  readonly used = new Map<string, number>();
  /** The units that it has reported since its last retry, in lower case. */
  readonly reported = new Set<string>();
  /** A descendant has succeeded without a unit of its budget. */
  hasUnknownCost = false;
  /** A person answers it, at no cost. The command that ends it may also remove it from the state. */
  isQuestion = false;

  constructor(first: TaskEvent, options: TaskOptions, link: ParentLink | undefined) {
    this.id = first.task;
    this.last = first;
    this.options = options;
    this.link = link;
    this.payer = options.budget === undefined ? link?.parent.payer : this;
    this.setLimits(options.budget ?? {});
  }

  get isOverBudget(): boolean {
    const { payer } = this;
    return payer !== undefined && (payer.hasUnknownCost || payer.accounts.values().some(({ limit, spent }) => spent >= limit));
  }

  /** The clean-up tasks that it has saved, and not withdrawn. */
  get cleanUps(): readonly Submission[] {
    const stands = (name: string): boolean => !this.steps.some((step) => step.kind === 'cleanup' && step.name === `${name}:withdrawn`);
    return this.steps.flatMap(({ name, write }) => (write.op === 'SaveCleanUp' && stands(name) ? write.tasks : []));
  }

  /** The waits of a command that are neither open nor saved. `OpenWaits` opens none for a cancelled task. */
  newWaitsIn(write: CommandOf<'WaitTask' | 'OpenWaits'>): readonly (CommandOf<'WaitTask'> | CommandOf<'OpenWaits'>['waits'][number])[] {
    const known = new Set([...this.steps, ...this.waits].map(({ name }) => name));
    const given = write.op === 'WaitTask' ? [write] : this.last.state === 'cancelling' ? [] : write.waits;
    return given.filter(({ name }) => !known.has(name));
  }

  dropWaits(): void {
    this.waits = [];
    this.isSuspended = false;
  }

  /** The children that a wait is for. */
  joinedBy({ name, kind, names }: Wait): readonly StepState[] {
    return this.children.filter(({ link }) => (kind === 'call' ? [name] : names).includes(link?.spawn ?? ''));
  }

  /** The signal that ends a wait. */
  signalFor({ kind, names }: Wait): CommandOf<'SignalTask'> | undefined {
    return this.inbox.find(({ name }) => kind === 'signal' && names.includes(name));
  }

  /** The outcome that a wait has at any time. */
  outcomeOf(wait: Wait): string | undefined {
    if (wait.kind === 'vote') return this.decisions.get(wait);
    const signal = this.signalFor(wait);
    if (signal !== undefined) return `{"name":${JSON.stringify(signal.name)},"value":${signal.value}}`;
    if (wait.kind !== 'join' && wait.kind !== 'race' && wait.kind !== 'call') return undefined;
    const joined = this.joinedBy(wait);
    const ends = joined.flatMap(({ id, firstEnd }) => (firstEnd === undefined ? [] : { id, ...firstEnd }));
    if (wait.kind === 'call') return ends[0] && JSON.stringify({ task: ends[0].id, state: ends[0].state });
    const [winner] = ends.filter(({ state }) => wait.kind === 'race' && state === 'succeeded').toSorted((a, b) => a.number - b.number);
    if (winner !== undefined) return endsText([winner]);
    return ends.length === joined.length ? endsText(ends) : undefined;
  }

  isHeldUnder(fence: number): boolean {
    return isHeld(this.last.state) && this.last.fence === fence;
  }

  setLimits(budget: Readonly<Record<string, number>>): void {
    this.hasUnknownCost = false;
    for (const [unit, limit] of Object.entries(budget))
      this.accounts.set(unit, { limit: millionths(limit), spent: this.accounts.get(unit)?.spent ?? 0 });
  }
}

export const endsText = (ends: unknown): string => JSON.stringify(ends, ['id', 'state']);

export const millionths = (amount: number): number => Math.round(amount * 1e6);

/** Undefined if the state has removed the task. */
type KeptTask = (id: TaskId) => Pick<Task, 'requires' | 'state'> | undefined;

/**
 * The layer of `TaskModel` for steps, waits, children and budgets, by the rules of docs/guide/steps.md. It is kept
 * from commands and events, and uses no code of logbooks. From the state it takes only which tasks were removed,
 * and which questions are open.
 */
export class StepModel {
  /** Unfinished tasks. */
  readonly live = new Set<StepState>();
  /** The clean-up tasks that the cluster has yet to submit, by id. */
  readonly owed = new Map<string, Owed>();
  readonly #all = new Map<string, StepState>();
  /** The runners of the race whose event comes next. */
  readonly #newRunners: StepState[] = [];
  #ends = 0;

  of(id: string): StepState | undefined {
    return this.#all.get(id);
  }

  /** True if this accepted command, which is not noted yet, brings its task a step further. */
  isProgress(command: Command): command is Progress | CommandOf<'OpenWaits' | 'SuspendTask'> {
    if (!isWrite(command)) return false;
    const stepState = this.of(command.task);
    if (stepState?.isHeldUnder(command.fence) !== true) return false;
    if (command.op === 'OpenWaits') return stepState.newWaitsIn(command).length > 0;
    if (command.op === 'WaitTask' || command.op === 'SuspendTask') return true;
    return makesStep(command) && !stepState.steps.some(({ name }) => name === stepNameOf(command));
  }

  /** Notes an accepted command, before its events. */
  onCommand(command: Command, { ts, version }: { readonly ts: number; readonly version: number }, keptTask: KeptTask): void {
    if (command.op === 'ReviveRows' && command.progress !== undefined)
      for (const { task } of command.rows) this.#revive(this.of(task), command.from, version, keptTask);
    const stepState = 'task' in command && command.task !== undefined ? this.of(command.task) : undefined;
    if (stepState === undefined) return;
    if ('usage' in command && stepState.isHeldUnder(command.fence)) charge(stepState, command.usage ?? {});
    stepState.isQuestion = keptTask(stepState.id)?.requires.includes('person') ?? stepState.isQuestion;
    if (command.op === 'CompleteTask' && version >= 10 && stepState.isHeldUnder(command.fence)) checkCost(stepState);
    stepState.hasWritten ||= isWrite(command);
    if (command.op === 'SignalTask') stepState.inbox = [...stepState.inbox, command];
    else if (command.op === 'PutTaskBudget') stepState.setLimits(command.budget);
    else if (command.op === 'SaveCheckpoint') {
      const isLate = stepState.checkpoint?.fence === command.fence && stepState.checkpoint.seq > command.seq;
      if (!isLate) stepState.checkpoint = { ...command, stepsBefore: stepState.steps.length };
    } else if (command.op === 'FailStep') {
      const { name, attempt } = command;
      if (!stepState.steps.some((step) => step.name === name))
        stepState.failures.set(name, Math.max(attempt, stepState.failures.get(name) ?? 0));
    } else if (command.op === 'RewindTask') {
      rewind(stepState, command.from, version);
      stepState.dropWaits();
      stepState.attemptsBefore = stepState.last.attempt;
    } else if (command.op === 'RetryTask') {
      this.#retry(stepState, command.from, version, keptTask);
    } else if (this.isProgress(command)) {
      stepState.attemptsBefore = stepState.last.attempt - 1;
      if (command.op === 'WaitTask' || command.op === 'OpenWaits' || command.op === 'SuspendTask')
        this.#open(stepState, command, ts, keptTask);
      else if (command.op === 'SaveStep') {
        const span = { fromTs: Math.max(ts - command.ms, stepState.assignedTs), toTs: ts };
        stepState.steps = [...stepState.steps, { ...stepOf(command), ...(command.error !== undefined && { span }) }];
        stepState.failures.delete(command.name);
      } else stepState.steps = [...stepState.steps, stepOf(command)];
    }
  }

  /** A call that opens again waits for the next end of its child, unless that has succeeded or was removed. */
  #open(stepState: StepState, write: CommandOf<'WaitTask' | 'OpenWaits' | 'SuspendTask'>, ts: number, keptTask: KeptTask): void {
    for (const { name, kind, names, ms = Infinity, ...given } of write.op === 'SuspendTask' ? [] : stepState.newWaitsIn(write)) {
      const seen = 'seen' in given ? (given.seen ?? stepState.steps.length) : undefined;
      stepState.waits = [...stepState.waits, { name, kind, names, untilTs: ts + ms, seen, write }];
      const child = stepState.children.find(({ link }) => kind === 'call' && link?.spawn === name);
      if (child === undefined || this.of(child.id) !== child || keptTask(child.id) === undefined) continue;
      child.dismissal = undefined;
      child.firstEnd = isTerminal(child.last.state) ? { state: child.last.state, number: this.#ends++ } : undefined;
    }
    stepState.isSuspended = write.op !== 'OpenWaits';
  }

  /** A wait ends with the event of its step. */
  onStep({ task, name }: StepEvent): void {
    const stepState = this.of(task);
    const wait = stepState?.waits.find((each) => each.name === name);
    if (stepState !== undefined && wait !== undefined) endWait(stepState, wait);
  }

  /** A row returns as it ended. It learns how its children have ended since, as far as the state has them. */
  #revive(row: StepState | undefined, from: string | undefined, version: number, keptTask: KeptTask): void {
    if (row?.lastEnd === undefined) return;
    row.hasUnknownCost = false;
    for (const [unit, account] of row.lastEnd.accounts) row.accounts.set(unit, { ...account });
    for (const other of this.#all.values()) if (other.payer === row && other !== row) other.payer = undefined;
    if (row.options.race !== undefined) row.children = row.runners = [];
    for (const child of row.children) {
      const { state } = child.last;
      if ((child.firstEnd?.number ?? 0) > row.lastEnd.number)
        child.firstEnd = isTerminal(state) && keptTask(child.id) !== undefined ? { state, number: this.#ends++ } : undefined;
    }
    this.#retry(row, row.steps.find(({ name }) => name === from)?.name, version, keptTask);
    this.live.add(row);
  }

  /** From version 7, the questions that the task's end has dismissed are asked again. */
  #retry(stepState: StepState, from: string | undefined, version: number, keptTask: KeptTask): void {
    const kept = (other: StepState): ReturnType<KeptTask> => (this.of(other.id) === other ? keptTask(other.id) : undefined);
    rewind(stepState, from, version);
    stepState.reported.clear();
    if (stepState.payer !== undefined && kept(stepState.payer) === undefined) stepState.payer = undefined;
    if (version < 7) return;
    for (const child of stepState.children) {
      const question = kept(child);
      if (question?.requires.includes('person') !== true) continue;
      if (child.dismissal === 'parent_ended') child.dismissal = undefined;
      if (child.last.state !== 'cancelled' || question.state === 'cancelled') continue;
      this.#retry(child, undefined, version, keptTask);
    }
  }

  onEvent(event: TaskEvent, command: Command): StepState {
    const known = this.of(event.task);
    // The id of a removed task may be used again.
    const stepState = known === undefined || (!this.live.has(known) && event.reason !== 'retried') ? this.#add(event, command) : known;
    stepState.last = event;
    if (event.state === 'assigned') stepState.used.clear();
    if (event.state === 'assigned') stepState.assignedTs = event.ts;
    if (event.reason === 'woken') stepState.isSuspended = false;
    // Only its event tells that the dismissal has reached an abandoned task.
    if (stepState.isAbandoned && event.reason === 'parent_ended') stepState.dismissal ??= event.reason;
    // Its parent is retried, and asks it again.
    if (event.reason === 'retried' && (command.op !== 'RetryTask' || command.task !== stepState.id)) stepState.firstEnd = undefined;
    if (event.reason === 'racing') beginRace(stepState, this.#newRunners.splice(0));
    if (event.reason === 'won' || (event.reason === 'no_winner' && stepState.options.agree === undefined))
      dismiss(stepState.runners, 'race_lost');
    if (isTerminal(event.state)) this.#end(stepState, event.state);
    else this.live.add(stepState);
    return stepState;
  }

  #add(event: TaskEvent, command: Command): StepState {
    const owed = command.op === 'Tick' ? this.owed.get(event.task) : undefined;
    this.owed.delete(event.task);
    const { options = {}, requires = [] } =
      owed?.submission ??
      commandsIn(command)
        .flatMap(submissionsIn)
        .find(({ task }) => task === event.task) ??
      {};
    const parent = command.op === 'SpawnTasks' || command.op === 'OpenWaits' ? this.of(command.task) : undefined;
    const link = parent && linkOf(parent, event.task, command);
    const stepState = new StepState(event, options, link);
    if (parent !== undefined) parent.children = [...parent.children, stepState];
    stepState.cleanUp = owed;
    stepState.isQuestion = requires.includes('person');
    if (command.op === 'Tick' && owed === undefined) this.#newRunners.push(stepState);
    this.#all.set(stepState.id, stepState);
    return stepState;
  }

  #end(stepState: StepState, state: TaskState): void {
    this.live.delete(stepState);
    stepState.lastEnd = {
      number: this.#ends++,
      accounts: new Map([...stepState.accounts].map(([unit, account]) => [unit, { ...account }])),
    };
    stepState.firstEnd ??= { state, number: stepState.lastEnd.number };
    stepState.hasDismissedChildren = state !== 'dead' || stepState.dismissal !== undefined;
    if (stepState.hasDismissedChildren) dismiss(stepState.children, 'parent_ended');
    else if (stepState.isAbandoned) abandonBelow(stepState);
    stepState.dropWaits();
    stepState.dismissal = undefined;
    if (state === 'cancelled' || state === 'expired')
      for (const submission of stepState.cleanUps) this.owed.set(submission.task, { parent: stepState, submission });
    if (state === 'succeeded') stepState.failures.clear();
    if (state === 'succeeded') {
      stepState.steps = [];
      stepState.inbox = [];
      stepState.children = [];
      stepState.checkpoint = undefined;
    }
  }
}

export function stepOf(write: Exclude<Progress, CommandOf<'WaitTask'>>): SavedStep {
  const name = stepNameOf(write);
  if (write.op === 'SaveStep') return { name, kind: 'run', value: write.value, error: write.error, write };
  const ids = write.tasks.map(({ task }) => task);
  const [kind, value] = write.op === 'SpawnTasks' ? (['spawn', ids] as const) : (['cleanup', ids[0] ?? null] as const);
  return { name, kind, value: JSON.stringify(value), error: undefined, write };
}

function linkOf(parent: StepState, child: TaskId, command: Command): ParentLink | undefined {
  if (command.op === 'SpawnTasks') return { parent, spawn: command.name, isDetached: command.detached };
  if (command.op !== 'OpenWaits') return undefined;
  const given = command.waits.filter(({ kind }) => kind === 'call')[command.tasks.findIndex(({ task }) => task === child)];
  const call = parent.waits.find(({ name }) => name === given?.name);
  return call && { parent, spawn: call.name, isDetached: false, seen: call.seen };
}

function beginRace(race: StepState, runners: readonly StepState[]): void {
  race.children = race.runners = [...race.runners, ...runners];
  for (const runner of runners) {
    runner.link = { parent: race, spawn: 'race', isDetached: false };
    runner.payer = race.payer;
  }
}

/** The error of a failed call is only its child's state. */
function endWait(stepState: StepState, wait: Wait): void {
  const { name, kind, write } = wait;
  const value = stepState.outcomeOf(wait) ?? 'null';
  const signal = stepState.signalFor(wait);
  const joined = stepState.joinedBy(wait);
  const state = kind === 'call' ? joined[0]?.firstEnd?.state : undefined;
  if (kind === 'race') dismiss(joined, 'race_lost');
  if (signal !== undefined) stepState.inbox = stepState.inbox.toSpliced(stepState.inbox.indexOf(signal), 1);
  const error = state === 'succeeded' ? undefined : state;
  stepState.steps = [...stepState.steps, { name, kind: kind === 'race' ? 'join' : kind, value, error, write, wait }];
  stepState.waits = stepState.waits.filter((each) => each !== wait);
}

/** Whether the handler may have begun the later step because of the failure at this place. */
function mayAnswer({ write, wait, span }: SavedStep, failure: SavedStep, place: number): boolean {
  if (wait?.seen !== undefined) return wait.seen > place;
  if ('seen' in write && write.seen !== undefined) return write.seen > place;
  return span === undefined || span.fromTs > (failure.span?.toTs ?? 0);
}

function rewind(stepState: StepState, from: string | undefined, version: number): void {
  const { steps, children, checkpoint } = stepState;
  const failed = steps.filter(
    (step, at) =>
      step.error !== undefined &&
      !steps.slice(at + 1).some((later) => version < 7 || mayAnswer(later, step, at)) &&
      !children.some(({ link }) => (link?.seen ?? 0) > at),
  );
  const first = from ?? failed[0]?.name;
  const count = first === undefined ? steps.length : steps.findIndex(({ name }) => name === first);
  const discarded = from === undefined ? failed : steps.slice(count);
  // Only `--from` forgets the child of a call, also if that call has not ended.
  const isKept = (spawn: string | undefined): boolean => from === undefined || steps.slice(0, count).some(({ name }) => name === spawn);
  const forgotten = children.filter(({ link }) => !isKept(link?.spawn));
  dismiss([...forgotten, ...stepState.runners], 'step_forgotten');
  stepState.steps = steps.filter((step) => !discarded.includes(step));
  stepState.failures.clear();
  stepState.children = children.filter((child) => !forgotten.includes(child) && !stepState.runners.includes(child));
  stepState.runners = [];
  stepState.attemptsBefore = 0;
  if (from !== undefined) stepState.rewinds++;
  if (checkpoint !== undefined && checkpoint.stepsBefore > count) stepState.checkpoint = undefined;
}

function dismiss(children: readonly StepState[], reason: string): void {
  for (const child of attached(children)) {
    if (!isTerminal(child.last.state)) child.dismissal ??= reason;
    abandonBelow(child);
  }
}

function abandonBelow({ last, children, hasDismissedChildren }: StepState): void {
  if (last.state !== 'dead' || hasDismissedChildren) return;
  for (const child of attached(children)) {
    child.isAbandoned = true;
    abandonBelow(child);
  }
}

const attached = (children: readonly StepState[]): readonly StepState[] => children.filter(({ link }) => link?.isDetached === false);

/** A child that succeeds has reported each unit of its family's budget, or nothing at all after others have paid. */
function checkCost(child: StepState): void {
  const { payer, reported } = child;
  if (payer === undefined || payer === child || child.isQuestion) return;
  for (const [unit, { spent }] of payer.accounts)
    payer.hasUnknownCost ||= !reported.has(unit.toLowerCase()) && (reported.size > 0 || spent === 0);
}

/** A report has the totals of its attempt. */
function charge({ payer, used, reported: units }: StepState, usage: Readonly<Record<string, number>>): void {
  for (const unit of Object.keys(usage)) units.add(unit.toLowerCase());
  for (const [unit, account] of payer?.accounts ?? []) {
    const reported = Object.entries(usage).flatMap(([name, amount]) => (name.toLowerCase() === unit.toLowerCase() ? amount : []));
    const before = used.get(unit) ?? 0;
    const total = Math.max(before, ...reported.map(millionths));
    used.set(unit, total);
    account.spent += total - before;
  }
}
