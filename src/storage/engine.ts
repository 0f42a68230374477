import type { Done, CheckPace } from './store.ts';

/** One step of a write to the database. */
export type Operation =
  { readonly type: 'put'; readonly key: Uint8Array; readonly value: Uint8Array } | { readonly type: 'del'; readonly key: Uint8Array };

export interface AppendOptions {
  readonly sync: boolean;
  readonly canWait?: boolean;
}

/** One of the guard's two slots. */
export type SlotNumber = 0 | 1;

/**
 * The disk as the store needs it: an ordered map with atomic batches, like LevelDB; two guard slots; and files for
 * snapshots.
 *
 * Each callback is called once, asynchronously. `src/storage/level-engine.ts` implements it with LevelDB and files. The
 * simulator's engine loses and damages what a real disk may.
 */
export interface StorageEngine {
  /**
   * Applies all operations or none. With `sync` they are on stable storage when `done` is called without an error.
   * Without it a crash may undo them, even after a later write with `sync`, if LevelDB has begun a new log in between.
   */
  write(operations: readonly Operation[], options: { readonly sync: boolean }, done: Done): void;
  /**
   * Overwrites a slot with the parts in order; on stable storage when `done` is called without an error. A crash may
   * leave any mixture of old and new bytes.
   */
  writeSlot(slot: SlotNumber, parts: readonly Uint8Array[], done: Done): void;
  get(key: Uint8Array, done: (error: Error | undefined, value: Uint8Array | undefined) => void): void;
  /** Passes on every record in key order. An exception from `take` ends the scan and becomes its error. */
  scan(take: (key: Uint8Array, value: Uint8Array) => void, done: Done): void;
  /**
   * Syncs both slots, then reads them; undefined for a slot that was never written. Without the sync, the bytes may be
   * only in memory, where a killed process left them.
   */
  readSlots(done: (error: Error | undefined, slots: readonly [Uint8Array | undefined, Uint8Array | undefined]) => void): void;
  /**
   * Appends to a file, and creates it if needed. With `sync` the whole file and its name are on stable storage when
   * `done` is called without an error. With `canWait` it leaves the last space for the log, and fails as on a
   * full disk.
   */
  appendFile(name: string, parts: readonly Uint8Array[], options: AppendOptions, done: Done): void;
  /** Reads `length` bytes from `offset` on; fewer at the end of the file, none if it doesn't exist. */
  readFile(name: string, offset: number, length: number, done: (error: Error | undefined, bytes: Uint8Array) => void): void;
  /** Like `readFile`, but reads from the disk itself, where data may have changed since it was cached. */
  readAtRest(name: string, offset: number, length: number, done: (error: Error | undefined, bytes: Uint8Array) => void): void;
  /** Checks the database's files as they are on the disk. Fails with Damage. */
  checkDatabase(pace: CheckPace, done: Done): void;
  listFiles(done: (error: Error | undefined, names: readonly string[]) => void): void;
  /** Deletes a file. A crash may bring it back. */
  removeFile(name: string, done: Done): void;
  /** Frees the space of what was deleted between two keys, in the background. */
  reclaim(first: Uint8Array, last: Uint8Array): void;
  /** Runs a job soon, for results that need no disk but must still be asynchronous. */
  defer(job: () => void): void;
  /** Waits for background work. Nothing may be called afterwards. */
  close(): Promise<void>;
}
