import type { TaskId } from '../../../src/core/ids.ts';
import type { StepKind } from '../../../src/core/steps.ts';
import { type Command, type CommandOf, commandsIn, submissionsIn } from '../../../src/state/commands.ts';
import type { StateEvent } from '../../../src/tasks/events.ts';
import { isHeld, isTerminal, type TaskOptions, type TaskState } from '../../../src/tasks/task.ts';

export type TaskEvent = Extract<StateEvent, { readonly kind: 'task' }>;
export type Write = CommandOf<'SaveStep' | 'SaveCheckpoint' | 'SpawnTasks' | 'WaitTask'>;

export const isWrite = (command: Command): command is Write =>
  command.op === 'SaveStep' || command.op === 'SaveCheckpoint' || command.op === 'SpawnTasks' || command.op === 'WaitTask';

export interface NotedStep {
  readonly name: string;
  readonly kind: StepKind;
  /** JSON text. That of a join has only ids and states. */
  readonly value: string;
  readonly error: string | undefined;
  /** The command that began it. */
  readonly write: Write;
}

/** A task as the child of another. */
interface Tie {
  readonly parent: Diary;
  readonly spawn: string;
  readonly isDetached: boolean;
}

/** All that one task must remember. Its lists are replaced, and never change. */
export class Diary {
  readonly id: TaskId;
  readonly options: TaskOptions;
  tie: Tie | undefined;
  /** Its newest event. */
  last: TaskEvent;
  steps: readonly NotedStep[] = [];
  inbox: readonly CommandOf<'SignalTask'>[] = [];
  wait: (CommandOf<'WaitTask'> & { readonly untilTs: number }) | undefined;
  checkpoint: (CommandOf<'SaveCheckpoint'> & { readonly stepsBefore: number }) | undefined;
  children: readonly Diary[] = [];
  /** Those of its children that the cluster has made for its race. They stay after its success. */
  runners: readonly Diary[] = [];
  firstEnd: { readonly state: TaskState; readonly number: number } | undefined;
  /** Why it has to be cancelled. */
  dismissal: string | undefined;
  /** Its parent was dead and no longer needed. It is cancelled, unless that parent had left the state by then. */
  isAbandoned = false;
  /** A holder has used steps, even if a retry has forgotten them. */
  hasWritten = false;
  rewinds = 0;
  attemptsBefore = 0;
  payer: Diary | undefined;
  /** Its own budget by unit, in millionths. */
  readonly accounts = new Map<string, { limit: number; spent: number }>();
  /** The usage of its newest attempt, likewise. */
  readonly used = new Map<string, number>();

  constructor(first: TaskEvent, options: TaskOptions, tie: Tie | undefined) {
    this.id = first.task;
    this.last = first;
    this.options = options;
    this.tie = tie;
    this.payer = options.budget === undefined ? tie?.parent.payer : this;
    this.setLimits(options.budget ?? {});
  }

  get isOverBudget(): boolean {
    return this.payer !== undefined && [...this.payer.accounts.values()].some(({ limit, spent }) => spent >= limit);
  }

  /** The children that its wait is for. */
  get joined(): readonly Diary[] {
    return this.children.filter(({ tie }) => this.wait?.names.includes(tie?.spawn ?? ''));
  }

  /** The signal that ends its wait. */
  get signal(): CommandOf<'SignalTask'> | undefined {
    return this.inbox.find(({ name }) => this.wait?.kind === 'signal' && this.wait.names.includes(name));
  }

  /** The outcome that its wait has at any time. */
  get outcome(): string | undefined {
    const { wait, signal, joined } = this;
    if (signal !== undefined) return `{"name":"${signal.name}","value":${signal.value}}`;
    if (wait?.kind !== 'join' && wait?.kind !== 'race') return undefined;
    const ends = joined.flatMap(({ id, firstEnd }) => (firstEnd === undefined ? [] : { id, ...firstEnd }));
    const [winner] = ends.filter(({ state }) => wait.kind === 'race' && state === 'succeeded').toSorted((a, b) => a.number - b.number);
    if (winner !== undefined) return endsText([winner]);
    return ends.length === joined.length ? endsText(ends) : undefined;
  }

  isHeldUnder(fence: number): boolean {
    return isHeld(this.last.state) && this.last.fence === fence;
  }

  setLimits(budget: Readonly<Record<string, number>>): void {
    for (const [unit, limit] of Object.entries(budget))
      this.accounts.set(unit, { limit: millionths(limit), spent: this.accounts.get(unit)?.spent ?? 0 });
  }
}

export const endsText = (ends: unknown): string => JSON.stringify(ends, ['id', 'state']);

export const millionths = (amount: number): number => Math.round(amount * 1e6);

/**
 * The simulator's own account of steps, waits, children and budgets, by the rules of docs/guide/steps.md. It is kept
 * from commands and events, and uses no code of logbooks. From the state it takes only which tasks were removed.
 */
export class Diaries {
  /** Unfinished tasks. */
  readonly live = new Set<Diary>();
  readonly #all = new Map<string, Diary>();
  /** The runners of the race whose event comes next. */
  readonly #newRunners: Diary[] = [];
  #ends = 0;

  of(id: string): Diary | undefined {
    return this.#all.get(id);
  }

  /** True if this accepted command, which is not noted yet, brings its task a step further. */
  isProgress(command: Command): command is Exclude<Write, CommandOf<'SaveCheckpoint'>> {
    if (!isWrite(command) || command.op === 'SaveCheckpoint') return false;
    const diary = this.of(command.task);
    return diary?.isHeldUnder(command.fence) === true && !diary.steps.some(({ name }) => name === command.name);
  }

  /** Notes an accepted command, before its events. */
  onCommand(command: Command, ts: number, isKept: (task: TaskId) => boolean): void {
    const diary = 'task' in command && command.task !== undefined ? this.of(command.task) : undefined;
    if (diary === undefined) return;
    if ('usage' in command && diary.isHeldUnder(command.fence)) charge(diary, command.usage ?? {});
    diary.hasWritten ||= isWrite(command);
    if (command.op === 'SignalTask') diary.inbox = [...diary.inbox, command];
    else if (command.op === 'PutTaskBudget') diary.setLimits(command.budget);
    else if (command.op === 'SaveCheckpoint') {
      const isLate = diary.checkpoint?.fence === command.fence && diary.checkpoint.seq > command.seq;
      if (!isLate) diary.checkpoint = { ...command, stepsBefore: diary.steps.length };
    } else if (command.op === 'RetryTask') {
      rewind(diary, command.from);
      if (diary.payer !== undefined && !(isKept(diary.payer.id) && this.of(diary.payer.id) === diary.payer)) diary.payer = undefined;
    } else if (this.isProgress(command)) {
      diary.attemptsBefore = diary.last.attempt - 1;
      if (command.op === 'WaitTask') diary.wait = { ...command, untilTs: ts + (command.ms ?? Infinity) };
      else diary.steps = [...diary.steps, stepOf(command)];
    }
  }

  onEvent(event: TaskEvent, command: Command): Diary {
    const known = this.of(event.task);
    // The id of a removed task may be used again.
    const diary = known === undefined || (isTerminal(known.last.state) && event.reason !== 'retried') ? this.#add(event, command) : known;
    diary.last = event;
    if (event.state === 'assigned') diary.used.clear();
    if (event.reason === 'woken') wake(diary);
    if (event.reason === 'racing') beginRace(diary, this.#newRunners.splice(0));
    if (event.reason === 'won') dismiss(diary.runners, 'race_lost');
    if (isTerminal(event.state)) this.#end(diary, event.state);
    else this.live.add(diary);
    return diary;
  }

  #add(event: TaskEvent, command: Command): Diary {
    const { options = {} } =
      commandsIn(command)
        .flatMap(submissionsIn)
        .find(({ task }) => task === event.task) ?? {};
    const parent = command.op === 'SpawnTasks' ? this.of(command.task) : undefined;
    const tie = command.op === 'SpawnTasks' ? parent && { parent, spawn: command.name, isDetached: command.detached } : undefined;
    const diary = new Diary(event, options, tie);
    if (parent !== undefined) parent.children = [...parent.children, diary];
    if (command.op === 'Tick') this.#newRunners.push(diary);
    this.#all.set(diary.id, diary);
    return diary;
  }

  #end(diary: Diary, state: TaskState): void {
    this.live.delete(diary);
    diary.firstEnd ??= { state, number: this.#ends++ };
    if (state !== 'dead' || diary.dismissal !== undefined) dismiss(diary.children, 'parent_ended');
    else if (diary.isAbandoned) abandonBelow(diary);
    diary.wait = diary.dismissal = undefined;
    if (state === 'succeeded') [diary.steps, diary.inbox, diary.children, diary.checkpoint] = [[], [], [], undefined];
  }
}

export const stepOf = (write: CommandOf<'SaveStep' | 'SpawnTasks'>): NotedStep =>
  write.op === 'SaveStep'
    ? { name: write.name, kind: 'run', value: write.value, error: write.error, write }
    : { name: write.name, kind: 'spawn', value: JSON.stringify(write.tasks.map(({ task }) => task)), error: undefined, write };

function beginRace(race: Diary, runners: readonly Diary[]): void {
  race.children = race.runners = runners;
  for (const runner of runners) [runner.tie, runner.payer] = [{ parent: race, spawn: 'race', isDetached: false }, race.payer];
}

function wake(diary: Diary): void {
  const { wait: write, outcome: value = 'null', signal, joined } = diary;
  if (write === undefined) return;
  if (write.kind === 'race') dismiss(joined, 'race_lost');
  if (signal !== undefined) diary.inbox = diary.inbox.toSpliced(diary.inbox.indexOf(signal), 1);
  diary.steps = [...diary.steps, { name: write.name, kind: write.kind === 'race' ? 'join' : write.kind, value, error: undefined, write }];
  diary.wait = undefined;
}

function rewind(diary: Diary, from: string | undefined): void {
  const { steps, children, checkpoint } = diary;
  const first = from ?? (steps.at(-1)?.error === undefined ? undefined : steps.at(-1)?.name);
  const count = first === undefined ? steps.length : steps.findIndex(({ name }) => name === first);
  const forgotten = children.filter(({ tie }) => steps.slice(count).some(({ name }) => name === tie?.spawn));
  dismiss(forgotten, 'step_forgotten');
  diary.steps = steps.slice(0, count);
  diary.children = children.filter((child) => !forgotten.includes(child) && !diary.runners.includes(child));
  diary.runners = [];
  diary.attemptsBefore = 0;
  if (from !== undefined) diary.rewinds++;
  if (checkpoint !== undefined && checkpoint.stepsBefore > count) diary.checkpoint = undefined;
}

function dismiss(children: readonly Diary[], reason: string): void {
  for (const child of attached(children)) {
    if (!isTerminal(child.last.state)) child.dismissal ??= reason;
    abandonBelow(child);
  }
}

function abandonBelow({ last, children }: Diary): void {
  if (last.state !== 'dead') return;
  for (const child of attached(children)) {
    child.isAbandoned = true;
    abandonBelow(child);
  }
}

const attached = (children: readonly Diary[]): readonly Diary[] => children.filter(({ tie }) => tie?.isDetached === false);

/** A report has the totals of its attempt. */
function charge({ payer, used }: Diary, usage: Readonly<Record<string, number>>): void {
  for (const [unit, account] of payer?.accounts ?? []) {
    const reported = Object.entries(usage).flatMap(([name, amount]) => (name.toLowerCase() === unit.toLowerCase() ? amount : []));
    const before = used.get(unit) ?? 0;
    const total = Math.max(before, ...reported.map(millionths));
    used.set(unit, total);
    account.spent += total - before;
  }
}
