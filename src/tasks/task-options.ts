import type { LogIndex, TaskId } from '../core/ids.ts';
import type { Instructions } from '../core/instructions.ts';
import type { TaskSource } from '../core/source.ts';
import { versionWith } from '../core/state-rules.ts';

// The options of a task, each with all its facts. Every list of options derives from this table, or is bound to it by
// its type. CONTRIBUTING.md says how to add an option.

/** The source of a task or a batch, as the state keeps it. */
export interface StoredSource extends Omit<TaskSource, 'commit'> {
  /** Undefined after a move that has named no commit. The next worker then brings its own. */
  readonly commit?: string | undefined;
  /** The index at which a worker first took it up, or a person last moved it. Undefined before a worker has. */
  readonly boundIndex?: LogIndex | undefined;
  /** The first rows that have died of a check which also fails on this commit. */
  readonly failures?: readonly string[] | undefined;
}

/** The fields of a submission that few tasks have. docs/cli.md#task-submit describes each. */
export interface TaskOptions extends Instructions {
  readonly title?: string | undefined;
  readonly labels?: Readonly<Record<string, string>> | undefined;
  readonly after?: readonly TaskId[] | undefined;
  readonly afterFailure?: 'wait' | 'cancel' | 'run' | undefined;
  readonly approval?: 'person' | 'vote' | undefined;
  readonly key?: string | undefined;
  readonly inOrder?: boolean | undefined;
  readonly correlation?: string | undefined;
  readonly traceparent?: string | undefined;
  readonly tracestate?: string | undefined;
  readonly baggage?: string | undefined;
  readonly attemptTimeoutMs?: number | undefined;
  readonly budget?: Readonly<Record<string, number>> | undefined;
  /** The only agent that may ever run it. */
  readonly to?: string | undefined;
  /** The capabilities that race for it. No agent gets such a task itself (`races.ts`). */
  readonly race?: readonly string[] | undefined;
  /** The number of different agents whose answers must be equal for the race to succeed (`agreement.ts`). */
  readonly agree?: number | undefined;
  /** The fields of the answers that are compared. If undefined, whole answers are. */
  readonly agreeOn?: readonly string[] | undefined;
  readonly source?: StoredSource | undefined;
  /** The batch of which it is a row. */
  readonly batch?: string | undefined;
}

export type OptionName = keyof TaskOptions;

interface OptionFacts<Value> {
  /** The first state version that knows the option. */
  readonly since: number;
  /** Its place in a snapshot's text of the options. That text enters the state's hash, so a place never changes. */
  readonly snapshotPlace: number;
  /** The characters that count towards the limits on the text of tasks and claims. */
  readonly length: (value: Value) => number;
  /** An option that a `client` sets is a field of submissions and of a task's answer. */
  readonly setBy: 'client' | 'cluster';
  /** The tasks of a run (`runs.ts`) may have `any` values, or need `equal` ones, or a task with it stays `alone`. */
  readonly inRun: 'any' | 'equal' | 'alone';
  /** The claim and the handler's task have the value if it is `copied`. A `computed` one has code of its own there. */
  readonly handler: 'copied' | 'computed' | 'hidden';
  /** The runners of a race get the race's value. */
  readonly runner: boolean;
  /** A child without a value of its own gets its parent's. */
  readonly child: boolean;
  /** A rerun submits the value again. */
  readonly rerun: boolean;
  /** The replay of an exported task has the value. It lacks what concerns other tasks, agents and people. */
  readonly replay: boolean;
  /** A batch reuses the answers of earlier rows with `any` value, or only of those with an `equal` one. */
  readonly reuse: 'any' | 'equal';
}

type OptionValues = { readonly [Name in OptionName]-?: NonNullable<TaskOptions[Name]> };
type OptionTable = { readonly [Name in OptionName]: OptionFacts<OptionValues[Name]> };

const textLength = (text: string): number => text.length;
const listLength = (texts: readonly string[]): number => texts.reduce((length, text) => length + text.length, 0);
const labelsLength = (labels: Readonly<Record<string, string>>): number =>
  listLength(Object.keys(labels)) + listLength(Object.values(labels));
/** For a number, a flag, or a text with a small bound. */
const uncounted = (): number => 0;

const declared = {
  title: {
    since: 3,
    snapshotPlace: 1,
    length: textLength,
    setBy: 'client',
    inRun: 'any',
    handler: 'hidden',
    runner: true,
    child: false,
    rerun: true,
    replay: true,
    reuse: 'any',
  },
  labels: {
    since: 3,
    snapshotPlace: 2,
    length: labelsLength,
    setBy: 'client',
    inRun: 'any',
    handler: 'hidden',
    runner: true,
    child: false,
    rerun: true,
    replay: true,
    reuse: 'any',
  },
  after: {
    since: 3,
    snapshotPlace: 3,
    length: listLength,
    setBy: 'client',
    inRun: 'alone',
    handler: 'computed',
    runner: false,
    child: false,
    rerun: true,
    replay: true,
    reuse: 'equal',
  },
  afterFailure: {
    since: 3,
    snapshotPlace: 4,
    length: uncounted,
    setBy: 'client',
    inRun: 'any',
    handler: 'hidden',
    runner: false,
    child: false,
    rerun: true,
    replay: false,
    reuse: 'equal',
  },
  approval: {
    since: 3,
    snapshotPlace: 5,
    length: uncounted,
    setBy: 'client',
    inRun: 'alone',
    handler: 'hidden',
    runner: false,
    child: false,
    rerun: true,
    replay: false,
    reuse: 'equal',
  },
  key: {
    since: 3,
    snapshotPlace: 6,
    length: textLength,
    setBy: 'client',
    inRun: 'alone',
    handler: 'hidden',
    runner: false,
    child: false,
    rerun: true,
    replay: false,
    reuse: 'any',
  },
  inOrder: {
    since: 3,
    snapshotPlace: 7,
    length: uncounted,
    setBy: 'client',
    inRun: 'any',
    handler: 'hidden',
    runner: false,
    child: false,
    rerun: true,
    replay: false,
    reuse: 'any',
  },
  correlation: {
    since: 3,
    snapshotPlace: 8,
    length: textLength,
    setBy: 'client',
    inRun: 'any',
    handler: 'computed',
    runner: true,
    child: true,
    rerun: true,
    replay: true,
    reuse: 'any',
  },
  traceparent: {
    since: versionWith.traceparent,
    snapshotPlace: 9,
    length: textLength,
    setBy: 'client',
    inRun: 'any',
    handler: 'computed',
    runner: true,
    child: true,
    rerun: false,
    replay: true,
    reuse: 'any',
  },
  tracestate: {
    since: versionWith.tracestate,
    snapshotPlace: 21,
    length: textLength,
    setBy: 'client',
    inRun: 'any',
    handler: 'copied',
    runner: true,
    child: true,
    rerun: false,
    replay: true,
    reuse: 'any',
  },
  baggage: {
    since: versionWith.baggage,
    snapshotPlace: 10,
    length: textLength,
    setBy: 'client',
    inRun: 'any',
    handler: 'copied',
    runner: true,
    child: true,
    rerun: true,
    replay: true,
    reuse: 'any',
  },
  attemptTimeoutMs: {
    since: 6,
    snapshotPlace: 11,
    length: uncounted,
    setBy: 'client',
    inRun: 'equal',
    handler: 'computed',
    runner: true,
    child: false,
    rerun: true,
    replay: true,
    reuse: 'any',
  },
  budget: {
    since: 6,
    snapshotPlace: 13,
    length: uncounted,
    setBy: 'client',
    inRun: 'alone',
    handler: 'hidden',
    runner: false,
    child: false,
    rerun: true,
    replay: true,
    reuse: 'any',
  },
  to: {
    since: versionWith.addressedTasks,
    snapshotPlace: 20,
    length: textLength,
    setBy: 'client',
    inRun: 'equal',
    handler: 'hidden',
    runner: false,
    child: false,
    rerun: true,
    replay: false,
    reuse: 'equal',
  },
  race: {
    since: 6,
    snapshotPlace: 14,
    length: listLength,
    setBy: 'client',
    inRun: 'alone',
    handler: 'hidden',
    runner: false,
    child: false,
    rerun: true,
    replay: false,
    reuse: 'equal',
  },
  agree: {
    since: versionWith.agreement,
    snapshotPlace: 15,
    length: uncounted,
    setBy: 'client',
    inRun: 'any',
    handler: 'hidden',
    runner: false,
    child: false,
    rerun: true,
    replay: false,
    reuse: 'equal',
  },
  agreeOn: {
    since: versionWith.agreement,
    snapshotPlace: 16,
    length: listLength,
    setBy: 'client',
    inRun: 'any',
    handler: 'hidden',
    runner: false,
    child: false,
    rerun: true,
    replay: false,
    reuse: 'equal',
  },
  batch: {
    since: 6,
    snapshotPlace: 12,
    length: uncounted,
    setBy: 'cluster',
    inRun: 'equal',
    handler: 'hidden',
    runner: false,
    child: false,
    rerun: false,
    replay: false,
    reuse: 'any',
  },
  source: {
    since: versionWith.sources,
    snapshotPlace: 17,
    length: ({ name }: StoredSource) => name.length,
    setBy: 'cluster',
    inRun: 'any',
    handler: 'hidden',
    runner: false,
    child: false,
    rerun: false,
    replay: false,
    reuse: 'any',
  },
  prompt: {
    since: versionWith.instructions,
    snapshotPlace: 18,
    length: textLength,
    setBy: 'client',
    inRun: 'any',
    handler: 'computed',
    runner: true,
    child: false,
    rerun: true,
    replay: true,
    reuse: 'equal',
  },
  answerSchema: {
    since: versionWith.instructions,
    snapshotPlace: 19,
    length: textLength,
    setBy: 'client',
    inRun: 'any',
    handler: 'computed',
    runner: true,
    child: false,
    rerun: true,
    replay: true,
    reuse: 'equal',
  },
} as const satisfies OptionTable;

export const optionFacts: OptionTable = declared;

type Fact = keyof OptionFacts<never>;

/** The names of the options with this value of a fact. */
export type OptionWith<Name extends Fact, Value> = {
  [Option in OptionName]: (typeof declared)[Option][Name] extends Value ? Option : never;
}[OptionName];

/** In the order of the table, which is that of a submission in the log. */
export const optionNames: readonly OptionName[] = Object.keys(declared).filter((name): name is OptionName => name in declared);

export const optionsWith = <Name extends Fact, const Value extends OptionFacts<never>[Name]>(
  fact: Name,
  value: Value,
): readonly OptionWith<Name, Value>[] =>
  optionNames.filter((name): name is OptionWith<Name, Value> => Object.is(declared[name][fact], value));

export type ClientOption = OptionWith<'setBy', 'client'>;
export const clientOptions: readonly ClientOption[] = optionsWith('setBy', 'client');

export type HandlerOption = OptionWith<'handler', 'copied'>;
export const handlerOptions: readonly HandlerOption[] = optionsWith('handler', 'copied');

/** The named options that have a value, in the order of the names. Null is none: a stream has it for undefined. */
export function pickOptions<Source extends object, Name extends keyof Source>(
  source: Source | undefined,
  names: readonly Name[],
): { -readonly [Picked in Name]?: NonNullable<Source[Picked]> } {
  const picked: { -readonly [Picked in Name]?: NonNullable<Source[Picked]> } = {};
  if (source === undefined) return picked;
  for (const name of names) {
    const value = source[name];
    if (value !== undefined && value !== null) picked[name] = value;
  }
  return picked;
}

/** Options at either end of a stream, where `undefined` arrives as `null`. */
export type SentOptions<Name extends OptionName> = { readonly [Sent in Name]?: OptionValues[Sent] | null | undefined };

/** The sum of the `length` of the named options. */
export function optionsLength<Name extends OptionName>(options: SentOptions<NoInfer<Name>>, names: readonly Name[]): number {
  let length = 0;
  for (const name of names) {
    const value: OptionValues[Name] | null | undefined = options[name];
    if (value !== undefined && value !== null) length += optionFacts[name].length(value);
  }
  return length;
}
