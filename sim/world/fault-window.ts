/** Time that the effects of a fault, such as an election, may outlast it. */
const aftermathUs = 5_000_000;
// After three losses in ten seconds, a link may stay down for ten more (`src/core/flapping.ts`). Meanwhile leaders move
// and clients are sent to other nodes.
const flapFaults = 3;
const flapWindowUs = 10_000_000;
const flapHoldUs = 10_000_000;

/** Knows until when the faults of a world may have an effect. */
export class FaultWindow {
  /** End of the last fault that has begun. */
  #untilUs = 0;
  /** When the latest faults began. */
  #beganUs: readonly number[] = [];
  /** True while only a core has healed. */
  #isCutOff = false;

  begin(nowUs: number, forMs: number): void {
    this.#beganUs = [...this.#beganUs.filter((us) => nowUs - us < flapWindowUs), nowUs];
    this.#lastUntil(nowUs + Math.max(forMs * 1000, this.#beganUs.length < flapFaults ? 0 : flapHoldUs));
  }

  /** The world ends its faults, for all nodes or only for a core. */
  heal(nowUs: number, isWhole: boolean): void {
    this.#lastUntil(nowUs);
    this.#isCutOff = !isWhole;
  }

  get overUs(): number {
    return this.#untilUs + aftermathUs;
  }

  areOverAt(us: number): boolean {
    return !this.#isCutOff && us > this.overUs;
  }

  #lastUntil(untilUs: number): void {
    this.#untilUs = Math.max(this.#untilUs, untilUs);
  }
}
