import type { Operation } from './engine.ts';
import type { Done } from './store.ts';

export type KeyedValue = readonly [key: Uint8Array, value: Uint8Array];

/** The keys `first <= key <= last`. */
export type KeyRange = readonly [first: Uint8Array, last: Uint8Array];

/** `damaged`: parts of the database can't be read. `wrong`: its records must not be used. */
export type HistoryFlaw = 'damaged' | 'wrong';

/**
 * The disk as the history needs it: an ordered map with atomic batches. Each callback is called once, asynchronously.
 * Its error is a `Damage` if the database itself is broken.
 */
export interface HistoryEngine {
  /** Opens or creates the database. After a failed write it must be opened again. */
  open(done: Done): void;
  /** Closes the database, and puts it out of the way. If it is only `damaged`, the next `open` may salvage blocks. */
  moveAside(flaw: HistoryFlaw, done: Done): void;
  /** The names of the databases that were moved aside, and that no one has deleted. */
  listAside(done: (error: Error | undefined, names: readonly string[]) => void): void;
  /** Applies all operations or none, and syncs them. */
  write(operations: readonly Operation[], done: Done): void;
  /** The values as they were at one moment. */
  get(keys: readonly Uint8Array[], done: (error: Error | undefined, values: readonly (Uint8Array | undefined)[]) => void): void;
  range(range: KeyRange, done: (error: Error | undefined, found: readonly KeyedValue[]) => void): void;
  /** Removes the replaced and deleted values of these keys from the files. */
  reclaim(range: KeyRange, done: Done): void;
}
