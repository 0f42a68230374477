import type { Surroundings } from '../surroundings.ts';

/** How long a client still counts as part of a fleet at a node that is not crowded: the others may be on their way. */
const lastsMs = 30_000;
/**
 * A node that takes in a fleet is slow. So it is the only one tried for `aloneMs`, and is not left within `stayMs`.
 * The ticks of a stream are `restMs` further apart, because one process may have thousands of streams.
 */
export const fleetTimes = { aloneMs: 2000, stayMs: 8000, restMs: 1500 };

/**
 * Knows whether this client shares its node with many others (decision 81). They all lose that node together,
 * and each further connection that they open delays the renewals of all.
 */
export class FleetDetector {
  readonly #clock: Pick<Surroundings, 'now'>;
  #node: { readonly is: 'crowded' } | { readonly is: 'roomy'; readonly fleetEndsMs: number } = { is: 'roomy', fleetEndsMs: -Infinity };

  constructor(clock: Pick<Surroundings, 'now'>) {
    this.#clock = clock;
  }

  get isMember(): boolean {
    return this.#node.is === 'crowded' || this.#clock.now() < this.#node.fleetEndsMs;
  }

  onGreeting(isCrowded: boolean): void {
    if (isCrowded) this.#node = { is: 'crowded' };
    else if (this.#node.is === 'crowded') this.#node = { is: 'roomy', fleetEndsMs: this.#clock.now() + lastsMs };
  }
}
