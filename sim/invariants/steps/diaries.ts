import type { TaskId } from '../../../src/core/ids.ts';
import type { StepKind } from '../../../src/core/steps.ts';
import { type Command, type CommandOf, commandsIn, submissionsIn } from '../../../src/state/commands.ts';
import type { Submission } from '../../../src/state/work-fields.ts';
import type { StateEvent } from '../../../src/tasks/events.ts';
import { isHeld, isTerminal, type Task, type TaskOptions, type TaskState } from '../../../src/tasks/task.ts';

export type TaskEvent = Extract<StateEvent, { readonly kind: 'task' }>;
const writes = ['SaveStep', 'FailStep', 'SaveCheckpoint', 'SpawnTasks', 'SaveCleanUp', 'WaitTask'] as const;
export type Write = CommandOf<(typeof writes)[number]>;
/** A write that becomes a step. */
type Progress = Exclude<Write, CommandOf<'SaveCheckpoint' | 'FailStep'>>;

export const isWrite = (command: Command): command is Write => writes.some((op) => op === command.op);

export const makesStep = (command: Command): command is Progress =>
  isWrite(command) && command.op !== 'SaveCheckpoint' && command.op !== 'FailStep';

export const stepNameOf = (write: Progress): string =>
  write.op === 'SaveCleanUp' && write.tasks.length === 0 ? `${write.name}:withdrawn` : write.name;

export interface NotedStep {
  readonly name: string;
  readonly kind: StepKind;
  /** JSON text. That of a join has only ids and states. */
  readonly value: string;
  readonly error: string | undefined;
  /** The command that began it. */
  readonly write: Write;
  /** When a failed step ran. */
  readonly span?: { readonly fromTs: number; readonly toTs: number };
}

/** A task as the child of another. */
interface Tie {
  readonly parent: Diary;
  readonly spawn: string;
  readonly isDetached: boolean;
}

/** A clean-up task, and the task whose end calls for it. */
interface Owed {
  readonly parent: Diary;
  readonly submission: Submission;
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
  /** Its newest end, with its budget as the history has it. */
  lastEnd: { readonly number: number; readonly accounts: Diary['accounts'] } | undefined;
  /** Why it has to be cancelled. */
  dismissal: string | undefined;
  /** Its parent was dead and no longer needed. It is cancelled, unless that parent had left the state by then. */
  isAbandoned = false;
  /** A holder has used steps, even if a retry has forgotten them. */
  hasWritten = false;
  rewinds = 0;
  /** The key that its holders would give one step, by the number of rewinds. */
  readonly keys = new Map<number, string>();
  /** The failed attempts of each step that is not saved. */
  readonly failures = new Map<string, number>();
  /** Set if it is a clean-up task. */
  cleanUp: Owed | undefined;
  assignedTs = 0;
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

  /** The clean-up tasks that it has saved, and not withdrawn. */
  get cleanUps(): readonly Submission[] {
    const stands = (name: string): boolean => !this.steps.some((step) => step.kind === 'cleanup' && step.name === `${name}:withdrawn`);
    return this.steps.flatMap(({ name, write }) => (write.op === 'SaveCleanUp' && stands(name) ? write.tasks : []));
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

/** Undefined if the state has removed the task. */
type KeptTask = (id: TaskId) => Pick<Task, 'requires' | 'state'> | undefined;

/**
 * The simulator's own account of steps, waits, children and budgets, by the rules of docs/guide/steps.md. It is kept
 * from commands and events, and uses no code of logbooks. From the state it takes only which tasks were removed,
 * and which questions are open.
 */
export class Diaries {
  /** Unfinished tasks. */
  readonly live = new Set<Diary>();
  /** The clean-up tasks that the cluster has yet to submit, by id. */
  readonly owed = new Map<string, Owed>();
  readonly #all = new Map<string, Diary>();
  /** The runners of the race whose event comes next. */
  readonly #newRunners: Diary[] = [];
  #ends = 0;

  of(id: string): Diary | undefined {
    return this.#all.get(id);
  }

  /** True if this accepted command, which is not noted yet, brings its task a step further. */
  isProgress(command: Command): command is Progress {
    if (!makesStep(command)) return false;
    const diary = this.of(command.task);
    return diary?.isHeldUnder(command.fence) === true && !diary.steps.some(({ name }) => name === stepNameOf(command));
  }

  /** Notes an accepted command, before its events. */
  onCommand(command: Command, { ts, version }: { readonly ts: number; readonly version: number }, keptTask: KeptTask): void {
    if (command.op === 'ReviveRows' && command.progress !== undefined)
      for (const { task } of command.rows) this.#revive(this.of(task), command.from, version, keptTask);
    const diary = 'task' in command && command.task !== undefined ? this.of(command.task) : undefined;
    if (diary === undefined) return;
    if ('usage' in command && diary.isHeldUnder(command.fence)) charge(diary, command.usage ?? {});
    diary.hasWritten ||= isWrite(command);
    if (command.op === 'SignalTask') diary.inbox = [...diary.inbox, command];
    else if (command.op === 'PutTaskBudget') diary.setLimits(command.budget);
    else if (command.op === 'SaveCheckpoint') {
      const isLate = diary.checkpoint?.fence === command.fence && diary.checkpoint.seq > command.seq;
      if (!isLate) diary.checkpoint = { ...command, stepsBefore: diary.steps.length };
    } else if (command.op === 'FailStep') {
      const { name, attempt } = command;
      if (!diary.steps.some((step) => step.name === name)) diary.failures.set(name, Math.max(attempt, diary.failures.get(name) ?? 0));
    } else if (command.op === 'RewindTask') {
      rewind(diary, command.from, version);
      [diary.wait, diary.attemptsBefore] = [undefined, diary.last.attempt];
    } else if (command.op === 'RetryTask') {
      this.#retry(diary, command.from, version, keptTask);
    } else if (this.isProgress(command)) {
      diary.attemptsBefore = diary.last.attempt - 1;
      if (command.op === 'WaitTask') diary.wait = { ...command, untilTs: ts + (command.ms ?? Infinity) };
      else if (command.op === 'SaveStep') {
        const span = { fromTs: Math.max(ts - command.ms, diary.assignedTs), toTs: ts };
        diary.steps = [...diary.steps, { ...stepOf(command), ...(command.error !== undefined && { span }) }];
        diary.failures.delete(command.name);
      } else diary.steps = [...diary.steps, stepOf(command)];
    }
  }

  /** A row returns as it ended. It learns how its children have ended since, as far as the state has them. */
  #revive(row: Diary | undefined, from: string | undefined, version: number, keptTask: KeptTask): void {
    if (row?.lastEnd === undefined) return;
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
  #retry(diary: Diary, from: string | undefined, version: number, keptTask: KeptTask): void {
    const kept = (other: Diary): ReturnType<KeptTask> => (this.of(other.id) === other ? keptTask(other.id) : undefined);
    rewind(diary, from, version);
    if (diary.payer !== undefined && kept(diary.payer) === undefined) diary.payer = undefined;
    if (version < 7) return;
    for (const child of diary.children) {
      const question = kept(child);
      if (question?.requires.includes('person') !== true) continue;
      if (child.dismissal === 'parent_ended') child.dismissal = undefined;
      if (child.last.state !== 'cancelled' || question.state === 'cancelled') continue;
      this.#retry(child, undefined, version, keptTask);
    }
  }

  onEvent(event: TaskEvent, command: Command): Diary {
    const known = this.of(event.task);
    // The id of a removed task may be used again.
    const diary = known === undefined || (!this.live.has(known) && event.reason !== 'retried') ? this.#add(event, command) : known;
    diary.last = event;
    if (event.state === 'assigned') diary.used.clear();
    if (event.state === 'assigned') diary.assignedTs = event.ts;
    if (event.reason === 'woken') wake(diary);
    // Its parent is retried, and asks it again.
    if (event.reason === 'retried' && (command.op !== 'RetryTask' || command.task !== diary.id)) diary.firstEnd = undefined;
    if (event.reason === 'racing') beginRace(diary, this.#newRunners.splice(0));
    if (event.reason === 'won' || (event.reason === 'no_winner' && diary.options.agree === undefined)) dismiss(diary.runners, 'race_lost');
    if (isTerminal(event.state)) this.#end(diary, event.state);
    else this.live.add(diary);
    return diary;
  }

  #add(event: TaskEvent, command: Command): Diary {
    const owed = command.op === 'Tick' ? this.owed.get(event.task) : undefined;
    this.owed.delete(event.task);
    const { options = {} } =
      owed?.submission ??
      commandsIn(command)
        .flatMap(submissionsIn)
        .find(({ task }) => task === event.task) ??
      {};
    const parent = command.op === 'SpawnTasks' ? this.of(command.task) : undefined;
    const tie = command.op === 'SpawnTasks' ? parent && { parent, spawn: command.name, isDetached: command.detached } : undefined;
    const diary = new Diary(event, options, tie);
    if (parent !== undefined) parent.children = [...parent.children, diary];
    diary.cleanUp = owed;
    if (command.op === 'Tick' && owed === undefined) this.#newRunners.push(diary);
    this.#all.set(diary.id, diary);
    return diary;
  }

  #end(diary: Diary, state: TaskState): void {
    this.live.delete(diary);
    diary.lastEnd = { number: this.#ends++, accounts: new Map([...diary.accounts].map(([unit, account]) => [unit, { ...account }])) };
    diary.firstEnd ??= { state, number: diary.lastEnd.number };
    if (state !== 'dead' || diary.dismissal !== undefined) dismiss(diary.children, 'parent_ended');
    else if (diary.isAbandoned) abandonBelow(diary);
    diary.wait = diary.dismissal = undefined;
    if (state === 'cancelled' || state === 'expired')
      for (const submission of diary.cleanUps) this.owed.set(submission.task, { parent: diary, submission });
    if (state === 'succeeded') diary.failures.clear();
    if (state === 'succeeded') [diary.steps, diary.inbox, diary.children, diary.checkpoint] = [[], [], [], undefined];
  }
}

export function stepOf(write: Exclude<Progress, CommandOf<'WaitTask'>>): NotedStep {
  const name = stepNameOf(write);
  if (write.op === 'SaveStep') return { name, kind: 'run', value: write.value, error: write.error, write };
  const ids = write.tasks.map(({ task }) => task);
  const [kind, value] = write.op === 'SpawnTasks' ? (['spawn', ids] as const) : (['cleanup', ids[0] ?? null] as const);
  return { name, kind, value: JSON.stringify(value), error: undefined, write };
}

function beginRace(race: Diary, runners: readonly Diary[]): void {
  race.children = race.runners = [...race.runners, ...runners];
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

/** Whether the handler may have begun the later step because of the failure at this place. */
function mayAnswer({ write, span }: NotedStep, failure: NotedStep, place: number): boolean {
  if ('seen' in write && write.seen !== undefined) return write.seen > place;
  return span === undefined || span.fromTs > (failure.span?.toTs ?? 0);
}

function rewind(diary: Diary, from: string | undefined, version: number): void {
  const { steps, children, checkpoint } = diary;
  const failed = steps.filter(
    (step, at) => step.error !== undefined && !steps.slice(at + 1).some((later) => version < 7 || mayAnswer(later, step, at)),
  );
  const first = from ?? failed[0]?.name;
  const count = first === undefined ? steps.length : steps.findIndex(({ name }) => name === first);
  const discarded = from === undefined ? failed : steps.slice(count);
  const forgotten = children.filter(({ tie }) => discarded.some(({ name }) => name === tie?.spawn));
  dismiss([...forgotten, ...diary.runners], 'step_forgotten');
  diary.steps = steps.filter((step) => !discarded.includes(step));
  diary.failures.clear();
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
