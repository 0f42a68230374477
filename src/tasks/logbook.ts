import type { AgentId, TaskId } from '../core/ids.ts';
import { type StepKind, stepLimits, withdrawalOf } from '../core/steps.ts';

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

/** `names` are those of signals, or of spawns. A `race` is a join that ends with the first success. */
export interface OpenWait extends Pick<SavedStep, 'name' | 'fence' | 'startedTs'> {
  readonly kind: 'sleep' | 'signal' | 'join' | 'race';
  readonly names: readonly string[];
  readonly untilTs: number | undefined;
}

export interface SpawnedChild {
  readonly id: TaskId;
  /** The name of the step that made it. */
  readonly spawn: string;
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
 * The durable state from which a task resumes: saved steps, unread signals, children, the open wait and the checkpoint.
 * It is immutable; `amended` returns an updated copy. Lists are in the order of the log.
 */
export interface Logbook {
  readonly steps: readonly SavedStep[];
  readonly inbox: readonly UnreadSignal[];
  readonly children: readonly SpawnedChild[];
  readonly ends: readonly ChildEnd[];
  readonly retries: readonly StepRetry[];
  readonly cleanUps: readonly CleanUp[];
  /** Set exactly while the task is blocked by it. */
  readonly wait: OpenWait | undefined;
  readonly checkpoint: SavedCheckpoint | undefined;
  /** How often `retry --from` has forgotten steps. */
  readonly rewinds: number;
  /** The length of all its text. Derived. */
  readonly length: number;
}

export const emptyLogbook: Logbook = {
  steps: [],
  inbox: [],
  children: [],
  ends: [],
  retries: [],
  cleanUps: [],
  wait: undefined,
  checkpoint: undefined,
  rewinds: 0,
  length: 0,
};

export function amended(before: Logbook, changes: Partial<Omit<Logbook, 'length'>>): Logbook {
  const { steps, inbox, children, ends, retries, cleanUps, wait, checkpoint, rewinds } = { ...before, ...changes };
  let length = (checkpoint?.value.length ?? 0) + (wait === undefined ? 0 : wait.name.length + wait.names.join('').length);
  for (const step of steps) length += stepLength(step);
  for (const { name, value } of inbox) length += name.length + value.length;
  for (const { id, spawn } of children) length += id.length + spawn.length;
  for (const { id, result = '', error = '' } of ends) length += id.length + result.length + error.length;
  for (const { name, error } of retries) length += name.length + error.length;
  for (const { step, submission } of cleanUps) length += step.length + submission.length;
  return { steps, inbox, children, ends, retries, cleanUps, wait, checkpoint, rewinds, length };
}

export const stepLength = ({ name, value, error = '', note = '' }: Pick<SavedStep, 'name' | 'value' | 'error' | 'note'>): number =>
  name.length + value.length + error.length + note.length;

export const stepNamed = ({ steps }: Logbook, name: string): SavedStep | undefined => steps.find((step) => step.name === name);

/** The logbook with only its first `count` steps, and what those have made. Signals that later ones took are gone. */
export function rewound(logbook: Logbook, count: number): Logbook {
  const steps = logbook.steps.slice(0, count);
  const names = new Set(steps.map(({ name }) => name));
  const children = logbook.children.filter(({ spawn }) => names.has(spawn));
  const ids = new Set(children.map(({ id }) => id));
  const checkpoint = (logbook.checkpoint?.steps ?? 0) <= count ? logbook.checkpoint : undefined;
  const cleanUps = logbook.cleanUps.filter(({ step }) => names.has(step));
  return amended(logbook, { steps, children, cleanUps, ends: logbook.ends.filter(({ id }) => ids.has(id)), checkpoint });
}

type Ordered = Pick<SavedStep, 'seen' | 'startedTs' | 'endedTs'> & { readonly error?: string | undefined };

/**
 * The failed steps that a retry runs again: those after which no step has begun. A step that began after a failure may
 * be the handler's answer to it, such as a refund, so that failure has to stay.
 */
export function unansweredFailures<Step extends Ordered>(steps: readonly Step[]): readonly Step[] {
  // Without `seen`, only failures that overlap in time count as parallel.
  const seenBy = ({ seen, error, startedTs }: Step, at: number): number =>
    seen ?? (error === undefined ? at : steps.findIndex(({ endedTs }) => endedTs >= startedTs));
  return steps.slice(Math.max(0, ...steps.map(seenBy))).filter(({ error }) => error !== undefined);
}

/** The clean-up tasks that the handler has not withdrawn. */
export function standingCleanUps({ steps, cleanUps }: Logbook): readonly CleanUp[] {
  if (cleanUps.length === 0) return cleanUps;
  const names = new Set(steps.filter(({ kind }) => kind === 'cleanup').map(({ name }) => name));
  return cleanUps.filter(({ step }) => !names.has(withdrawalOf(step)));
}

/** The children that a wait is for. */
export const joinedChildren = ({ children }: Logbook, { kind, names }: OpenWait): readonly SpawnedChild[] =>
  kind === 'join' || kind === 'race' ? children.filter(({ spawn }) => names.includes(spawn)) : [];

/** The logbook with the outcome of its wait as a step; undefined while the wait goes on. After its time it is null. */
export function afterWait(logbook: Logbook, ts: number): Logbook | undefined {
  const { wait, steps, inbox } = logbook;
  if (wait === undefined) return undefined;
  const { name, kind, names, fence, startedTs, untilTs = Infinity } = wait;
  const signal = kind === 'signal' ? inbox.find((each) => names.includes(each.name)) : undefined;
  const met = signal === undefined ? joinText(logbook, wait) : `{"name":${JSON.stringify(signal.name)},"value":${signal.value}}`;
  if (met === undefined && ts < untilTs) return undefined;
  const step: SavedStep = {
    name,
    kind: kind === 'race' ? 'join' : kind,
    value: met ?? 'null',
    error: undefined,
    fence,
    startedTs,
    endedTs: ts,
  };
  return amended(logbook, { wait: undefined, steps: [...steps, step], inbox: inbox.filter((each) => each !== signal) });
}

/** The winner of a race, or else all ends in the order of the children; undefined until it is decided. */
function joinText(logbook: Logbook, wait: OpenWait): string | undefined {
  if (wait.kind !== 'join' && wait.kind !== 'race') return undefined;
  const places = new Map(joinedChildren(logbook, wait).map(({ id }, place) => [id, place]));
  const ends = logbook.ends.filter(({ id }) => places.has(id));
  const winner = wait.kind === 'race' ? ends.find(({ state }) => state === 'succeeded') : undefined;
  if (winner !== undefined) return endsText([winner]);
  return ends.length < places.size ? undefined : endsText(ends.toSorted((a, b) => (places.get(a.id) ?? 0) - (places.get(b.id) ?? 0)));
}

/** Results and errors beyond the limit of a value are `omitted`. Readers fill them in (`whole-joins.ts`). */
function endsText(ends: readonly ChildEnd[]): string {
  let room: number = stepLimits.valueLength;
  const texts = ends.map(({ id, state, result, error }) => {
    const [field, text] = state === 'succeeded' ? ['result', result] : ['error', JSON.stringify(error)];
    const fits = text !== undefined && text.length <= room;
    if (fits) room -= text.length;
    return `{"id":"${id}","state":"${state}",${fits ? `"${field}":${text}` : '"omitted":true'}}`;
  });
  return `[${texts.join(',')}]`;
}
