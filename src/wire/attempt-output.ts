import { concatBytes, copyBytes, emptyBytes } from '../core/bytes.ts';
import { maxOutputBytes, maxOutputHeadBytes } from '../state/bounds.ts';
import { offsetAfter, type OutputPiece, partBefore, restOf } from './output.ts';

/** Neighbours are joined up to this size, because a handler may write word by word. */
const smallBytes = 4096;
/** Limit of the pieces. Only output with thousands of gaps has so many, and it loses its first ones. */
const maxPieces = 4096;
/** Memory of a piece beside its bytes. */
const pieceBytes = 128;

/**
 * The output of one attempt, as far as a worker, a node or a reader has it. Pieces may come in any order, and a
 * repeated part counts once. It keeps the first 4 MiB and the last 64 KiB, in whole characters.
 */
export class AttemptOutput {
  /** In order, without overlaps, and none is empty. */
  readonly #pieces: OutputPiece[] = [];
  #size = 0;
  #end = 0;

  /** Number of bytes that it has. */
  get size(): number {
    return this.#size;
  }

  get memoryBytes(): number {
    return this.#size + pieceBytes * this.#pieces.length;
  }

  /** Number of bytes that the attempt is known to have written. */
  get end(): number {
    return this.#end;
  }

  /** An empty piece only tells how far the output has come. */
  add(piece: OutputPiece): void {
    this.#end = Math.max(this.#end, offsetAfter(piece));
    this.#replace(piece.offset, offsetAfter(piece), piece);
    this.#replace(maxOutputHeadBytes, this.#end - maxOutputBytes);
    if (this.#pieces.length > maxPieces) this.dropBefore(this.#pieces[maxPieces / 2]?.offset ?? 0);
  }

  dropBefore(offset: number): void {
    this.#replace(0, offset);
  }

  /** Leaves only the last 64 KiB. */
  dropHead(): void {
    this.dropBefore(this.#end - maxOutputBytes);
  }

  /** The first bytes that it has from an offset on, up to the next gap. If it has none, an empty piece at its end. */
  pieceFrom(from: number, maxBytes = maxOutputBytes): OutputPiece {
    const parts: Uint8Array[] = [];
    let offset = this.#end;
    let length = 0;
    for (const piece of this.#pieces.slice(this.#placeOf(from))) {
      const rest = restOf(piece, from);
      if (length === 0) offset = rest.offset;
      if (rest.offset !== offset + length || length === maxBytes) break;
      const { bytes } = partBefore(rest, offset + maxBytes);
      parts.push(bytes);
      length += bytes.length;
    }
    return length === 0 ? { offset: this.#end, bytes: emptyBytes } : { offset, bytes: concatBytes(parts) };
  }

  /** All that it has from an offset on, with a gap between each two pieces. The last one ends at `end`. */
  piecesFrom(from: number): readonly OutputPiece[] {
    const pieces: OutputPiece[] = [];
    for (let at = from; at < this.#end;) {
      const piece = this.pieceFrom(at, Infinity);
      pieces.push(piece);
      at = offsetAfter(piece);
    }
    return pieces;
  }

  /** The first offset from this one on whose byte it lacks. */
  firstMissing(from: number): number {
    return this.#pieces.slice(this.#placeOf(from)).reduce((at, piece) => (piece.offset <= at ? offsetAfter(piece) : at), from);
  }

  /** Index of the first piece that ends after the offset. It searches from the end, where most changes are. */
  #placeOf(offset: number): number {
    return this.#pieces.findLastIndex((piece) => offsetAfter(piece) <= offset) + 1;
  }

  #replace(from: number, to: number, piece?: OutputPiece): void {
    if (from >= to) return;
    const later = this.#pieces.splice(this.#placeOf(from));
    for (const { bytes } of later) this.#size -= bytes.length;
    if (later[0] !== undefined) this.#append(partBefore(later[0], from));
    if (piece !== undefined) this.#append(piece);
    for (const each of later) this.#append(restOf(each, to));
  }

  #append({ offset, bytes }: OutputPiece): void {
    if (bytes.length === 0) return;
    this.#size += bytes.length;
    const last = this.#pieces.at(-1);
    if (last !== undefined && offsetAfter(last) === offset && last.bytes.length + bytes.length <= smallBytes)
      this.#pieces.splice(-1, 1, { offset: last.offset, bytes: concatBytes([last.bytes, bytes]) });
    // A small view would keep all that it was cut from in memory.
    else this.#pieces.push({ offset, bytes: 2 * bytes.length < bytes.buffer.byteLength ? copyBytes(bytes) : bytes });
  }
}
