import { BoundedMap } from '../core/bounded-map.ts';
import type { AgentId } from '../core/ids.ts';

/** The state that a holder has saved elsewhere. An heir with less must load `ref` first. */
export interface SeatCheckpoint {
  readonly seq: number;
  readonly digest: string;
  readonly ref: string;
  readonly ts: number;
}

/** A member that may get the seat. A later registration is another process, without the state that it was named for. */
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
  /** The holder's registration. */
  readonly generation: number;
  /** Rises with every change of the holder. */
  readonly fence: number;
  readonly checkpoint: SeatCheckpoint | undefined;
  /** As the leader last named them, the best first. They outlast a move: the next command may free the seat again. */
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

  /** In an order that `put` restores. */
  all(): readonly Seat[] {
    return [...this.#held.values(), ...this.#vacant.values()];
  }

  put(seat: Seat): void {
    const [from, to] = seat.holder === undefined ? [this.#held, this.#vacant] : [this.#vacant, this.#held];
    from.delete(seat.group);
    to.set(seat.group, seat);
  }
}
