import { getHeapSpaceStatistics, getHeapStatistics } from 'node:v8';
import type { Clock } from '../core/clock.ts';
import { systemClock } from '../core/system-time.ts';
import { failure, type Failure } from '../core/errors.ts';
import type { Logger } from '../core/logger.ts';
import { damagedStores, freeBytes, keepReserve } from '../storage/node-store.ts';
import type { Command } from '../state/commands.ts';
import type { ClusterState } from '../state/state.ts';
import { refusedFrom } from './growth.ts';
import { bytesOfState } from '../state/state-bytes.ts';

interface DiskSpaceParts {
  readonly dataDir: string;
  /** The node's name. */
  readonly name: string;
  /** Estimated size of the next snapshot. */
  readonly snapshotBytes: () => number;
  readonly heap: () => HeapStatus;
  /** How short of disk space or memory the voters are (`DiskRoom`). */
  readonly clusterShortage: () => number;
  /** Damage that a check of the store has found. */
  readonly damage: () => string | undefined;
  readonly logger: Logger;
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

const lookMs = 1_000;
/** With this much free space, the next look comes ten times as late: no disk is filled as fast. */
const calmBytes = 32 * 1024 * 1024 * 1024;
/** Space for the log between two snapshots, and for LevelDB's compactions. */
const leastBytes = 64 * 1024 * 1024;
/** If less than this is free, a reserve is set aside, as long as there is space for it. */
const ampleBytes = 1024 * 1024 * 1024;

/** Memory for requests, and the part of the heap that only new objects use. */
const [leastHeapBytes, youngBytes] = [64 * 1024 * 1024, 48 * 1024 * 1024];
const heapLookMs = 100;

/** The memory that is left for JavaScript, and what a node needs besides its state. */
interface HeapStatus {
  readonly freeBytes: number;
  readonly neededBytes: number;
}

/** The limit that a flag gives, or 0. V8 tells only its sum with the part for new objects, which varies by release. */
const givenBytes =
  2 ** 20 * Number(/.*--max[-_]old[-_]space[-_]size=(\d+)/.exec([process.env['NODE_OPTIONS'], ...process.execArgv].join(' '))?.[1] ?? 0);

/** Size of the heap without new objects, which falls only when all garbage is collected, and its limit. */
function oldHeap(): { readonly usedBytes: number; readonly limitBytes: number } {
  const spaces = getHeapSpaceStatistics().filter(({ space_name: name }) => !name.startsWith('new_'));
  const usedBytes = spaces.reduce((sum, space) => sum + space.space_used_size, 0);
  return { usedBytes, limitBytes: givenBytes || getHeapStatistics().heap_size_limit - youngBytes };
}

/**
 * Measures the heap, at most every 100 ms because that takes as long as a tenth of a write. The state counts twice,
 * because a node that falls behind holds the leader's beside its own.
 *
 * Garbage counts as used, but V8 collects it before it fills half of what is free. Deleted data doesn't count: a node
 * that rejects writes may not collect it for minutes.
 */
export function heapWatch(state: () => ClusterState, measure = oldHeap, clock: Pick<Clock, 'monotonicMs'> = systemClock): () => HeapStatus {
  let status: HeapStatus = { freeBytes: Infinity, neededBytes: 0 };
  let last = { atMs: -Infinity, usedBytes: 0, stateBytes: 0, deletedBytes: 0 };
  return () => {
    const atMs = clock.monotonicMs();
    if (atMs < last.atMs + heapLookMs) return status;
    const [{ usedBytes, limitBytes }, stateBytes] = [measure(), bytesOfState(state())];
    const deletedBytes = usedBytes < last.usedBytes ? 0 : last.deletedBytes + Math.max(0, last.stateBytes - stateBytes);
    last = { atMs, usedBytes, stateBytes, deletedBytes };
    const takenBytes = Math.max(usedBytes - deletedBytes, 2 * stateBytes);
    status = { freeBytes: Math.max(0, limitBytes - takenBytes), neededBytes: neededOf(limitBytes) };
    return status;
  };
}

const neededOf = (limitBytes: number): number => Math.max(leastHeapBytes, 0.15 * limitBytes);

/** The memory of a state, and the most that it may take before this node rejects new keys and tasks. */
export function stateMemory(state: ClusterState): { readonly bytes: number; readonly limitBytes: number } {
  const { limitBytes } = oldHeap();
  return { bytes: bytesOfState(state), limitBytes: Math.floor((limitBytes - neededOf(limitBytes)) / 2) };
}

/**
 * Watches the free disk space and memory of a node. Without space for two more snapshots, or without memory for a
 * larger state, it rejects new keys and tasks, so that it can still elect, read and delete. Otherwise the disks or
 * heaps of all nodes would fill at the same time, and a node can't continue without room in both.
 */
export class DiskSpace {
  /** A fault: the disk counts as full, whatever it has free. */
  seemsFull = false;
  readonly #parts: DiskSpaceParts;
  #timer: NodeJS.Timeout | undefined;
  #freeBytes = Infinity;
  #damagedStores = 0;
  #wasShort = false;
  #isStopped = false;

  constructor(parts: DiskSpaceParts) {
    this.#parts = parts;
  }

  get status(): DiskStatus {
    const neededBytes = Math.max(leastBytes, 2 * this.#parts.snapshotBytes());
    const free = this.seemsFull ? 0 : this.#freeBytes;
    return {
      freeBytes: free,
      neededBytes,
      isShort: free < neededBytes,
      damage: this.#parts.damage() ?? null,
      damagedStores: this.#damagedStores,
    };
  }

  /** The reason why this node rejects the command now, if any. */
  refusalOf(command: Command): Failure | undefined {
    const least = refusedFrom(command);
    if (least === undefined) return undefined;
    // The node may not start again, and LevelDB may end the process when it merges new data with the damaged file.
    if (least === 1 && this.#parts.damage() !== undefined)
      return failure(
        'unavailable',
        `the store of ${this.#parts.name} is damaged, so it takes no new keys and tasks: see \`quorate doctor\``,
      );
    const why = this.shortage >= least ? this.detail : this.memoryShortage >= least ? this.memoryDetail : undefined;
    if (this.#parts.clusterShortage() >= least) return failure('overloaded', why ?? othersShort);
    // Clients follow the leader, and leave it for this code: otherwise one short disk would end all their writes.
    return why === undefined ? undefined : failure('unavailable', `${why}; other nodes still take them`);
  }

  /** 1 if the disk has no space for new data, 2 if it has none for results of tasks either; otherwise 0. */
  get shortage(): number {
    return shortageOf(this.status);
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

  /** By a new measurement alone, because a snapshot that is read may fill the heap within 100 ms. */
  get isHeapFull(): boolean {
    const { usedBytes, limitBytes } = oldHeap();
    return limitBytes - usedBytes < neededOf(limitBytes);
  }

  get memoryDetail(): string {
    const { freeBytes: free, neededBytes } = this.#parts.heap();
    const found = `the heap of ${this.#parts.name} has ${megabytes(free)} free`;
    if (free >= neededBytes) return found;
    return `${found} and needs ${megabytes(neededBytes)} for new keys and tasks: delete some, or give Node.js a larger --max-old-space-size`;
  }

  async start(): Promise<void> {
    await this.#look();
    this.#lookLater();
  }

  stop(): void {
    this.#isStopped = true;
    clearTimeout(this.#timer);
  }

  /**
   * Starts the next check after the previous one, because writing the reserve may take a slow disk longer than the
   * pause.
   */
  #lookLater(): void {
    if (this.#isStopped) return;
    const ms = this.#freeBytes > calmBytes ? 10 * lookMs : lookMs;
    this.#timer = setTimeout(() => void this.#look().then(() => this.#lookLater()), ms);
  }

  async #look(): Promise<void> {
    const { dataDir, logger } = this.#parts;
    try {
      this.#freeBytes = await freeBytes(dataDir);
      this.#damagedStores = (await damagedStores(dataDir)).length;
      const { isShort, neededBytes } = this.status;
      if (isShort !== this.#wasShort) logger.warn({ ...this.status }, this.detail);
      this.#wasShort = isShort;
      if (this.#freeBytes < ampleBytes && this.#freeBytes > 2 * neededBytes) await keepReserve(dataDir);
    } catch (error) {
      logger.warn({ err: error }, 'could not determine the free disk space');
    }
  }
}

const shortageOf = ({ freeBytes: free, neededBytes: needed }: HeapStatus | DiskStatus): number =>
  Number(free < needed) + Number(free < needed / 2);

const othersShort = 'other nodes have no disk space or memory for new keys and tasks: their `/readyz?verbose` says what is full';

const megabytes = (bytes: number): string => `${Math.floor(bytes / 2 ** 20)} MB`;
