import { isNativeAccelerationEnabled, Packr } from 'msgpackr';
import { readPlain } from './read-plain.ts';

// Plain msgpack, without the record extension and shared structures. So each value can be read by itself, by any
// release and in any language. Clients choose keys, and `toJSON` is one like any other.
const packr = new Packr({ useRecords: false, moreTypes: false, useToJSON: false, mapsAsObjects: true, int64AsType: 'number' });

/**
 * Encodes plain data: null, booleans, numbers, strings, bytes, arrays, and objects with string keys. The result stays
 * valid, but is part of a buffer of up to megabytes. So copy what you keep for long.
 */
export const pack = (value: unknown): Uint8Array => packr.pack(value);

/**
 * Decodes untrusted bytes, from `start` to `end`. Returns `undefined` if they are not exactly one value of plain data,
 * or if `admits` refuses the number of values in it: they may take 50 times as much memory as the bytes. Never throws.
 */
export function unpack(bytes: Uint8Array, start = 0, end = bytes.length, admits?: (values: number) => boolean): unknown {
  const values = valuesIn(bytes, start, end);
  if (values === 0 || admits?.(values) === false) return undefined;
  return decodeCounted(bytes, start, end);
}

/** V8 keeps so many bytes in its heap. msgpackr would move them out, and take four times as long for a heartbeat. */
const maxSmallBytes = 64;

/** Decodes the bytes that `valuesIn` has just accepted. */
function decodeCounted(bytes: Uint8Array, start: number, end: number): unknown {
  try {
    const isPlain = bytes.length <= maxSmallBytes || mayHaveNumberKey || !isNativeAccelerationEnabled;
    return isPlain ? readPlain(bytes, start) : packr.unpack(bytes, { start, end });
  } catch {
    return undefined;
  }
}

/** Like `unpack`, for at most `most` values whose texts the state may keep. */
export function unpackToKeep(bytes: Uint8Array, start: number, end: number, most = Infinity): unknown {
  const values = valuesIn(bytes, start, end, most);
  try {
    return values === 0 || values > most ? undefined : readPlain(bytes, start);
  } catch {
    return undefined;
  }
}

/**
 * Limit of values in a frame between nodes. The largest honest frame has 250,000 of them, in the smallest entries of a
 * log. Each takes up to 0.2 µs to decode, and a frame has room for 8 million.
 */
export const maxFrameValues = 2 ** 19;

/** Like `unpack`, for a frame. `onValues` hears how many values it has before they are decoded. */
export function unpackFrame(bytes: Uint8Array, onValues?: (values: number) => void): unknown {
  const values = weighFrame(bytes, 0);
  if (values === 0) return undefined;
  onValues?.(values);
  return values <= maxFrameValues ? decodeCounted(bytes, 0, bytes.length) : undefined;
}

/** In a frame, a key of a map counts as this many further values, because a new one takes up to 3 µs. */
const frameKeyValues = 12;
/** In a frame, so many bytes of a text count as a value. A KiB takes 2 µs in ASCII, 6 in UTF-8, and 18 if invalid. */
const frameTextBytes = 32;

/** Like `countValues`, with the weights of keys and texts. Commands have none: all releases must read a log alike. */
export const weighFrame = (bytes: Uint8Array, start: number): number => valuesIn(bytes, start, bytes.length, maxFrameValues, true);

/** Number of values in a frame from `start` on, as far as it may have so many; 0 if it is malformed. */
export const countValues = (bytes: Uint8Array, start: number): number => valuesIn(bytes, start, bytes.length, maxFrameValues);

/** False for bytes that `unpack` refuses at any node. */
export const isReadable = (bytes: Uint8Array): boolean => valuesIn(bytes, 0, bytes.length) > 0;

/** Maximum nesting, as in `src/core/json-text.ts`. Deeper values overflow the stack of functions that walk them. */
const maxDepth = 128;
/** A map counts as this many values: it may take a shape of its own, which costs that much time and memory. */
const mapValues = 8;
/** The number of values that `valuesIn` still expects at each depth. */
const expected = new Float64Array(maxDepth + 1);
/** 1 for each depth at which these are the keys and values of a map. */
const isInMap = new Uint8Array(maxDepth + 1);
/** Whether `valuesIn` last met a key that may be a number. msgpackr would spend up to 40 KB on its map (`objectOf`). */
let mayHaveNumberKey = false;
/**
 * Sizes of what follows the first bytes 0xc0 to 0xdf: of a number, or of the length of a text, bytes, an array or a
 * map. -1: an extension.
 */
const sizes = [0, -1, 0, 0, 1, 2, 4, -1, -1, -1, 4, 8, 1, 2, 4, 8, 1, 2, 4, 8, -1, -1, -1, -1, -1, 1, 2, 4, 2, 4, 2, 4];

/**
 * Returns the number of values in the bytes, or 0 if they aren't one value without extensions. msgpackr can't be told
 * to refuse those. With them, a few bytes become a value that contains itself, or gigabytes of text, or code to
 * compile. Stops once there are more than `most`.
 */
function valuesIn(bytes: Uint8Array, start: number, end: number, most = Infinity, isFrame = false): number {
  let at = start;
  let depth = 0;
  let values = 0;
  expected[0] = 1;
  mayHaveNumberKey = false;
  while (depth >= 0) {
    const left = expected[depth] ?? 0;
    if (left === 0) {
      depth--;
      continue;
    }
    expected[depth] = left - 1;
    if (at >= end) return 0;
    if (++values > most) return values;
    if (isInMap[depth] === 1 && left % 2 === 0) {
      if (isFrame) values += frameKeyValues;
      if (!isWord(bytes, at)) mayHaveNumberKey = true;
    }
    const first = bytes[at++] ?? 0;
    let inner = 0;
    if (first < 0x80 || first >= 0xe0) continue;
    if (first < 0x90 || first === 0xde || first === 0xdf) values += mapValues - 1;
    if (first < 0x90) inner = 2 * (first - 0x80);
    else if (first < 0xa0) inner = first - 0x90;
    else if (first < 0xc0) at += first - 0xa0;
    else if (first === 0xd4 && bytes[at] === 0)
      at += 2; // `undefined`
    else {
      const size = sizes[first - 0xc0] ?? -1;
      if (size < 0) return 0;
      const hasLength = first >= 0xd9 || (first >= 0xc4 && first <= 0xc6);
      let length = 0;
      if (hasLength) for (let i = 0; i < size; i++) length = 256 * length + (bytes[at + i] ?? 0);
      at += size;
      if (isFrame && first >= 0xd9 && first < 0xdc) values += Math.floor(length / frameTextBytes);
      if (first < 0xdc) at += length;
      else inner = first < 0xde ? length : 2 * length;
    }
    if (inner === 0) continue;
    if (depth === maxDepth) return 0;
    expected[++depth] = inner;
    isInMap[depth] = Number(first < 0x90 || first >= 0xde);
  }
  return at === end ? values : 0;
}

/** True for a short text that begins with a character of ASCII after the digits. */
function isWord(bytes: Uint8Array, at: number): boolean {
  const first = bytes[at] ?? 0;
  const initial = first > 0xa0 && first < 0xc0 ? bytes[at + 1] : first === 0xd9 ? bytes[at + 2] : undefined;
  return initial !== undefined && initial > 0x39 && initial < 0x80;
}

// Frames between nodes share a link, and their first bytes tell their kind. Raft's frames (`frames.ts`) are packed
// arrays, which begin with 0x90 to 0x9f, 0xdc or 0xdd. Frames of Byzantine votes begin with 'BQ', and their keys with
// 'QK' (`src/byzantine`). Every other kind has its own byte here.

/** Rows, probes and healing. msgpack never begins with this byte. */
export const partitionMark = 0xc1;

/** Gossip: 'G'. */
export const gossipMark = 0x47;

/** Messages to the agents of a swarm: 'S'. */
export const broadcastMark = 0x53;

/** First byte of a frame about the output of a task. */
export const outputMark = 0x4f;

/** The history of tasks: 'H'. */
export const historyMark = 0x48;
