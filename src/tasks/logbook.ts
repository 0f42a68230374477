import type { AgentId, TaskId } from '../core/ids.ts';
import { type StepKind, stepKindOf, type WaitKind, withdrawalOf } from '../core/steps.ts';

export interface SavedStep {
  readonly name: string;
  readonly kind: StepKind;
  /** JSON text. A failed step has the name and the fields of its error here, or null. */
  readonly value: string;
  /** Set if the step has failed, and would fail again. */
  readonly error: string | undefined;
  /** The assignment under which it began. */
  readonly fence: number;
  readonly startedTs: number;
  readonly endedTs: number;
  /** The number of leading steps whose outcomes the handler had when this step began. It is sent after a failure. */
  readonly seen?: number | undefined;
  /** A short text of the worker, which it needs to replay the step. */
  readonly note?: string | undefined;
}

/** The failed attempts of a step that has further ones, and so is not saved yet. */
export interface StepRetry {
  readonly name: string;
  readonly attempts: number;
  /** The error of the newest attempt. */
  readonly error: string;
}

/** A task that the cluster submits if the task of the logbook is cancelled or expires. */
export interface CleanUp {
  /** The name of the step that saved it. */
  readonly step: string;
  /** The submission in the layout of the log, as JSON text. */
  readonly submission: string;
  readonly isSubmitted: boolean;
}

export interface UnreadSignal {
  readonly name: string;
  /** JSON text. */
  readonly value: string;
  readonly ts: number;
}

export interface OpenWait extends Pick<SavedStep, 'name' | 'fence' | 'startedTs' | 'seen'> {
  readonly kind: WaitKind;
  /** Those of its signals or spawns, the id of the child that it has called, or the id of its vote. */
  readonly names: readonly string[];
  readonly untilTs: number | undefined;
}

/** The outcome with which a wait becomes a step. */
export interface WaitEnd {
  /** JSON text. */
  readonly value: string;
  readonly error?: string | undefined;
  /** The signal that the wait takes out of the inbox. */
  readonly signal?: UnreadSignal | undefined;
}

export interface SpawnedChild {
  readonly id: TaskId;
  /** The name of the spawn or call that made it. */
  readonly spawn: string;
  /** Set for a call: its `seen`, which a retry needs even if the call has not ended. */
  readonly seen?: number | undefined;
}

/** The first end of a child. The parent has a copy, because the child may be removed or retried. */
export interface ChildEnd {
  readonly id: TaskId;
  readonly state: string;
  /** JSON text; absent if there was no room for it. */
  readonly result: string | undefined;
  readonly error: string | undefined;
  /** The child's last agent. Only a race with `agree` keeps it. */
  readonly agent?: AgentId | undefined;
}

export interface SavedCheckpoint {
  /** JSON text. */
  readonly value: string;
  readonly fence: number;
  readonly seq: number;
  /** The number of steps before it. */
  readonly steps: number;
  /** The task prefers its last agent, on whose machine it has more than this. */
  readonly stay: boolean;
}

/**
 * The durable state from which a task resumes: saved steps, unread signals, children, open waits and the checkpoint.
 * It is immutable; `amended` returns an updated copy. Lists are in the order of the log.
 */
export interface Logbook {
  readonly steps: readonly SavedStep[];
  readonly inbox: readonly UnreadSignal[];
  readonly children: readonly SpawnedChild[];
  readonly ends: readonly ChildEnd[];
  readonly retries: readonly StepRetry[];
  readonly cleanUps: readonly CleanUp[];
  readonly waits: readonly OpenWait[];
  /** True while the task is blocked until one of its waits ends. */
  readonly isSuspended: boolean;
  /** The steps that its handler had read at its last `SuspendTask`. A replay writes no output up to there. */
  readonly pausedAfter: number | undefined;
  readonly checkpoint: SavedCheckpoint | undefined;
  /** How often `retry --from` has forgotten steps. */
  readonly rewinds: number;
  /** The length of all its text. Derived. */
  readonly length: number;
  /** The earliest `untilTs` of its waits. Derived. */
  readonly dueTs: number;
}

export const emptyLogbook: Logbook = {
  steps: [],
  inbox: [],
  children: [],
  ends: [],
  retries: [],
  cleanUps: [],
  waits: [],
  isSuspended: false,
  pausedAfter: undefined,
  checkpoint: undefined,
  rewinds: 0,
  length: 0,
  dueTs: Infinity,
};

export function amended(before: Logbook, changes: Partial<Omit<Logbook, 'length' | 'dueTs'>>): Logbook {
  const { steps, inbox, children, ends, retries, cleanUps, waits, isSuspended, pausedAfter, checkpoint, rewinds } = {
    ...before,
    ...changes,
  };
  let length = checkpoint?.value.length ?? 0;
  for (const wait of waits) length += waitLength(wait);
  for (const step of steps) length += stepLength(step);
  for (const signal of inbox) length += signalLength(signal);
  for (const { id, spawn } of children) length += id.length + spawn.length;
  for (const end of ends) length += endLength(end);
  for (const { name, error } of retries) length += name.length + error.length;
  for (const { step, submission } of cleanUps) length += step.length + submission.length;
  return {
    steps,
    inbox,
    children,
    ends,
    retries,
    cleanUps,
    waits,
    isSuspended,
    pausedAfter,
    checkpoint,
    rewinds,
    length,
    dueTs: dueTsOf(waits),
  };
}

/** Like `amended`, but it measures only the new entry. A thousand children may end one after the other. */
export const withChildEnd = (before: Logbook, end: ChildEnd): Logbook => ({
  ...before,
  ends: before.ends.concat(end),
  length: before.length + endLength(end),
});

/** The logbook in which an open wait has become the newest step. It measures only what changes. */
export function withWaitEnded(before: Logbook, wait: OpenWait, { value, error, signal }: WaitEnd, endedTs: number): Logbook {
  const { name, kind, fence, startedTs, seen, untilTs } = wait;
  const step: SavedStep = { name, kind: stepKindOf(kind), value, error, fence, startedTs, endedTs, seen };
  const waits = before.waits.toSpliced(before.waits.indexOf(wait), 1);
  return {
    ...before,
    steps: before.steps.concat(step),
    inbox: signal === undefined ? before.inbox : before.inbox.filter((each) => each !== signal),
    waits,
    isSuspended: false,
    length: before.length + stepLength(step) - waitLength(wait) - (signal === undefined ? 0 : signalLength(signal)),
    dueTs: untilTs === before.dueTs ? dueTsOf(waits) : before.dueTs,
  };
}

export const withoutWaits = (logbook: Logbook): Logbook => amended(logbook, { waits: [], isSuspended: false, pausedAfter: undefined });

const dueTsOf = (waits: readonly OpenWait[]): number => waits.reduce((least, { untilTs = Infinity }) => Math.min(least, untilTs), Infinity);
const waitLength = ({ name, names }: OpenWait): number => names.reduce((sum, { length }) => sum + length, name.length);
const signalLength = ({ name, value }: UnreadSignal): number => name.length + value.length;
const endLength = ({ id, result = '', error = '' }: ChildEnd): number => id.length + result.length + error.length;

export const stepLength = ({ name, value, error = '', note = '' }: Pick<SavedStep, 'name' | 'value' | 'error' | 'note'>): number =>
  name.length + value.length + error.length + note.length;

export const stepNamed = ({ steps }: Logbook, name: string): SavedStep | undefined => steps.find((step) => step.name === name);

export const waitNamed = ({ waits }: Logbook, name: string): OpenWait | undefined => waits.find((wait) => wait.name === name);

/** The logbook with only its first `count` steps, and what those have made. Signals that later ones took are gone. */
export function rewound(logbook: Logbook, count: number): Logbook {
  const steps = logbook.steps.slice(0, count);
  const names = new Set(steps.map(({ name }) => name));
  const children = logbook.children.filter(({ spawn }) => names.has(spawn));
  const ids = new Set(children.map(({ id }) => id));
  const checkpoint = (logbook.checkpoint?.steps ?? 0) <= count ? logbook.checkpoint : undefined;
  const cleanUps = logbook.cleanUps.filter(({ step }) => names.has(step));
  return amended(logbook, {
    steps,
    children,
    cleanUps,
    ends: logbook.ends.filter(({ id }) => ids.has(id)),
    checkpoint,
    pausedAfter: undefined,
  });
}

type Ordered = Pick<SavedStep, 'seen' | 'startedTs' | 'endedTs'> & { readonly error?: string | undefined };

/**
 * The failed steps that a retry runs again: those after which no step or call has begun. One that began after a failure
 * may be the handler's answer to it, such as a refund, so that failure has to stay.
 */
export function unansweredFailures<Step extends Ordered>(steps: readonly Step[], children: readonly SpawnedChild[] = []): readonly Step[] {
  // Without `seen`, only failures that overlap in time count as parallel.
  const seenBy = ({ seen, error, startedTs }: Step, at: number): number =>
    seen ?? (error === undefined ? at : steps.findIndex(({ endedTs }) => endedTs >= startedTs));
  return steps.slice(Math.max(0, ...steps.map(seenBy), ...children.map(({ seen = 0 }) => seen))).filter(({ error }) => error !== undefined);
}

/** The clean-up tasks that the handler has not withdrawn. */
export function standingCleanUps({ steps, cleanUps }: Logbook): readonly CleanUp[] {
  if (cleanUps.length === 0) return cleanUps;
  const names = new Set(steps.filter(({ kind }) => kind === 'cleanup').map(({ name }) => name));
  return cleanUps.filter(({ step }) => !names.has(withdrawalOf(step)));
}
