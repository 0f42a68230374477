import { concatBytes, copyBytes, emptyBytes } from '../core/bytes.ts';
import { maxOutputBytes } from '../state/bounds.ts';
import { outputMark, pack, unpackFrame } from './pack.ts';
import { FieldReader } from './reader.ts';

/** Limit of an offset, so that sums stay exact. */
export const maxOutputOffset = 2 ** 52;

/** A part of the output of an attempt, in UTF-8. `offset` is the number of bytes before it. */
export interface OutputPiece {
  readonly offset: number;
  readonly bytes: Uint8Array;
}

export const noOutput: OutputPiece = { offset: 0, bytes: emptyBytes };

export const offsetAfter = ({ offset, bytes }: OutputPiece): number => offset + bytes.length;

export const pieceOf = (offset: number, text: string): OutputPiece => ({ offset, bytes: new TextEncoder().encode(text) });

export const textOfPiece = ({ bytes }: OutputPiece): string => new TextDecoder('utf-8', { ignoreBOM: true }).decode(bytes);

/** The part from an offset on. It begins with a whole character. */
export function restOf({ offset, bytes }: OutputPiece, from: number): OutputPiece {
  let at = Math.min(Math.max(0, from - offset), bytes.length);
  while (((bytes[at] ?? 0) & 0xc0) === 0x80) at++;
  return { offset: offset + at, bytes: bytes.subarray(at) };
}

/** The last 64 KiB of two pieces. A repeated part counts once. If there is a gap, only what follows it stays. */
export function joined(a: OutputPiece, b: OutputPiece): OutputPiece {
  const [first, second] = a.offset <= b.offset ? [a, b] : [b, a];
  const overlap = offsetAfter(first) - second.offset;
  const whole = overlap < 0 ? second : { offset: first.offset, bytes: concatBytes([first.bytes, second.bytes.subarray(overlap)]) };
  const { offset, bytes } = restOf(whole, offsetAfter(whole) - maxOutputBytes);
  // A view would keep all that it was cut from in memory.
  return { offset, bytes: bytes.length === bytes.buffer.byteLength ? bytes : copyBytes(bytes) };
}

/** A node's question for the output of the attempt with a fence, and the answer of another one. */
type OutputFrame =
  | { readonly kind: 'ask'; readonly id: number; readonly fence: number; readonly from: number }
  | ({ readonly kind: 'piece'; readonly id: number } & OutputPiece);

export const isOutputFrame = (frame: Uint8Array): boolean => frame[0] === outputMark;

export function encodeOutput(clusterTag: number, frame: OutputFrame): Uint8Array {
  const fields = frame.kind === 'ask' ? [frame.fence, frame.from] : [frame.offset, frame.bytes];
  return concatBytes([Uint8Array.of(outputMark), pack([clusterTag, frame.kind, frame.id, ...fields])]);
}

/** Returns `undefined` if the frame is malformed or of another cluster. */
export function decodeOutput(clusterTag: number, bytes: Uint8Array): OutputFrame | undefined {
  const r = new FieldReader(unpackFrame(bytes.subarray(1)));
  if (r.int() !== clusterTag) return undefined;
  const [kind, id] = [r.oneOf(['ask', 'piece']) ?? 'ask', r.int()];
  const frame: OutputFrame =
    kind === 'ask' ? { kind, id, fence: r.int(), from: r.int() } : { kind, id, offset: r.int(), bytes: copyBytes(r.bytes(maxOutputBytes)) };
  return r.ok ? frame : undefined;
}
