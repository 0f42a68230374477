import { BoundedMap } from '../core/bounded-map.ts';
import type { AgentId } from '../core/ids.ts';

/**
 * A note of the state that a holder has saved outside the cluster, at `ref`. If the next holder's own copy of that
 * state is older than `seq`, it must load the saved state first.
 */
export interface SeatCheckpoint {
  readonly seq: number;
  readonly digest: string;
  readonly ref: string;
  readonly ts: number;
}

/**
 * A member that may get the seat. Only this generation counts: a later one is a new process, without the holder's
 * state.
 */
export interface Heir {
  readonly agent: AgentId;
  readonly generation: number;
}

/** Limit of the heirs that are named for one seat. */
export const maxHeirs = 4;

/** The one seat of a group. Its holder is the group's leader or primary. */
export interface Seat {
  readonly group: string;
  /** Undefined while no member is up. */
  readonly holder: AgentId | undefined;
  /** The generation of the holder's registration. A holder that registers again must be given the seat again. */
  readonly generation: number;
  /** Rises with every change of the holder. A request with another fence is rejected, so a former holder can't act. */
  readonly fence: number;
  readonly checkpoint: SeatCheckpoint | undefined;
  /**
   * The heirs that the cluster's leader has last named, the best first. They are kept when the seat moves, because the
   * next command may free the seat again before the leader can name others.
   */
  readonly heirs?: readonly Heir[] | undefined;
}

/** How many vacant seats keep their checkpoint for the group's next member. */
const maxVacant = 10_000;

/** The seats by group. Only `apply` changes them. */
export class Seats {
  readonly #held = new Map<string, Seat>();
  readonly #vacant = new BoundedMap<string, Seat>(maxVacant);

  get size(): number {
    return this.#held.size + this.#vacant.size;
  }

  get(group: string): Seat | undefined {
    return this.#held.get(group) ?? this.#vacant.get(group);
  }

  /** All seats. Passing them to `put` in this order restores the table, with the age of the vacant seats. */
  all(): readonly Seat[] {
    return [...this.#held.values(), ...this.#vacant.values()];
  }

  put(seat: Seat): void {
    const [from, to] = seat.holder === undefined ? [this.#held, this.#vacant] : [this.#vacant, this.#held];
    from.delete(seat.group);
    to.set(seat.group, seat);
  }
}
