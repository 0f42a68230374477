import { copyBytes } from '../../core/bytes.ts';
import { maxOutputBytes, maxProgress, maxProgressNoteLength, shortOutputBytes } from '../../state/bounds.ts';
import { AttemptOutput } from '../../wire/attempt-output.ts';
import { offsetAfter, type OutputPiece, pieceOf, restOf, textOfPiece } from '../../wire/output.ts';
import { checkUsage, copied } from '../arguments.ts';
import type { TaskBeatOptions, Usage } from '../types.ts';

/** The news that one renewal of a lease carries. */
interface Told extends Pick<TaskBeatOptions, 'note' | 'output'> {
  readonly progress: number | undefined;
  /** To call once the cluster has it. */
  readonly onTaken: () => void;
}

const lastWordsBytes = 256;

/** The progress, output and usage of one attempt, on their way from its handler to the cluster. */
export class AttemptUpdates {
  #progress: number | undefined;
  #note: string | undefined;
  #usage: Usage | undefined;
  /** The output that the cluster doesn't have yet. Made on first use. */
  #output: AttemptOutput | undefined;
  /** The end of the output that a node has taken. */
  #lastWords: OutputPiece | undefined;
  /** Counts the changes, and those that the cluster has. */
  #changes = 0;
  #taken = 0;
  /** The last answer of the node: it is crowded, and no one follows the output. */
  isUnhurried = false;
  /** The model whose answer is the result. */
  model: string | undefined;

  /** True if something has changed that the cluster doesn't have. */
  get isFresh(): boolean {
    return this.#taken < this.#changes || (this.untaken > 0 && !this.waitsForRenewal);
  }

  /** True if the output goes with the next regular renewal, and needs no upload of its own. */
  get waitsForRenewal(): boolean {
    return this.isUnhurried && this.untaken <= shortOutputBytes;
  }

  /** Bytes of output that the cluster doesn't have, as far as one heartbeat carries them. */
  get untaken(): number {
    return Math.min(this.#output?.size ?? 0, maxOutputBytes);
  }

  /** True if the output needs more than one heartbeat. */
  get isBehind(): boolean {
    return this.#output !== undefined && offsetAfter(this.#output.pieceFrom(0)) < this.#output.end;
  }

  /** Drops the output that one heartbeat can't carry, and keeps its end. */
  skipAhead(): void {
    this.#output?.dropHead();
  }

  /**
   * For the end of a run. The node that took the output may have crashed before the log had it. The last words tell
   * another node how long the output was, so that readers get a gap for the rest.
   */
  repeatLastWords(): void {
    if (this.#lastWords !== undefined && this.#output?.size === 0) this.#output.add(this.#lastWords);
  }

  get usage(): Usage | undefined {
    return this.#usage;
  }

  /** @throws QuorateError if an amount or a unit is not valid. */
  setUsage(totals: Usage): void {
    const usage = { ...this.#usage, ...copied(totals) };
    checkUsage(usage);
    this.#usage = usage;
  }

  /** @throws QuorateError if an amount or a unit is not valid. */
  addUsage(amounts: Usage): void {
    checkUsage(amounts);
    this.setUsage(Object.fromEntries(Object.entries(amounts).map(([unit, amount]) => [unit, amount + (this.#usage?.[unit] ?? 0)])));
  }

  setProgress(fraction: unknown, given: unknown): void {
    // A node would reject text, as from `toFixed`, and NaN, as from 0 / 0, and the lease would be lost.
    const progress = Number(fraction);
    // So would half of a surrogate pair, as `slice` may leave of an emoji.
    const note = typeof given === 'string' ? given.slice(0, maxProgressNoteLength).replaceAll(/\p{Cs}/gu, '\uFFFD') : undefined;
    if (!(Math.abs(progress) <= maxProgress) || (progress === this.#progress && note === this.#note)) return;
    this.#progress = progress;
    this.#note = note;
    this.#changes++;
  }

  write(text: string): void {
    if (text === '') return;
    this.#output ??= new AttemptOutput();
    this.#output.add(pieceOf(this.#output.end, text));
    if (!this.isUnhurried) this.#changes++;
  }

  /** Each renewal repeats the progress, because a new leader doesn't know it. */
  tell({ hasOutput = true } = {}): Told {
    const piece = hasOutput && this.untaken > 0 ? this.#output?.pieceFrom(0) : undefined;
    const changes = this.#changes;
    return {
      progress: this.#progress,
      note: this.#note,
      output: piece && { offset: piece.offset, text: textOfPiece(piece) },
      onTaken: () => {
        this.#taken = Math.max(this.#taken, changes);
        if (piece === undefined) return;
        this.#output?.dropBefore(offsetAfter(piece));
        const { offset, bytes } = restOf(piece, offsetAfter(piece) - lastWordsBytes);
        this.#lastWords = { offset, bytes: copyBytes(bytes) };
      },
    };
  }
}
