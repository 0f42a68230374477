/**
 * The faults of each wait. After 1 ms, a request of the client has left and its answer hasn't come. So a paused handler
 * goes on with an old answer, where an unsent request would time out.
 */
const faults = [
  { kind: 'kill', afterMs: 1 },
  { kind: 'pause', afterMs: 1 },
  { kind: 'kill', afterMs: 0 },
] as const;
/** So many fit into the default of 50 seeds. */
const maxWaits = 12;

/**
 * Three seeds of four try the waits of handlers one by one, because draws would miss a single one too often. The waits
 * are those of the first call for each type of task, and of the calls that go on from its steps. They are counted
 * together, in the order in which they begin.
 */
export class Sweep {
  /** Undefined in the other seeds, and once the wait has come. */
  pending: (typeof faults)[number] | undefined;
  #waitsLeft: number;

  constructor(seed: number) {
    this.#waitsLeft = Math.ceil(seed / 4);
    this.pending = this.#waitsLeft > maxWaits ? undefined : faults[(seed - 1) % 4];
  }

  /** Counts a wait. Returns its fault if it is this seed's. */
  onWait(): Sweep['pending'] {
    const { pending } = this;
    if (--this.#waitsLeft !== 0) return undefined;
    this.pending = undefined;
    return pending;
  }
}
