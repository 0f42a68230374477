import type { SeededRandom } from '../../src/core/random.ts';
import type { HardState } from '../../src/raft/messages.ts';
import { StorageError } from '../../src/storage/storage-error.ts';
import type { Checkable, RaftStore, StoredState, VoteRecord, VoteStore } from '../../src/storage/store.ts';
import type { SideFiles } from './side-files.ts';
import type { Timing } from './virtual-engine.ts';

/** An injected failure of a disk, as opposed to a bug. */
export class DiskFailure extends Error {
  override readonly name = 'DiskFailure';
}

export const isDiskFailure = (error: unknown): boolean =>
  error instanceof DiskFailure || (error instanceof StorageError && error.cause instanceof DiskFailure);

/** The stored data with which a node starts. */
export interface OpenedDisk {
  readonly store: RaftStore & VoteStore & Checkable;
  readonly state: StoredState;
  readonly chunks: readonly Uint8Array[];
  readonly votes: readonly VoteRecord[];
}

/** The data that survives a crash. */
export interface Durable {
  readonly hardState: HardState;
  readonly lastIndex: number;
  /** True if the disk has lost no vote and no entry that the node ever acknowledged. */
  readonly isWhole: boolean;
}

/** The disk of a simulated node, with one of two kinds of stores. It outlives the node's processes. */
export interface SimulatedDisk {
  readonly durable: Durable;
  readonly files: SideFiles;
  /** The term of the durable entry that ends at `index`. */
  termAt(index: number): number | undefined;
  /**
   * Opens the store, at once or later. Calls `failed` if the disk failed, or if the store found damage that was not
   * injected.
   */
  open(timing: Timing, ready: (opened: OpenedDisk) => void, failed: (error: unknown) => void): void;
  /** Makes the next write fail. Call it only while the store is open. */
  failNextWrite(error: Error): void;
  /** Makes the next write fail, and every read and write after it, also in later starts. */
  breakAtNextWrite(error: Error): void;
  /** Makes every read fail. Without an error it repairs the disk, also after `breakAtNextWrite`. */
  failReads(error: Error | undefined): void;
  /** Power loss: each write in flight reaches the disk or not. */
  crash(): void;
  /** Ends the process. Written data stays readable, and is lost only if the power fails before it was synced. */
  kill(): void;
  /** Erases the disk. Call it only while the node is down, as with the methods below. */
  lose(random: SeededRandom): void;
  /** Replaces the data by an older copy, from before the last start. */
  revert(random: SeededRandom): void;
  /** Like `lose`, and leaves no trace if this disk can. */
  wipe(random: SeededRandom): void;
  /** Like `wipe`, with a copy of the directory from before the node's first start. */
  blank(random: SeededRandom): void;
  /** Copies the store and the files beside it. The returned function puts them back, once. */
  copy(): () => void;
  /** Flips a bit somewhere. */
  flip(random: SeededRandom): void;
  /** Damages an entry, if there is one. */
  spoil(random: SeededRandom): void;
  /** Damages an entry of a running node. Only a check finds it, or the next start. */
  rot(random: SeededRandom): void;
  /** True until the node starts again. */
  readonly isRotten: boolean;
  /**
   * Changes a committed entry and gives it valid checksums. Returns false if there is none that the node would apply
   * again.
   */
  rewrite(random: SeededRandom): boolean;
}
