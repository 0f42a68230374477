import type { SeededRandom } from '../../src/core/random.ts';
import { type DiskImage, emptyDisk, MemoryStore } from '../../src/storage/memory-store.ts';
import { markerName, openingIn, openingText } from '../../src/storage/start-files.ts';
import { rewriteOne } from './damage.ts';
import { SideFiles } from './side-files.ts';
import type { Durable, OpenedDisk, SimulatedDisk } from './simulated-disk.ts';
import type { Timing } from './virtual-engine.ts';

/** A disk with the store in memory: faster, but without the production store's records. */
export class MemoryDisk implements SimulatedDisk {
  readonly files = new SideFiles();
  readonly #random: SeededRandom;
  #image: DiskImage = emptyDisk;
  #store: MemoryStore | undefined;
  #brokenBy: Error | undefined;

  constructor(random: SeededRandom) {
    this.#random = random;
  }

  get durable(): Durable {
    const { hardState, entries, compactedIndex } = this.#store?.durable ?? this.#image;
    return { hardState, lastIndex: entries.at(-1)?.index ?? compactedIndex, isWhole: hardState.rejoining === 0 };
  }

  termAt(index: number): number | undefined {
    const { entries, compactedIndex, compactedTerm } = this.#store?.durable ?? this.#image;
    return index === compactedIndex ? compactedTerm : entries.findLast((entry) => entry.index === index)?.term;
  }

  open({ later }: Timing, ready: (opened: OpenedDisk) => void, failed: (error: unknown) => void): void {
    if (this.#brokenBy !== undefined) return failed(this.#brokenBy);
    // Like the production store, it begins from scratch if it is older than its marker.
    if (this.#image.boot < (openingIn(this.files.texts.get(markerName))?.boot ?? 0)) this.lose();
    const store = new MemoryStore(this.#image, later);
    this.files.texts.set(markerName, openingText({ life: 1, boot: store.boot }));
    this.#store = store;
    return ready({ store, state: store.state, chunks: this.#image.snapshot?.chunks ?? [], votes: this.#image.votes });
  }

  failNextWrite(error: Error): void {
    this.#store?.failNextWrite(error);
  }

  breakAtNextWrite(error: Error): void {
    this.#brokenBy = error;
    this.failNextWrite(error);
  }

  crash(): void {
    if (this.#store === undefined) return;
    this.#image = this.#store.crash(this.#random.below(this.#store.inFlight + 1));
    this.#store = undefined;
  }

  /** This store reads only when it opens, so reads can't fail later. */
  failReads(error: Error | undefined): void {
    if (error !== undefined || this.#brokenBy === undefined) return;
    this.#brokenBy = undefined;
    this.#store?.failNextWrite(undefined);
  }

  /** There is no cache that a power loss would erase, so killing has the same effect. */
  kill(): void {
    this.crash();
  }

  /** This disk always leaves a trace. */
  wipe(): void {
    this.lose();
  }

  blank(): void {
    this.lose();
  }

  lose(): void {
    const rejoining = 1 + this.#random.below(2 ** 31);
    this.#image = { ...emptyDisk, boot: this.#image.boot, hardState: { ...emptyDisk.hardState, rejoining } };
  }

  /** There are no older copies, so all data is lost. */
  revert(): void {
    this.lose();
  }

  copy(): () => void {
    const image = this.#image;
    const putFilesBack = this.files.copy();
    return () => {
      this.#image = image;
      putFilesBack();
    };
  }

  /** There are no records to damage, so all data is lost. */
  flip(): void {
    this.lose();
  }

  /** Has the same effect as with the production store: the node keeps its votes and knows the end of its log. */
  spoil(): void {
    const { boot, hardState, entries, votes } = this.#image;
    const last = entries.at(-1);
    if (last === undefined || hardState.rejoining > 0) return;
    const held = hardState.held ?? { index: last.index, term: last.term };
    const rejoining = -1 - this.#random.below(2 ** 31);
    this.#image = { ...emptyDisk, boot, votes, hardState: { ...hardState, commitIndex: 0, rejoining, held } };
  }

  /** Memory holds no data at rest. */
  rot(): void {}

  get isRotten(): boolean {
    return false;
  }

  rewrite(random: SeededRandom): boolean {
    const suffix = rewriteOne(this.#image, random);
    if (suffix === undefined) return false;
    this.#image = { ...this.#image, entries: [...this.#image.entries.slice(0, -suffix.length), ...suffix] };
    return true;
  }
}
