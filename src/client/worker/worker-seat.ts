import { type Backoff, retryPauseMs } from '../../core/backoff.ts';
import { failedWith } from '../answers.ts';
import type { Surroundings } from '../surroundings.ts';
import { pause } from '../timers.ts';
import type { AgentCommand, SeatState } from '../types.ts';

/** A change of a group's state, from the holder of its seat. */
export type StateChange = Extract<AgentCommand, { readonly type: 'state' }>;

const isInherited = (call: unknown): call is { readonly generation: unknown; readonly seat: SeatState } =>
  typeof call === 'object' && call !== null && 'seat' in call && typeof call.seat === 'object' && call.seat !== null;

/** The retries of a refused change take 5 s in all: a node's budget is back within one. */
const retries: Backoff = { firstMs: 20, maxMs: 2560 };
const maxRetries = 8;

/**
 * A group's seat as a worker knows it. It stops being the holder when 80 % of its time to live have passed since it
 * sent its last acknowledged heartbeat. The cluster waits longer, also with a clock that is a fifth faster.
 */
export class WorkerSeat {
  readonly listeners = new Set<(seat: SeatState) => void>();
  readonly stateListeners = new Set<(change: StateChange) => void>();
  /** Number of the newest state that this member has. */
  seq: number | undefined;
  readonly #surroundings: Pick<Surroundings, 'after' | 'now'>;
  readonly #onError: (error: unknown) => void;
  #seat: SeatState | undefined;
  /** Fence of the holder that made the newest changes of this member. */
  #stateFence: number | undefined;
  #endsMs = 0;
  #cancel = (): void => {};

  constructor(surroundings: Pick<Surroundings, 'after' | 'now'>, onError: (error: unknown) => void) {
    this.#surroundings = surroundings;
    this.#onError = onError;
  }

  /** Looks at the clock itself: a process that was frozen may get here before its timers. */
  get current(): SeatState | undefined {
    if (this.#surroundings.now() >= this.#endsMs) this.lose();
    return this.#seat;
  }

  /** Takes the answer to a heartbeat that was sent at `sentMs`. Answers may overtake each other. */
  hear(seat: SeatState, sentMs: number, ttlMs: number): void {
    if (seat.fence < (this.#seat?.fence ?? 0)) return;
    // An answer without a holder promises nothing: the leader may be about to mark this agent down.
    if (seat.holder !== null) this.#endsMs = Math.max(this.#endsMs, sentMs + 0.8 * ttlMs);
    this.#adopt(seat);
  }

  #adopt(seat: SeatState): void {
    if (seat.isHolder) this.#stateFence = seat.fence;
    const leftMs = this.#endsMs - this.#surroundings.now();
    this.#cancel();
    if (seat.isHolder && leftMs > 0) this.#cancel = this.#surroundings.after(leftMs, () => this.lose());
    this.#set(seat.isHolder && leftMs <= 0 ? { ...seat, holder: null, isHolder: false } : seat);
  }

  /** Takes a seat that a node has announced. It lasts as long as the last heartbeat keeps this registration up. */
  inherit(call: unknown, generation: number): void {
    if (!isInherited(call) || call.generation !== generation) return;
    if (call.seat.fence > (this.#seat?.fence ?? Infinity) && this.#surroundings.now() < this.#endsMs) this.#adopt(call.seat);
  }

  /** The worker can't be sure of its seat any more. */
  lose(): void {
    this.#endsMs = 0;
    this.#cancel();
    if (this.#seat?.isHolder === true) this.#set({ ...this.#seat, holder: null, isHolder: false });
  }

  /**
   * Passes on a change, unless it is old or a former holder sent it. One that comes after a gap is passed on too, but
   * the member goes on reporting the state before the gap.
   */
  take(change: StateChange): void {
    if (change.fence < Math.max(this.#seat?.fence ?? 0, this.#stateFence ?? 0) || this.stateListeners.size === 0) return;
    // A new holder may have less than this member, and then uses numbers again.
    const isOfNewHolder = change.fence > (this.#stateFence ?? Infinity);
    this.#stateFence = change.fence;
    if (!isOfNewHolder && change.seq <= (this.seq ?? -1)) return;
    if (change.seq <= (this.seq ?? 0) + 1) this.seq = change.seq;
    this.#tell(this.stateListeners, change);
  }

  /** Numbers a change that this member makes. Undefined unless it is the holder. */
  nextChange(): Pick<StateChange, 'fence' | 'seq'> | undefined {
    const seat = this.current;
    if (seat?.isHolder !== true) return undefined;
    this.seq = (this.seq ?? 0) + 1;
    return { fence: seat.fence, seq: this.seq };
  }

  /** Retries a numbered change while the node is overloaded, because a gap would stop the `seq` of all members. */
  async sendPaced(send: () => Promise<unknown>): Promise<void> {
    for (let failures = 1; ; failures++) {
      try {
        await send();
        return;
      } catch (error) {
        if (!failedWith(error, 'overloaded') || failures > maxRetries) throw error;
        await pause(this.#surroundings, retryPauseMs(retries, failures));
        if (this.current?.isHolder !== true) throw error;
      }
    }
  }

  #set(seat: SeatState): void {
    const before = this.#seat;
    this.#seat = seat;
    if (before?.fence !== seat.fence || before.isHolder !== seat.isHolder) this.#tell(this.listeners, seat);
  }

  #tell<T>(listeners: ReadonlySet<(value: T) => void>, value: T): void {
    for (const listener of listeners) {
      try {
        listener(value);
      } catch (error) {
        this.#onError(error);
      }
    }
  }
}
