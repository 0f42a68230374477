import { checkLinearizable, defaultMaxVisited, type Model } from './checker.ts';
import type { Operation } from './history.ts';

/** One request to a register or a key-value store, as its client saw it (docs/guide/testing.md, "Check a history"). */
export interface HistoryOperation {
  readonly client?: string | number | undefined;
  readonly op: 'read' | 'write' | 'cas' | 'delete';
  /** Operations without a key share one register. */
  readonly key?: string | number | undefined;
  /** The JSON value that was read or written. `null` or none means that the key is absent. */
  readonly value?: unknown;
  /** The value that a `cas` expected. */
  readonly expected?: unknown;
  /** Times of one clock, in any unit. Operations that share a moment count as concurrent. */
  readonly start: number;
  readonly end?: number | undefined;
  /**
   * `fail`: it had no effect. `mismatch`: a `cas` found another value. `unknown`: it may take effect at any time after
   * its start, or never. By default `ok` with an `end`, and `unknown` without.
   */
  readonly outcome?: 'ok' | 'fail' | 'mismatch' | 'unknown' | undefined;
}

export interface HistoryOptions {
  /** The value of every key at the beginning; absent by default. */
  readonly initial?: unknown;
  /** Called every few milliseconds. If it returns false, the verdict is `unknown`. */
  readonly mayGoOn?: () => boolean;
}

type Key = HistoryOperation['key'];

export type HistoryVerdict<One extends HistoryOperation = HistoryOperation> =
  | { readonly verdict: 'linearizable' }
  /** The search ran out of time or memory for these keys. All others are linearizable. */
  | { readonly verdict: 'unknown'; readonly keys: readonly Key[] }
  /** `order` explains the most answers, and leaves `value`. Then `misfit` has to come, but can't. */
  | {
      readonly verdict: 'not-linearizable';
      readonly key: Key;
      readonly order: readonly One[];
      readonly value: unknown;
      readonly misfit: One;
    };

/** Values are numbered, so that the search remembers no long texts. */
interface Request {
  readonly op: HistoryOperation['op'];
  readonly value: number;
  readonly expected: number;
}

/** The output is false for a mismatch. */
const modelFrom = (initial: number): Model<number, Request, boolean> => ({
  initial,
  step(state, { op, value, expected }, isDone = true) {
    if (op === 'read') return state === value ? state : undefined;
    if (op === 'cas' && (state === expected) !== isDone) return undefined;
    return isDone ? value : state;
  },
  keyOf: String,
});

/** Limit of the memory for the sets of unanswered operations, in bits. */
const maxSetBits = 2 ** 31;

/**
 * Checks whether a history of reads, writes, compare-and-sets and deletions is linearizable, key by key.
 *
 * @throws RangeError for an operation that `flawOf` rejects.
 */
export function checkHistory<One extends HistoryOperation>(
  history: readonly One[],
  { initial, mayGoOn }: HistoryOptions = {},
): HistoryVerdict<One> {
  const numbers = new Map<string, number>();
  const numberOf = (value: unknown): number => {
    const text = JSON.stringify(value ?? null, sortFields);
    if (!numbers.has(text)) numbers.set(text, numbers.size);
    return numbers.get(text) ?? 0;
  };
  const model = modelFrom(numberOf(initial));
  const open = new Map<Key, Operation<Request, boolean>[]>();
  for (const [place, one] of history.entries()) {
    const flaw = flawOf(one);
    if (flaw !== undefined) throw new RangeError(`operation ${place + 1}: ${flaw}`);
    const part = open.get(one.key) ?? [];
    const input = { op: one.op, value: numberOf(valueOf(one)), expected: numberOf(one.expected) };
    part.push({ client: place, input, invokedUs: one.start, outcome: outcomeOf(one) });
    open.set(one.key, part);
  }
  // A short search comes first, so that a hard key doesn't use up the time while another has a plain violation.
  for (const effort of [1000, defaultMaxVisited]) {
    for (const [key, part] of open) {
      const unanswered = part.filter(({ outcome }) => outcome.kind === 'unknown').length;
      const found = checkLinearizable(model, part, Math.min(2 * part.length + effort, maxSetBits / unanswered), mayGoOn);
      if (found.ok === true) open.delete(key);
      const misfit = found.ok === false ? history[found.misfit.client] : undefined;
      if (found.ok !== false || misfit === undefined) continue;
      // Unanswered operations at the end were tried, and didn't help.
      const fitting = found.longest.slice(0, found.longest.findLastIndex(({ outcome }) => outcome.kind === 'ok') + 1);
      const order = fitting.flatMap(({ client }) => history[client] ?? []);
      const last = order.findLast(({ op, outcome }) => op !== 'read' && outcome !== 'mismatch');
      return { verdict: 'not-linearizable', key, order, value: (last === undefined ? initial : valueOf(last)) ?? null, misfit };
    }
  }
  return open.size === 0 ? { verdict: 'linearizable' } : { verdict: 'unknown', keys: [...open.keys()] };
}

/** The reason why an operation can't have happened as it is written, if any. */
export function flawOf({ op, start, end, outcome }: HistoryOperation): string | undefined {
  if (!['read', 'write', 'cas', 'delete'].includes(op)) return `op is ${op}; expected read, write, cas or delete`;
  if (![undefined, 'ok', 'fail', 'mismatch', 'unknown'].includes(outcome))
    return `outcome is ${outcome}; expected ok, fail, mismatch or unknown`;
  if (!Number.isFinite(start) || !Number.isFinite(end ?? 0)) return 'start and end must be numbers';
  if ((end ?? start) < start) return `it ends at ${end}, before its start at ${start}`;
  if (outcome === 'mismatch' && op !== 'cas') return 'only a cas can have the outcome mismatch';
  return end === undefined && (outcome === 'ok' || outcome === 'mismatch') ? `the outcome ${outcome} needs an end` : undefined;
}

const valueOf = ({ op, value }: HistoryOperation): unknown => (op === 'delete' ? null : value);

function outcomeOf({ op, end, outcome }: HistoryOperation): Operation<Request, boolean>['outcome'] {
  if (outcome === 'fail') return { kind: 'fail' };
  // A read without an answer says nothing.
  if (end === undefined || outcome === 'unknown') return { kind: op === 'read' ? 'fail' : 'unknown' };
  return { kind: 'ok', output: outcome !== 'mismatch', returnedUs: end };
}

const sortFields = (_name: string, value: unknown): unknown =>
  typeof value === 'object' && value !== null && !Array.isArray(value)
    ? Object.fromEntries(Object.entries(value).toSorted(([a], [b]) => (a < b ? -1 : 1)))
    : value;
