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
  while (isWithinCharacter(bytes, at)) at++;
  return { offset: offset + at, bytes: bytes.subarray(at) };
}

/** The part before an offset. It ends with a whole character. */
export function partBefore({ offset, bytes }: OutputPiece, to: number): OutputPiece {
  let at = Math.min(Math.max(0, to - offset), bytes.length);
  while (at > 0 && isWithinCharacter(bytes, at)) at--;
  return { offset, bytes: bytes.subarray(0, at) };
}

const isWithinCharacter = (bytes: Uint8Array, at: number): boolean => ((bytes[at] ?? 0) & 0xc0) === 0x80;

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
  const kind = r.oneOf(['ask', 'piece']) ?? 'ask';
  const id = r.int();
  const frame: OutputFrame =
    kind === 'ask' ? { kind, id, fence: r.int(), from: r.int() } : { kind, id, offset: r.int(), bytes: copyBytes(r.bytes(maxOutputBytes)) };
  return r.ok ? frame : undefined;
}
