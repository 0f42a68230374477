import { type Cell, drawnId } from './cell.ts';
import { isName } from './ids.ts';
import { commandCapability, instructionCapabilities, modelCapability } from './instructions.ts';
import { isLandingCapability } from './landing.ts';
import { noBroadcastsCapability } from './reserved-names.ts';
import { isRepositoryCapability } from './source.ts';
import { shellWord } from './text.ts';

// The words of steps that nodes, clients and tools share (docs/guide/steps.md).

/** An agent with this capability reads a task's saved steps before it works. No other gets such a task. */
export const stepsCapability = 'quorate.steps';

const builtIn: ReadonlySet<string> = new Set([
  stepsCapability,
  modelCapability,
  commandCapability,
  noBroadcastsCapability,
  ...instructionCapabilities,
]);

/** Capabilities or needs as their user gave them. */
export const withoutBuiltIn = (names: readonly string[]): string[] =>
  names.filter((name) => !builtIn.has(name) && !isRepositoryCapability(name) && !isLandingCapability(name));

/**
 * A `run` has a value of the handler, a `spawn` the ids of its children, and a `cleanup` the id of its clean-up task.
 * The others are waits that have ended.
 */
export const stepKinds = ['run', 'spawn', 'sleep', 'signal', 'join', 'cleanup', 'call', 'vote'] as const;
export type StepKind = (typeof stepKinds)[number];

/** A `race` is a join that ends with the first success. */
export const waitKinds = ['sleep', 'signal', 'join', 'race', 'call', 'vote'] as const;
export type WaitKind = (typeof waitKinds)[number];

/** The kind of the step that a wait becomes. */
export const stepKindOf = (kind: WaitKind): StepKind => (kind === 'race' ? 'join' : kind);

/** Lengths count UTF-16 code units. */
export const stepLimits = {
  /** Saved steps and open waits together. */
  steps: 1000,
  nameLength: 256,
  attempts: 1000,
  noteLength: 64,
  cleanUps: 64,
  /** All text of a task's steps, signals, children and checkpoint. */
  length: 4 * 1024 * 1024,
  valueLength: 256 * 1024,
  unreadSignals: 100,
  signalLength: 64 * 1024,
  /** Signals or spawns that one wait names. */
  awaitedNames: 64,
  waitsAtOnce: 256,
  childrenAtOnce: 256,
  children: 1000,
  levels: 8,
  /** Unfinished tasks under one budget. One command holds all of them back. */
  family: 10_000,
} as const;

export const stepNameRule = `one line of 1 to ${stepLimits.nameLength} characters`;

/** Whether the text may name a step or a signal. */
export const isStepName = (text: unknown): text is string =>
  typeof text === 'string' && text.length <= stepLimits.nameLength && /^[^\p{Cc}\p{Cs}]+$/u.test(text);

/** The name of a step or signal as one word of a shell command. */
export const stepArgument = (name: string): string => (isName(name) ? name : shellWord(name));

/** The number of a task's attempt, for people. A wait gives its attempt back, and the task goes on in the same one. */
export const shownAttempt = ({
  attempt,
  attemptsBefore,
}: {
  readonly attempt: number;
  readonly attemptsBefore?: number | null | undefined;
}): number => (attempt === attemptsBefore ? attempt + 1 : attempt);

/** The name of the step that withdraws the clean-up task of this step. */
export const withdrawalOf = (name: string): string => `${name}:withdrawn`;

/** Tells apart the tasks that have had one id, and the runs of a step before and after `retry --from`. */
export interface StepOrigin {
  readonly taskId: string;
  readonly createdIndex?: number | undefined;
  readonly rewinds?: number | undefined;
}

/** Equal for all runs of one step, and for no other step. The name is percent-encoded, so the key fits a header. */
export const stepKeyOf = ({ taskId, createdIndex = 0, rewinds = 0 }: StepOrigin, name: string): string =>
  `${taskId}/${createdIndex}/${rewinds}/${name.replaceAll(/[^:@]+/g, encodeURIComponent)}`;

/** The id of a child that names none. `digest` is that of its step's key and its place, so a repeat has the same. */
export function childIdOf(parent: string, digest: string, cells: Cell | undefined): string {
  const drawn = digest.slice(0, 32);
  return cells === undefined ? drawn : drawnId(drawn, cells, [parent]);
}
