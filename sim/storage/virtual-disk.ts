import { concatBytes } from '../../src/core/bytes.ts';
import type { SeededRandom } from '../../src/core/random.ts';
import type { Operation, SlotNumber } from '../../src/storage/engine.ts';
import { Damage } from '../../src/storage/storage-error.ts';
import { flipBit } from './damage.ts';
import { VirtualFiles } from './virtual-files.ts';

/** Bytes of log after which LevelDB writes a table. Far fewer than in reality, so that a short run has both. */
const logBytesPerTable = 32 * 1024;

/**
 * The damaged part: a slot of the guard, the database's log, a file that the database checks on opening, a record with
 * the value of another, or a snapshot.
 */
export type FlipTarget = 'slot' | 'log' | 'table' | 'record' | 'snapshot';

type Slot = Uint8Array | undefined;

/** One change of a batch: a key with its new value, or with none if it is deleted. */
interface Change {
  readonly name: string;
  readonly value: Uint8Array | undefined;
}

/**
 * A disk with a LevelDB, the guard's slots and snapshot files. It keeps both the written data and the data that
 * survives a crash.
 *
 * LevelDB appends batches to a log, and writes the log into tables from time to time. Tables are durable and checked.
 * Of the log, the first `synced` batches are durable. When LevelDB reads its log again, it silently skips a damaged or
 * torn record and those after it in the same block (measured on LevelDB 1.20, docs/decisions/0007).
 */
export class VirtualDisk {
  readonly #tables = new Map<string, Uint8Array>();
  #log: (readonly Change[])[] = [];
  #logBytes = 0;
  #synced = 0;
  readonly files: VirtualFiles;
  /** While this is set, every synced write fails with it. From the first one on, every read does too. */
  writeError: Error | undefined;
  /** While this is set, every read fails with it. */
  readError: Error | undefined;
  /** The slots as they are read. After a kill they may be in memory only. */
  readonly #slots: [Slot, Slot] = [undefined, undefined];
  readonly #durableSlots: [Slot, Slot] = [undefined, undefined];
  readonly #slotsInFlight: [Slot, Slot] = [undefined, undefined];
  #isReadable = true;
  /** True if a table has changed on the disk, while the process still has what it was. */
  isRotten = false;

  constructor(files = new VirtualFiles()) {
    this.files = files;
  }

  /**
   * Opens the database: writes its log into a table, and checks the tables.
   *
   * @throws Damage
   */
  mount(): void {
    if (!this.#isReadable) throw new Damage('the file db/000005.ldb has a damaged block');
    this.#makeTable();
  }

  /**
   * Appends a batch to the log and makes it readable. Returns the position up to which to sync. The bytes are not
   * copied, because a store never changes bytes that it has handed over.
   */
  append(operations: readonly Operation[]): number {
    const batch = operations.map(changeOf);
    this.#log.push(batch);
    for (const { name, value } of batch) this.#logBytes += name.length + (value?.length ?? 0);
    return this.#log.length;
  }

  /** Makes the log durable up to this position. */
  sync(end: number): void {
    this.#synced = Math.max(this.#synced, end);
    if (this.#logBytes >= logBytesPerTable && this.#synced === this.#log.length) this.#makeTable();
  }

  beginSlot(slot: SlotNumber, parts: readonly Uint8Array[]): void {
    this.#slotsInFlight[slot] = concatBytes(parts);
  }

  syncSlot(slot: SlotNumber): void {
    const bytes = this.#slotsInFlight[slot];
    if (bytes === undefined) return;
    this.#slots[slot] = overwrite(this.#slots[slot], bytes);
    this.#durableSlots[slot] = this.#slots[slot];
    this.#slotsInFlight[slot] = undefined;
  }

  /** Makes the slots durable that a killed process left in memory. */
  syncSlots(): void {
    for (const slot of [0, 1] as const) this.#durableSlots[slot] = this.#slots[slot];
  }

  get slots(): readonly [Slot, Slot] {
    return this.#slots;
  }

  /** Reads a value. With `isDurable`, reads the value that survives even the worst crash. */
  get(key: Uint8Array, { isDurable = false } = {}): Uint8Array | undefined {
    const name = nameOf(key);
    for (let at = (isDurable ? this.#synced : this.#log.length) - 1; at >= 0; at--) {
      const change = this.#log[at]?.findLast((step) => step.name === name);
      if (change !== undefined) return change.value;
    }
    return this.#tables.get(name);
  }

  /** All records, sorted by key. */
  records(): readonly (readonly [key: Uint8Array, value: Uint8Array])[] {
    const all = new Map(this.#tables);
    for (const batch of this.#log) apply(batch, all);
    const order = [...all].toSorted(([a], [b]) => (a < b ? -1 : 1));
    return order.map(([name, value]) => [Uint8Array.from(name, (letter) => letter.charCodeAt(0)), value]);
  }

  /** Power loss. Of the unsynced part of the log, and of a write to a slot, any prefix may have reached the disk. */
  crash(random: SeededRandom): void {
    const kept = this.#synced + random.below(this.#log.length - this.#synced + 1);
    this.#log = this.#log.slice(0, kept);
    this.#synced = kept;
    for (const slot of [0, 1] as const) {
      const cached = this.#slots[slot];
      if (cached !== undefined && cached !== this.#durableSlots[slot]) this.#slots[slot] = torn(this.#durableSlots[slot], cached, random);
    }
    this.#endSlots(random);
    this.syncSlots();
    this.files.crash(random);
  }

  /**
   * Ends the process without a power loss. Written data stays readable, and is lost only if the power fails before it
   * was synced.
   */
  kill(random: SeededRandom): void {
    this.#endSlots(random);
  }

  /** Any prefix of a write to a slot may have been written. */
  #endSlots(random: SeededRandom): void {
    for (const slot of [0, 1] as const) {
      const bytes = this.#slotsInFlight[slot];
      if (bytes !== undefined) this.#slots[slot] = torn(this.#slots[slot], bytes, random);
      this.#slotsInFlight[slot] = undefined;
    }
  }

  /** Damages the disk while it isn't open: flips a bit, or lets a write go to the wrong place. */
  flip(random: SeededRandom): FlipTarget {
    const slot = random.below(2) === 0 ? 0 : 1;
    const bytes = this.#slots[slot];
    switch (random.below(6)) {
      case 0:
        if (bytes === undefined || bytes.length === 0) break;
        this.#slots[slot] = flipBit(bytes, random);
        return 'slot';
      case 1:
      case 2:
        if (this.#log.length === 0) break;
        this.#dropRecords(random);
        return 'log';
      case 3:
        if (!this.#misplace(random)) break;
        return 'record';
      case 4:
        if (!this.files.flip(random)) break;
        return 'snapshot';
    }
    this.#isReadable = false;
    return 'table';
  }

  /** Flips a bit in one of the records whose keys match, while the disk isn't open. Returns false if there is none. */
  spoil(isMeant: (key: Uint8Array) => boolean, random: SeededRandom): boolean {
    const keys = this.records().flatMap(([key]) => (isMeant(key) ? [nameOf(key)] : []));
    const name = keys[random.below(Math.max(1, keys.length))];
    if (name === undefined) return false;
    this.#makeTable();
    this.#tables.set(name, flipBit(this.#tables.get(name) ?? new Uint8Array(1), random));
    return true;
  }

  /** Copies the disk, with its writes in flight. The copies share their bytes, which never change. */
  copy(): VirtualDisk {
    const copy = new VirtualDisk(this.files.copy());
    for (const [name, value] of this.#tables) copy.#tables.set(name, value);
    copy.#log = this.#log.slice();
    copy.#logBytes = this.#logBytes;
    copy.#synced = this.#synced;
    copy.#isReadable = this.#isReadable;
    for (const slot of [0, 1] as const) {
      copy.#slots[slot] = this.#slots[slot];
      copy.#slotsInFlight[slot] = this.#slotsInFlight[slot];
      copy.#durableSlots[slot] = this.#durableSlots[slot];
    }
    return copy;
  }

  /** Removes all data. */
  erase(): void {
    this.#tables.clear();
    this.#log = [];
    this.#logBytes = 0;
    this.#synced = 0;
    for (const slot of [0, 1] as const) {
      this.#slots[slot] = undefined;
      this.#durableSlots[slot] = undefined;
      this.#slotsInFlight[slot] = undefined;
    }
    this.files.erase();
    this.#isReadable = true;
  }

  /**
   * Drops one record, or a run of them with those after it in its block. The newest ones could be mistaken for a torn
   * write.
   */
  #dropRecords(random: SeededRandom): void {
    const { length } = this.#log;
    const first = random.below(2) === 0 ? length - 1 - random.below(Math.min(3, length)) : random.below(length);
    const count = random.below(2) === 0 ? 1 : 1 + random.below(length - first);
    this.#log.splice(first, count);
    this.#synced = this.#log.length;
  }

  /** Gives a record the value of another, like a misdirected write. Returns false if there are fewer than two. */
  #misplace(random: SeededRandom): boolean {
    this.#makeTable();
    const names = [...this.#tables.keys()];
    const from = this.#tables.get(names[random.below(names.length)] ?? '');
    const to = names[random.below(names.length)];
    if (from === undefined || to === undefined || this.#tables.get(to) === from) return false;
    this.#tables.set(to, from);
    return true;
  }

  #makeTable(): void {
    for (const batch of this.#log) apply(batch, this.#tables);
    this.#log = [];
    this.#logBytes = 0;
    this.#synced = 0;
  }
}

/** A key as a string of its bytes, which sorts like the key. */
const nameOf = (key: Uint8Array): string => String.fromCharCode(...key);

const changeOf = (operation: Operation): Change => ({
  name: nameOf(operation.key),
  value: operation.type === 'put' ? operation.value : undefined,
});

function apply(batch: readonly Change[], records: Map<string, Uint8Array>): void {
  for (const { name, value } of batch) {
    if (value === undefined) records.delete(name);
    else records.set(name, value);
  }
}

/** Overwrites in place: the rest of a longer value stays behind the new bytes. */
function overwrite(old: Slot, bytes: Uint8Array): Uint8Array {
  return old === undefined || old.length <= bytes.length ? bytes : concatBytes([bytes, old.subarray(bytes.length)]);
}

/** A write that may have ended early. */
function torn(old: Slot, bytes: Uint8Array, random: SeededRandom): Uint8Array {
  const reached = [0, random.below(bytes.length + 1), bytes.length][random.below(3)] ?? 0;
  return overwrite(old, bytes.subarray(0, reached));
}
