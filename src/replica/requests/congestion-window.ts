import type { Clock } from '../../core/time.ts';
import type { Held } from '../../intake/shared-capacity.ts';

/**
 * Bytes of commands that a node has on their way through the leader. A follower's acknowledgements wait behind them:
 * over a slow link, a leader that got 50 MB of writes heard no follower for seconds, and stepped down.
 */
const maxBytes = 2 * 1024 * 1024;
/**
 * The limit while the cluster is slow: some 200 small commands, or a large one. If only its disks are slow, many
 * commands take no longer than one.
 */
const minBytes = 64 * 1024;
/** Added to each command, so that one client's small ones don't all reach the leader before those of others. */
const itemBytes = 256;

/** The room that commands of this total length take in a window. */
export const sizeOnWay = (length: number, commands = 1): number => length + commands * itemBytes;

/** Whether these commands fill even the widest window, so that an honest node passes on no more. */
export const fillsWindow = ({ bytes, items }: Held): boolean => sizeOnWay(bytes, items) >= maxBytes;

/**
 * Time that a command may take over a slow link that many share: 2 Mbit/s. Before that, a copy of a large one only
 * makes it slower.
 */
export const slowestMs = ({ length }: Uint8Array): number => Math.floor(length / 256);

/**
 * Limits the commands that are on their way. The others wait at their node, where each client has its share and old
 * ones make way. As in TCP (RFC 5681), the limit starts low, rises with each answer and falls while answers come late.
 * It rises only if it is needed (RFC 7661): after many small commands, large ones would otherwise flood a slow link.
 */
export class CongestionWindow {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #lateMs: number;
  #limit = minBytes;
  #bytes = 0;
  /** The shortest time that a command took with this leader: over a long link, more of them take no longer. */
  #leastMs: number | undefined;

  constructor(clock: Pick<Clock, 'monotonicMs'>, lateMs: number) {
    this.#clock = clock;
    this.#lateMs = lateMs;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get isFull(): boolean {
    return this.#bytes >= this.#limit;
  }

  add({ length }: Pick<Uint8Array, 'length'>): void {
    this.#bytes += sizeOnWay(length);
  }

  /** A command was applied that was passed on at this time. */
  hear(sinceMs: number): void {
    this.#leastMs = Math.min(this.#leastMs ?? Infinity, this.#clock.monotonicMs() - sinceMs);
  }

  /** There is another leader. */
  forget(): void {
    this.#leastMs = undefined;
  }

  /**
   * Removes a command that has an answer, or is no longer on its way. It is late if it took more than half of the time
   * that it had left. Otherwise clients with short time limits would get answers only after them.
   */
  free({ length }: Pick<Uint8Array, 'length'>, sinceMs: number, deadlineMs: number): void {
    const bytes = sizeOnWay(length);
    const isNeeded = 2 * this.#bytes >= this.#limit;
    this.#bytes -= bytes;
    const lateMs = Math.max(2 * (this.#leastMs ?? 0), Math.min(this.#lateMs, (deadlineMs - sinceMs) / 2));
    if (this.#clock.monotonicMs() - sinceMs > lateMs) this.#limit = Math.max(minBytes, this.#limit - bytes);
    else if (isNeeded) this.#limit = Math.min(maxBytes, this.#limit + bytes);
  }
}
