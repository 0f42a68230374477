import type { LogIndex } from '../core/ids.ts';
import type { Routine } from '../storage/routine.ts';
import type { RecordPosition } from '../tasks/history-records.ts';
import type { BlockHead } from './block-head.ts';
import { withoutErased } from './coverage.ts';
import type { HistoryContext } from './ports.ts';

/** Blocks that the daily check reads between two pauses. */
const checkedAtOnce = 8;

/**
 * Rewrites the blocks that have erased records. Once a day it reads all blocks, which finds damage while peers still
 * have the records. It works in small steps, so that flushes come in between.
 */
export class Sweeper {
  readonly #context: HistoryContext;
  /** The erasures up to an index that are being carried out, and the numbers of the blocks that are left. */
  #erasing: { readonly index: LogIndex; readonly blocks: number[] } | undefined;
  #check: { readonly from: RecordPosition; readonly atMs: number };

  constructor(context: HistoryContext) {
    this.#context = context;
    this.#check = { from: 0, atMs: context.clock.monotonicMs() + context.limits.checkMs };
  }

  get isErasing(): boolean {
    return this.#context.store.control.erasedIndex < this.#context.state().history.erasedIndex;
  }

  get isCheckDue(): boolean {
    return this.#context.clock.monotonicMs() >= this.#check.atMs;
  }

  *erase(): Routine<void> {
    const { store, state } = this.#context;
    // After an error it begins again, because the store may then have other blocks.
    let erasing = this.#erasing;
    this.#erasing = undefined;
    if (erasing === undefined) {
      const { erasures, erasedIndex } = state().history;
      const ids = [...erasures].flatMap(([id, { index }]) => (index > store.control.erasedIndex ? id : []));
      erasing = { index: erasedIndex, blocks: (yield* store.withKeys(store.heads, ids)).map(({ number }) => number) };
    }
    const next = erasing.blocks.pop();
    if (next === undefined) return yield* store.noteErased(erasing.index);
    const head = store.heads.find(({ number }) => number === next);
    if (head !== undefined) yield* this.#sweep(head);
    this.#erasing = erasing;
    return undefined;
  }

  *check(): Routine<void> {
    const { store, clock, limits } = this.#context;
    const heads = store.heads.filter(({ from }) => from >= this.#check.from).slice(0, checkedAtOnce);
    const last = heads.at(-1);
    this.#check = { from: last?.to ?? 0, atMs: clock.monotonicMs() + (last === undefined ? limits.checkMs : limits.lookMs) };
    for (const head of heads) yield* this.#sweep(head);
  }

  *#sweep(head: BlockHead): Routine<void> {
    const { store, state } = this.#context;
    const block = yield* store.read(head, true);
    if (block === undefined) return;
    const rest = withoutErased(block, state().history);
    if (rest.records.length < block.records.length) yield* store.replace(head, rest);
  }
}
