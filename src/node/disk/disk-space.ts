import { getHeapSpaceStatistics } from 'node:v8';
import type { Logger } from '../../core/logger.ts';
import { systemClock } from '../../core/system-time.ts';
import type { Clock } from '../../core/time.ts';
import { bytesOfState } from '../../state/state-bytes.ts';
import type { ClusterState } from '../../state/state.ts';
import { countDamagedStores, freeBytes, keepReserve } from '../../storage/node-store.ts';
import { oldHeapLimit } from './heap-limit.ts';
import { type HeapStatus, ResourceMonitor, type ResourceMonitorParts } from './resource-monitor.ts';

interface DiskSpaceParts extends ResourceMonitorParts {
  readonly dataDir: string;
  readonly logger: Logger;
}

const lookMs = 1_000;
/** With this much free space, the next look comes ten times as late: no disk is filled as fast. */
const calmBytes = 32 * 1024 * 1024 * 1024;
/** If less than this is free, a reserve is set aside, as long as there is space for it. */
const ampleBytes = 1024 * 1024 * 1024;

/** Memory for requests. */
const leastHeapBytes = 64 * 1024 * 1024;
const heapLookMs = 100;

/** Size of the heap without new objects, which falls only when all garbage is collected, and its limit. */
function oldHeap(): { readonly usedBytes: number; readonly limitBytes: number } {
  const spaces = getHeapSpaceStatistics().filter(({ space_name: name }) => !name.startsWith('new_'));
  const usedBytes = spaces.reduce((sum, space) => sum + space.space_used_size, 0);
  return { usedBytes, limitBytes: oldHeapLimit() };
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
    const { usedBytes, limitBytes } = measure();
    const stateBytes = bytesOfState(state());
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

/** Measures the free disk space and memory of a node. */
export class DiskSpace extends ResourceMonitor {
  readonly #parts: DiskSpaceParts;
  #timer: NodeJS.Timeout | undefined;
  #wasShort = false;
  #isStopped = false;

  constructor(parts: DiskSpaceParts) {
    super(parts);
    this.#parts = parts;
  }

  /** By a new measurement alone, because a snapshot that is read may fill the heap within 100 ms. */
  get isHeapFull(): boolean {
    const { usedBytes, limitBytes } = oldHeap();
    return limitBytes - usedBytes < neededOf(limitBytes);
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
    const ms = this.freeBytes > calmBytes ? 10 * lookMs : lookMs;
    this.#timer = setTimeout(() => void this.#look().then(() => this.#lookLater()), ms);
  }

  async #look(): Promise<void> {
    const { dataDir, logger } = this.#parts;
    try {
      this.freeBytes = await freeBytes(dataDir);
      this.damagedStores = await countDamagedStores(dataDir);
      const { isShort, neededBytes } = this.status;
      if (isShort !== this.#wasShort) logger.warn({ ...this.status }, this.detail);
      this.#wasShort = isShort;
      if (this.freeBytes < ampleBytes && this.freeBytes > 2 * neededBytes) await keepReserve(dataDir);
    } catch (error) {
      logger.warn({ err: error }, 'could not determine the free disk space');
    }
  }
}
