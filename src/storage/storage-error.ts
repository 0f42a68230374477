import type { HardState } from '../raft/messages.ts';
import type { VoteRecord } from './store.ts';

/**
 * - `damaged`: acknowledged data is missing or changed.
 * - `in_use`: another process has the directory open.
 * - `foreign`: the directory belongs to another node or has another format.
 * - `io`: the disk or the file system reported an error.
 * - `full`: there was no space for a snapshot; nothing else is affected.
 */
type StorageErrorCode = 'damaged' | 'in_use' | 'foreign' | 'io' | 'full';

/** The data directory can't be used. The message says what was found, where, and what to do. */
export class StorageError extends Error {
  override readonly name = 'StorageError';
  readonly code: StorageErrorCode;

  constructor(code: StorageErrorCode, message: string, options?: { cause?: unknown }) {
    super(message, options);
    this.code = code;
  }
}

/** `found` is a short phrase without a full stop. */
export const damaged = (directory: string, found: string, cause?: unknown): StorageError =>
  new StorageError('damaged', `the data directory ${directory} is damaged (${found}).`, { cause });

/** Data is missing or corrupt. `message` is a short phrase that fits into a sentence. */
export class Damage extends Error {
  override readonly name = 'Damage';
  /** The intact part, if only entries or the snapshot are damaged. */
  kept: SalvagedState | undefined;
}

/** The state that a node needs to keep voting: its own promises and the end of its log. */
export interface SalvagedState {
  readonly hardState: HardState;
  readonly votes: readonly VoteRecord[];
}

/**
 * True if a damaged store is set aside and replaced by an empty one, as after a disk loss. Not if the node is alone,
 * because then no other node could repair it.
 */
export const mayBeginAnew = (error: unknown, isAlone: boolean): boolean =>
  !isAlone && error instanceof StorageError && error.code === 'damaged';
