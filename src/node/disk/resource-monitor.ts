import { failure, type Failure } from '../../core/errors.ts';
import { needsNoRoom } from '../../core/permit.ts';
import { shortageLevels } from '../../replica/disk-room.ts';
import { type Command, growthOf } from '../../state/commands.ts';

export interface ResourceMonitorParts {
  /** The node's name. */
  readonly name: string;
  /** Estimated size of the next snapshot. */
  readonly snapshotBytes: () => number;
  readonly heap: () => HeapStatus;
  /** How short of disk space or memory the voters are (`DiskRoom`). */
  readonly clusterShortage: () => number;
  /** Damage that a check of the store has found. */
  readonly damage: () => string | undefined;
}

/** A node's report on its disk. */
export interface DiskStatus {
  readonly freeBytes: number;
  /** Below this much free space, writes that add data are rejected. */
  readonly neededBytes: number;
  readonly isShort: boolean;
  /** Set in a node's status while a write takes longer than a request may. */
  readonly isHung?: true;
  /** Damage in the store, until the node starts again. */
  readonly damage: string | null;
  /** Damaged stores that were replaced and are kept beside the store. */
  readonly damagedStores: number;
}

/** The memory that is left for JavaScript, and what a node needs besides its state. */
export interface HeapStatus {
  readonly freeBytes: number;
  readonly neededBytes: number;
}

/** Space for the log between two snapshots, and for LevelDB's compactions. */
const leastBytes = 64 * 1024 * 1024;

/**
 * Judges the free disk space and memory of a node. Without space for two more snapshots, or without memory for a
 * larger state, it rejects new keys and tasks, so that it can still elect, read and delete. Otherwise the disks or
 * heaps of all nodes would fill at the same time, and a node can't continue without room in both.
 */
export class ResourceMonitor {
  /** A fault: the disk counts as full, whatever it has free. */
  seemsFull = false;
  /** As last measured. */
  freeBytes = Infinity;
  protected damagedStores = 0;
  readonly #parts: ResourceMonitorParts;

  constructor(parts: ResourceMonitorParts) {
    this.#parts = parts;
  }

  get #space(): Pick<DiskStatus, 'freeBytes' | 'neededBytes'> {
    return { freeBytes: this.seemsFull ? 0 : this.freeBytes, neededBytes: Math.max(leastBytes, 2 * this.#parts.snapshotBytes()) };
  }

  get status(): DiskStatus {
    const { freeBytes: free, neededBytes } = this.#space;
    return {
      freeBytes: free,
      neededBytes,
      isShort: free < neededBytes,
      damage: this.#parts.damage() ?? null,
      damagedStores: this.damagedStores,
    };
  }

  /** The reason why this node rejects the command now, if any. */
  refusalOf(command: Command): Failure | undefined {
    const growth = growthOf(command);
    if (growth === 'little') return undefined;
    // The node may not start again, and LevelDB may end the process when it merges new data with the damaged file.
    if (growth === 'data' && this.#parts.damage() !== undefined)
      return failure(
        'unavailable',
        `the store of ${this.#parts.name} is damaged, so it takes no new keys and tasks: see \`quorate doctor\``,
      );
    if (command.op === 'PutKey' && needsNoRoom(command.key)) return undefined;
    const least = growth === 'data' ? shortageLevels.noNewData : shortageLevels.noResults;
    const why = this.shortage >= least ? this.detail : this.memoryShortage >= least ? this.memoryDetail : undefined;
    if (this.#parts.clusterShortage() >= least) return failure('overloaded', why ?? othersShort);
    // Clients follow the leader, and leave it for this code: otherwise one short disk would end all their writes.
    return why === undefined ? undefined : failure('unavailable', `${why}; other nodes still take them`);
  }

  /** The level of the disk's shortage, of `shortageLevels`. */
  get shortage(): number {
    return shortageOf(this.#space);
  }

  get detail(): string {
    const { freeBytes: free, neededBytes, isShort } = this.status;
    const found = `the disk of ${this.#parts.name} has ${megabytes(free)} free`;
    if (!isShort) return found;
    return `${found} and needs ${megabytes(neededBytes)} for new keys and tasks: delete some, or add disk space`;
  }

  /** The same for memory. */
  get memoryShortage(): number {
    return shortageOf(this.#parts.heap());
  }

  get memoryDetail(): string {
    const { freeBytes: free, neededBytes } = this.#parts.heap();
    const found = `the heap of ${this.#parts.name} has ${megabytes(free)} free`;
    if (free >= neededBytes) return found;
    return `${found} and needs ${megabytes(neededBytes)} for new keys and tasks: delete some, or give Node.js a larger --max-old-space-size`;
  }
}

function shortageOf({ freeBytes, neededBytes }: HeapStatus | DiskStatus): number {
  if (freeBytes < neededBytes / 2) return shortageLevels.noResults;
  return freeBytes < neededBytes ? shortageLevels.noNewData : shortageLevels.none;
}

const othersShort = 'other nodes have no disk space or memory for new keys and tasks: their `/readyz?verbose` says what is full';

const megabytes = (bytes: number): string => `${Math.floor(bytes / 2 ** 20)} MB`;
