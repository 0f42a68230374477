import { copyBytes } from '../../src/core/bytes.ts';
import type { Random } from '../../src/core/random.ts';
import { byText } from '../../src/core/text.ts';
import type { Operation } from '../../src/storage/engine.ts';
import type { HistoryEngine, KeyedValue, KeyRange } from '../../src/storage/history-engine.ts';
import { Damage } from '../../src/storage/storage-error.ts';
import type { Done } from '../../src/storage/store.ts';
import type { Timing } from './virtual-engine.ts';

const textOf = (key: Uint8Array): string => String.fromCodePoint(...key);

const isIn = ([first, last]: KeyRange) => {
  const least = textOf(first);
  const most = textOf(last);
  return (text: string): boolean => text >= least && text <= most;
};

/** The database of a simulated node's history, with its faults. It outlives the node's processes. */
export class HistoryDisk {
  /** `full`: writes fail. `hung`: they wait. `broken`: it doesn't open until it is moved aside. */
  fault: 'none' | 'full' | 'hung' | 'broken' = 'none';
  /** Its node may warn of a fault long afterwards, when it finds the damage. */
  wasHarmed = false;
  readonly #stalled: (() => void)[] = [];
  #values = new Map<string, KeyedValue>();
  /** Values that were replaced or deleted, and are still in the files. */
  #stale = new Map<string, readonly Uint8Array[]>();
  /** The last writes, each with the values that it found. */
  #recent: ReadonlyMap<string, KeyedValue | undefined>[] = [];

  /** All bytes in the files. */
  get contents(): readonly Uint8Array[] {
    return [...[...this.#values.values()].map(([, value]) => value), ...[...this.#stale.values()].flat()];
  }

  /** The engine of one process. A write reaches the disk halfway through its time. */
  openedBy({ later, soon }: Timing): HistoryEngine {
    const change = (job: () => void, done: Done): void =>
      later(() => {
        if (this.fault === 'hung') return void this.#stalled.push(() => change(job, done));
        const error = this.fault === 'full' ? new Error('ENOSPC') : undefined;
        if (error === undefined) job();
        return later(() => done(error));
      });
    return {
      open: (done) => soon(() => done(this.fault === 'broken' ? new Damage('its list of tables is damaged') : undefined)),
      moveAside: (_flaw, done) => change(() => this.wipe(), done),
      listAside: (done) => soon(() => done(undefined, [])),
      write: (operations, done) => change(() => this.#write(operations), done),
      get: (keys, done) =>
        soon(() =>
          done(
            undefined,
            keys.map((key) => this.#values.get(textOf(key))?.[1]),
          ),
        ),
      range: (range, done) => soon(() => done(undefined, this.#range(range))),
      reclaim: (range, done) => change(() => this.#reclaim(range), done),
    };
  }

  wipe(): void {
    this.fault = 'none';
    this.#values = new Map();
    this.#stale = new Map();
    this.#recent = [];
  }

  /** Lets it write again. */
  mend(): void {
    if (this.fault !== 'broken') this.fault = 'none';
    for (const job of this.#stalled.splice(0)) job();
  }

  /** Flips a bit of a value. */
  flip(random: Random): void {
    const [key, value] = [...this.#values.values()][random.below(this.#values.size || 1)] ?? [];
    if (key === undefined || value === undefined) return;
    const damaged = copyBytes(value);
    const at = random.below(value.length);
    damaged[at] = (damaged[at] ?? 0) ^ (1 << random.below(8));
    this.#values.set(textOf(key), [key, damaged]);
  }

  /** Drops one of the last writes and keeps the later ones, as LevelDB does with a damaged record of its log. */
  dropWrite(random: Random): void {
    const [dropped = [], ...later] = this.#recent.slice(random.below(this.#recent.length || 1));
    for (const [text, before] of dropped) if (!later.some((write) => write.has(text))) this.#set(text, before);
    this.#recent = [];
  }

  #write(operations: readonly Operation[]): void {
    const found = new Map(operations.map(({ key }) => [textOf(key), this.#values.get(textOf(key))]));
    for (const [text, before] of found)
      if (before !== undefined) this.#stale.set(text, [...(this.#stale.get(text) ?? []).slice(-1), before[1]]);
    for (const operation of operations)
      this.#set(textOf(operation.key), operation.type === 'put' ? [operation.key, operation.value] : undefined);
    this.#recent = [...this.#recent.slice(-3), found];
  }

  #set(text: string, pair: KeyedValue | undefined): void {
    if (pair === undefined) this.#values.delete(text);
    else this.#values.set(text, pair);
  }

  #range(range: KeyRange): readonly KeyedValue[] {
    const isWanted = isIn(range);
    return [...this.#values]
      .filter(([text]) => isWanted(text))
      .toSorted(([a], [b]) => byText(a, b))
      .map(([, pair]) => pair);
  }

  #reclaim(range: KeyRange): void {
    for (const text of [...this.#stale.keys()].filter(isIn(range))) this.#stale.delete(text);
    // A compaction empties LevelDB's log.
    this.#recent = [];
  }
}
