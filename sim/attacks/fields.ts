import type { Random } from '../../src/core/random.ts';
import { splitClasses } from '../../src/partition/classify.ts';
import { reasons } from '../../src/placement/finding.ts';

/** One field of a decoded message. */
export interface Field {
  /** The same for all items of a list, like `raft.messages.Heartbeat.term`. */
  readonly name: string;
  readonly path: readonly string[];
  readonly value: unknown;
}

/** True for a part of a message that must be encoded and signed again. */
export type IsChanged = (part: object) => boolean;

const isNested = (value: unknown): value is object => typeof value === 'object' && value !== null && !(value instanceof Uint8Array);

/** Parts whose `kind` is a value like any other, and doesn't say which fields they have. */
const untagged = /\.(entries|proposal|action|truncated|content)$/;

/** Lists all fields of a message. A list is a field too, besides its items. */
export function fieldsOf(message: unknown, name: string, path: readonly string[] = [], found: Field[] = []): readonly Field[] {
  const isList = Array.isArray(message);
  if (isList || !isNested(message)) found.push({ name: isList ? `${name}[]` : name, path, value: message });
  if (!isNested(message)) return found;
  const parts = Object.entries(message);
  const tag =
    isList || untagged.test(name)
      ? undefined
      : (parts.find(([key]) => key === 'op') ?? parts.find(([key]) => key === 'type' || key === 'kind'));
  const prefix = tag === undefined ? name : `${name}.${tag[1]}`;
  for (const [key, part] of parts) if (key !== tag?.[0]) fieldsOf(part, isList ? name : `${prefix}.${key}`, [...path, key], found);
  return found;
}

/** Returns a copy with another value in one field. `copies` gets the parts that enclose the field. */
export function withField(message: unknown, [key, ...rest]: readonly string[], value: unknown, copies = new Set<unknown>()): unknown {
  if (key === undefined || !isNested(message)) return value;
  const part = withField(Reflect.get(message, key), rest, value, copies);
  const copy = Array.isArray(message) ? message.with(Number(key), part) : { ...message, [key]: part };
  copies.add(copy);
  return copy;
}

/** Returns the value of a field; undefined if the message doesn't have it. */
export const valueAt = (message: unknown, path: readonly string[]): unknown =>
  path.reduce((part, key): unknown => (isNested(part) ? Reflect.get(part, key) : undefined), message);

/** Stands for the highest number that the receiver's decoder accepts. */
export const highest = Symbol('highest');

/** Returns the bytes with one bit flipped. */
export function flipped(bytes: Uint8Array, random: Random): Uint8Array {
  const at = random.below(Math.max(1, bytes.length));
  const copy = new Uint8Array(bytes);
  if (copy.length > 0) copy[at] = (copy[at] ?? 0) ^ (1 << random.below(8));
  return copy;
}

/** The words of fields that have a choice of them. */
const choices: readonly (readonly string[])[] = [
  ['noop', 'command', 'configuration', 'rejoin', 'guarded'],
  ['alive', 'suspect', 'dead'],
  ['available', 'busy', 'draining'],
  ['auto', 'joint-implicit', 'joint-explicit'],
  ['owner', 'observer'],
  ['probe', 'replicate', 'snapshot'],
  splitClasses,
  reasons,
];

/** Values at the edges of what a field may hold. `names`: those of the members. */
export function edgesOf(value: unknown, names: readonly string[], random: Random): readonly unknown[] {
  if (typeof value === 'boolean') return [!value];
  // 2^31 is far ahead, and below the limits that protocols have beyond those of their decoders.
  if (typeof value === 'number') return [0, 1, -1, value + 1, value - 1, 2 ** 31, highest];
  if (typeof value === 'string') return choices.find((words) => words.includes(value)) ?? ['', 'stranger', `${value}x`, ...names];
  if (value instanceof Uint8Array)
    return [new Uint8Array(0), new Uint8Array(value.length), new Uint8Array(value.length).fill(255), flipped(value, random)];
  if (Array.isArray(value))
    return [[], value.slice(1), [...value, ...value.slice(-1)], value.toReversed(), [...value, names[random.below(names.length)]]];
  // The field is absent.
  return [0, 1, highest, ...names];
}

/** Returns the highest whole number that is accepted, if all from `from` up to it are. */
export function highestAccepted(from: number, accepts: (value: number) => boolean): number {
  let low = Math.floor(from);
  let high = Number.MAX_SAFE_INTEGER;
  if (accepts(high)) return high;
  while (high - low > 1) {
    const middle = low + Math.floor((high - low) / 2);
    if (accepts(middle)) low = middle;
    else high = middle;
  }
  return low;
}
