import { equalBytes } from '../../src/core/bytes.ts';
import type { Random } from '../../src/core/random.ts';
import { edgesOf, type Field, fieldsOf, flipped, highest, highestAccepted, valueAt, withField } from './fields.ts';
import { type Opened, openFrame, type Sender } from './protocols.ts';

/** A true frame with another value in one field. */
export interface Twisted {
  readonly frame: Uint8Array;
  readonly field: string;
  readonly value: unknown;
  readonly truth: unknown;
}

/** A lie in words, for a trace. */
export const claimOf = ({ field, value }: Twisted): string => `${field} is ${shown(value)}`;

function shown(value: unknown): string {
  if (value instanceof Uint8Array) return `${value.length} other bytes`;
  return Array.isArray(value) ? `a list of ${value.length}` : (JSON.stringify(value) ?? 'absent');
}

/**
 * Fields that the receiver has to believe (docs/guide/votes.md, "Whom you trust for what"): all that a leader says,
 * what a member says it has stored or promised, and the requests that it passes on for clients. The number of its
 * advert too: after a high one, its true adverts count as old until it starts again, as if it were silent.
 */
const believed = new RegExp(
  [
    String.raw`^replica\.(forward|ask|reply|progress)\.`,
    String.raw`^replica\.raft\.messages(?!.*\.(conflictIndex|conflictTerm|transfer|nextChunk)$)`,
    String.raw`^watch\.relay\.relayed\.(frame|content)`,
  ].join('|'),
);

/** The name of a field within its advert, which may travel on a link or in gossip. Undefined for other fields. */
export const advertFieldOf = (field: string): string | undefined =>
  /(?:^watch\.adverts\.adverts|\.content\.advert)\.?(.+)/.exec(field)?.[1];

export const isBelieved = (field: string): boolean => believed.test(field) || advertFieldOf(field) === 'seq';

/** Number of values that it tries for a field until the frame is well-formed. */
const maxTries = 4;

/**
 * Changes single fields of true frames, in every protocol between nodes. It knows no protocol's meaning, so it tells
 * lies that no one has thought of. Each frame that it makes passes the receiver's decoder, and has valid MACs and the
 * liar's own signature on what it changed.
 */
export class FieldLiar {
  readonly #random: Random;
  /** How often it has lied in each field. */
  readonly #told = new Map<string, number>();
  /** How many frames it has seen of each first byte and rough length. */
  readonly #seen = new Map<number, number>();
  /** The value that each field had in an earlier frame. */
  readonly #earlier = new Map<string, unknown>();

  constructor(random: Random) {
    this.#random = random;
  }

  /**
   * Draws a field, and perhaps lies in it: the less often, the more it has already. So rare frames get their share.
   *
   * @param mayChange is asked with the name of the field.
   */
  twist(sender: Sender, bytes: Uint8Array, mayChange: (field: string) => boolean): Twisted | undefined {
    // Most frames are heartbeats and adverts. Decoding all of them would take longer than the node does.
    const shape = 256 * Math.round(4 * Math.log2(bytes.length)) + (bytes[0] ?? 0);
    const seen = this.#seen.get(shape) ?? 0;
    this.#seen.set(shape, seen + 1);
    const frame = this.#random.below(1 + Math.floor(Math.sqrt(seen) / 4)) === 0 ? openFrame(sender, bytes) : undefined;
    if (frame === undefined) return undefined;
    const fields = fieldsOf(frame.message, frame.protocol);
    const name = this.#pick([...new Set(fields.map((field) => field.name))].filter(mayChange));
    const field = this.#pick(fields.filter((each) => each.name === name));
    if (field === undefined) return undefined;
    const told = this.#told.get(field.name) ?? 0;
    const earlier = this.#earlier.get(field.name);
    this.#earlier.set(field.name, field.value);
    if (this.#random.below(1 + told) > 0) return undefined;
    const edges = [...edgesOf(field.value, [sender.id, ...sender.others], this.#random), earlier].filter((edge) => edge !== field.value);
    for (let tries = 0; tries < maxTries; tries++) {
      const lie = withValue(sender, frame, field, this.#pick(edges));
      if (lie === undefined || equalBytes(lie.frame, bytes)) continue;
      this.#told.set(field.name, told + 1);
      return lie;
    }
    return undefined;
  }

  /** Returns the frame with valid MACs and a wrong bit in each signature; undefined if it has no signature. */
  forge(sender: Sender, bytes: Uint8Array): Uint8Array | undefined {
    const frame = openFrame(sender, bytes);
    // Without its key for them, no member could check its MACs.
    if (frame === undefined || frame.protocol === 'key') return undefined;
    let { message } = frame;
    // The bytes of an entry or a relayed frame stay as they are.
    for (const { path, value } of fieldsOf(message, frame.protocol))
      if (path.at(-1) === 'signature' && !path.includes('content') && value instanceof Uint8Array)
        message = withField(message, path, flipped(value, this.#random));
    return message === frame.message ? undefined : frame.seal(message, () => false);
  }

  #pick<T>(list: readonly T[]): T | undefined {
    return list.length === 0 ? undefined : list[this.#random.below(list.length)];
  }
}

/** Undefined if the value doesn't fit the field, or if the receiver's decoder would reject it. */
function withValue(sender: Sender, frame: Opened, field: Field, value: unknown): Twisted | undefined {
  if (value === highest) {
    const accepts = (number: number): boolean => withValue(sender, frame, field, number) !== undefined;
    return withValue(sender, frame, field, highestAccepted(typeof field.value === 'number' ? field.value : 1, accepts));
  }
  const copies = new Set<unknown>();
  const message = withField(frame.message, field.path, value, copies);
  // A changed signature isn't made again, but the bytes that enclose it are.
  const depth = field.path.findLastIndex((key) => key === 'content' || key === 'approval');
  const enclosing = field.path.slice(0, depth + 1).map((_, at) => valueAt(message, field.path.slice(0, at + 1)));
  let sealed: Uint8Array;
  try {
    sealed = frame.seal(message, (part) => (field.path.includes('signature') ? enclosing.includes(part) : copies.has(part)));
  } catch {
    return undefined;
  }
  // Outside the `try`: a decoder that throws has a bug.
  const read = openFrame(sender, sealed)?.message;
  // A lie inside an entry or a value must pass that decoder too.
  const isRead = valueAt(read, field.path.slice(0, depth + 1)) !== undefined;
  return isRead ? { frame: sealed, field: field.name, value, truth: field.value } : undefined;
}
