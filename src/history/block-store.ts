import { emptyBytes } from '../core/bytes.ts';
import { firstIndex, streaksOf } from '../core/collections.ts';
import type { LogIndex } from '../core/ids.ts';
import type { Logger } from '../core/logger.ts';
import type { Timers } from '../core/time.ts';
import type { Operation } from '../storage/engine.ts';
import type { HistoryEngine, KeyedValue } from '../storage/history-engine.ts';
import { call, type Routine } from '../storage/routine.ts';
import { Damage } from '../storage/storage-error.ts';
import type { RecordPosition } from '../tasks/history-records.ts';
import {
  type Block,
  groupsOf,
  intactValue,
  keysInSummaries,
  type PackedRecords,
  packHistory,
  type RunChoice,
  type TimedStretch,
  unpackHistory,
} from '../wire/history-block.ts';
import { unpackFields } from '../wire/history-runs.ts';
import { floorCauses, type HistoryFloor } from '../wire/history.ts';
import { pack } from '../wire/pack.ts';
import { type BlockHead, decodeBlockHead, encodeBlockHead, headOfBlock, joinedHeads } from './block-head.ts';
import { KeyIndex } from './key-index.ts';
import { allKeysOf, deleting, historyKey, numberInKey, putting } from './keys.ts';
import type { HistoryLimits } from './limits.ts';
import { byPosition, clipped, uncovered, unionOf } from './stretches.ts';

export interface BlockStoreParts {
  readonly engine: HistoryEngine;
  readonly limits: HistoryLimits;
  readonly timers: Pick<Timers, 'defer'>;
  readonly logger: Logger;
}

/** The record that every write renews. */
interface Control {
  readonly clusterId: string;
  readonly floor: HistoryFloor;
  /** No block has a record that the log has erased up to this index. */
  readonly erasedIndex: LogIndex;
  /** Blocks whose deleted or replaced values may still be in the files. */
  readonly stale: readonly number[];
}

/** Rises with every change of the layout. */
const format = 1;

const firstControl = (clusterId: string): Control => ({
  clusterId,
  floor: { position: 0, ts: 0, cause: 'age' },
  erasedIndex: 0,
  stale: [],
});

const encodeControl = ({ clusterId, floor, erasedIndex, stale }: Control): Uint8Array =>
  pack([format, clusterId, floor.position, floor.ts, floor.cause, erasedIndex, stale]);

export function decodeControl(value: Uint8Array | undefined): Control {
  const fields = value && unpackFields(value);
  if (fields?.number() !== format) throw new Damage('its control record is damaged, or of another release');
  const clusterId = fields.text();
  const floor = { position: fields.number(), ts: fields.number(), cause: fields.word(floorCauses) };
  return { clusterId, floor, erasedIndex: fields.number(), stale: fields.list().map(Number) };
}

/** A block that is ready to be written. */
interface Written {
  readonly head: BlockHead;
  readonly parts: readonly PackedRecords<Uint8Array | undefined>[];
}

/** Bytes of an entry of the index. */
const entryBytes = 4;
/** Approximate bytes of a block's head and keys. */
const headBytes = 100;

function written(block: Block, number: number): Written {
  const packed = packHistory(block.records);
  const bytes = packed.summaries.length + packed.large.length + entryBytes * block.records.length;
  return { head: headOfBlock(block, number, Math.max(bytes, headBytes)), parts: [packed] };
}

/** The salvage of a damaged history relies on this order. */
const putsOf = ({ head, parts }: Written): readonly Operation[] => [
  putting(historyKey('head', head.number), encodeBlockHead(head)),
  putting(historyKey('summaries', head.number), ...parts.map(({ summaries }) => summaries)),
  putting(historyKey('large', head.number), ...parts.map(({ large }) => large ?? emptyBytes)),
];

/**
 * The blocks on a node's disk. It covers exactly the positions that their heads name. So a block that is lost in any
 * way leaves a gap, and nothing is missing silently.
 *
 * Reads may run at any time. Of the routines that write, the caller runs one at a time. After an error of one, it calls
 * `open` again.
 */
export class BlockStore {
  readonly #parts: BlockStoreParts;
  readonly #index: KeyIndex;
  #control = firstControl('');
  /** In order, without overlaps. The list is replaced and never changes, so that a reader can keep it. */
  #heads: readonly BlockHead[] = [];
  #covered: readonly TimedStretch[] = [];
  #bytes = 0;
  #nextNumber = 0;
  /** Blocks that no longer count. The next write deletes them. */
  #discarded: number[] = [];
  /** The list of heads at which the index had nothing to do. */
  #indexed: readonly BlockHead[] | undefined;

  constructor(parts: BlockStoreParts) {
    this.#parts = parts;
    this.#index = new KeyIndex(parts.engine, parts.limits);
  }

  get heads(): readonly BlockHead[] {
    return this.#heads;
  }

  get covered(): readonly TimedStretch[] {
    return this.#covered;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get control(): Control {
    return this.#control;
  }

  get hasLeftovers(): boolean {
    return this.#discarded.length + this.#control.stale.length > 0;
  }

  get isIndexed(): boolean {
    return this.#indexed === this.#heads;
  }

  headAt(position: RecordPosition): BlockHead | undefined {
    const head = this.#heads[firstIndex(this.#heads.length, (at) => (this.#heads[at]?.to ?? 0) > position)];
    return head !== undefined && head.from <= position ? head : undefined;
  }

  /** The parts of a stretch that are neither here nor below the floor. */
  lacking(stretch: TimedStretch): readonly TimedStretch[] {
    const { position, ts } = this.#control.floor;
    return uncovered(stretch, [{ from: 0, to: position, firstTs: 0, lastTs: ts }, ...this.#covered]);
  }

  /** The parts of these blocks that are new here, in order. */
  newIn(blocks: readonly Block[]): readonly Block[] {
    return blocks.flatMap((block) => this.lacking(block).map((part) => clipped(block, part))).toSorted(byPosition);
  }

  // Opening.

  /** Opens the database of a cluster, or of one that it continues. @throws Damage if it is broken or another's. */
  *open(clusterId: string, formerIds: readonly string[] = []): Routine<void> {
    const { engine } = this.#parts;
    yield* call<void>((done) => engine.open(done));
    const found = yield* call<readonly KeyedValue[]>((done) => engine.range(allKeysOf('head'), done));
    const [value] = yield* this.#get([historyKey('control')]);
    const control = value === undefined && found.length === 0 ? firstControl(clusterId) : decodeControl(value);
    if (![clusterId, ...formerIds].includes(control.clusterId)) throw new Damage(`it belongs to the cluster ${control.clusterId}`);
    const afterShelves = yield* this.#index.load();
    const intact = found.flatMap(([key, head]) => intactValue(key, head) ?? []).map(decodeBlockHead);
    const heads: BlockHead[] = [];
    // If LevelDB has dropped a write, a block that it deleted is back.
    for (const head of intact.toSorted(byPosition)) if (head.from >= (heads.at(-1)?.to ?? control.floor.position)) heads.push(head);
    const numbers = new Set(heads.map(({ number }) => number));
    this.#discarded = found.map(([key]) => numberInKey(key)).filter((number) => !numbers.has(number));
    this.#nextNumber = intact.reduce((next, { number }) => Math.max(next, number + 1), Math.max(this.#nextNumber, afterShelves));
    this.#control = { ...control, clusterId };
    this.#setHeads(heads);
  }

  /** Stops showing its blocks, because the database is about to be moved aside. */
  forget(): void {
    this.#control = firstControl(this.#control.clusterId);
    this.#setHeads([]);
  }

  // Reading.

  /** Those of the blocks that may have one of the keys. */
  *withKeys(heads: readonly BlockHead[], keys: readonly string[]): Routine<readonly BlockHead[]> {
    const chosen = yield* this.#index.choose(heads, keys);
    if (chosen.some(({ number }) => !this.#index.isClosed(number) && !this.#index.isInMemory(number))) this.#indexed = undefined;
    return chosen;
  }

  /** Undefined if the block is gone or damaged. It may have grown since its head was taken. */
  *read(head: BlockHead, full: boolean, choice?: RunChoice): Routine<Block | undefined> {
    const packed = yield* this.readPacked(head, full);
    return packed && clipped({ ...head, records: unpackHistory(packed, choice) }, head);
  }

  /** Discards the block if it is damaged. */
  *readPacked({ number }: BlockHead, full: boolean): Routine<PackedRecords<Uint8Array | undefined> | undefined> {
    const [summaries, large] = yield* this.#get([historyKey('summaries', number), ...(full ? [historyKey('large', number)] : [])]);
    if (summaries !== undefined && (large !== undefined || !full)) return { summaries, large };
    if (this.#discard((head) => head.number === number) > 0)
      this.#parts.logger.error({ block: number }, 'a block of the history is damaged, and is now a gap: check the disk');
    return undefined;
  }

  /** Intact values. */
  *#get(keys: readonly Uint8Array[]): Routine<readonly (Uint8Array | undefined)[]> {
    try {
      const values = yield* call<readonly (Uint8Array | undefined)[]>((done) => this.#parts.engine.get(keys, done));
      return keys.map((key, at) => intactValue(key, values[at]));
    } catch (error) {
      if (error instanceof Damage) return [];
      throw error;
    }
  }

  // Writing.

  /**
   * Writes new blocks, from which the erasures up to `erasedIndex` are removed. The first one is appended to a small
   * block before it, so that records which come slowly still make few blocks.
   */
  *add(blocks: readonly Block[], erasedIndex: LogIndex): Routine<void> {
    const all: Written[] = [];
    for (const block of blocks) {
      // Heartbeats pass between two blocks.
      if (all.length > 0) yield (resume) => this.#parts.timers.defer(resume);
      const next = (all.length === 0 ? yield* this.#appended(block) : undefined) ?? written(block, this.#nextNumber++);
      this.#index.add(next.head.number, [...block.records.map(({ id }) => id), ...groupsOf(block.records)]);
      all.push(next);
    }
    yield* this.#put(all, { erasedIndex: Math.min(erasedIndex, this.#control.erasedIndex) });
  }

  *#appended(block: Block): Routine<Written | undefined> {
    const { blockBytes, blockRecords } = this.#parts.limits;
    const before = this.headAt(block.from - 1);
    if (before === undefined || !this.#index.isInMemory(before.number)) return undefined;
    if (before.bytes >= blockBytes / 2 || block.to - before.from > blockRecords) return undefined;
    const packed = yield* this.readPacked(before, true);
    const { head, parts } = written(block, before.number);
    return packed && { head: joinedHeads(before, head), parts: [packed, ...parts] };
  }

  /** Replaces a block by a part of it. A `floor` rises in the same write. */
  *replace({ number }: BlockHead, part: Block, floor = this.#control.floor): Routine<void> {
    yield* this.#put([written(part, number)], { floor, stale: [...this.#control.stale, number] });
  }

  /** Deletes the blocks below a new floor, which lies within none. */
  *raiseFloor(floor: HistoryFloor): Routine<void> {
    this.#control = { ...this.#control, floor };
    yield* this.remove(({ to }) => to <= floor.position);
  }

  *remove(isGone: (head: BlockHead) => boolean): Routine<void> {
    this.#discard(isGone);
    yield* this.#write(this.#index.keepOnly(this.#heads));
  }

  *noteErased(erasedIndex: LogIndex): Routine<void> {
    yield* this.#write([], { erasedIndex });
  }

  /** Removes some leftovers from the files. */
  *reclaim(): Routine<void> {
    const numbers = this.#control.stale.toSorted((a, b) => a - b);
    const [near = [], ...others] = streaksOf(numbers, (before, number) => number - before <= this.#parts.limits.shelfBlocks);
    for (const kind of near.length === 0 ? [] : (['large', 'summaries'] as const))
      yield* call<void>((done) => this.#parts.engine.reclaim([historyKey(kind, near[0]), historyKey(kind, near.at(-1))], done));
    yield* this.#write([], { stale: others.flat() });
  }

  /** Brings the index up to date for one shelf. */
  *index(): Routine<void> {
    const index = this.#index;
    const isFull = (block: number): boolean => index.shelfOf(block) < index.shelfOf(this.#nextNumber - 1);
    const next = this.#heads.find(({ number }) => !index.isClosed(number) && (isFull(number) || !index.isInMemory(number)));
    if (next === undefined) {
      this.#indexed = this.#heads;
      return;
    }
    const shelf = index.shelfOf(next.number);
    for (const head of this.#heads.filter(({ number }) => index.shelfOf(number) === shelf && !index.isInMemory(number))) {
      const packed = yield* this.readPacked(head, false);
      if (packed !== undefined) index.add(head.number, keysInSummaries(packed.summaries));
    }
    if (isFull(next.number)) yield* index.close(shelf, (operations) => this.#write(operations));
  }

  *#put(blocks: readonly Written[], changes: Partial<Control>): Routine<void> {
    yield* this.#write(blocks.flatMap(putsOf), changes);
    const numbers = new Set(blocks.map(({ head }) => head.number));
    this.#discarded = this.#discarded.filter((number) => !numbers.has(number));
    this.#setHeads([...this.#heads.filter(({ number }) => !numbers.has(number)), ...blocks.map(({ head }) => head)].toSorted(byPosition));
  }

  *#write(operations: readonly Operation[], changes: Partial<Control> = {}): Routine<void> {
    const gone = this.#discarded.splice(0);
    const deletions = gone.flatMap((number) => (['head', 'summaries', 'large'] as const).map((kind) => deleting(historyKey(kind, number))));
    const control = { ...this.#control, ...changes, stale: [...(changes.stale ?? this.#control.stale), ...gone] };
    const batch = [...deletions, ...operations, putting(historyKey('control'), encodeControl(control))];
    yield* call<void>((done) => this.#parts.engine.write(batch, done));
    this.#control = control;
  }

  #discard(isGone: (head: BlockHead) => boolean): number {
    const gone = this.#heads.filter(isGone);
    for (const { number } of gone) this.#discarded.push(number);
    this.#setHeads(this.#heads.filter((head) => !isGone(head)));
    return gone.length;
  }

  #setHeads(heads: readonly BlockHead[]): void {
    this.#heads = heads;
    this.#covered = unionOf(heads);
    this.#bytes = heads.reduce((sum, { bytes }) => sum + bytes, 0);
  }
}
