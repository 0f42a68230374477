import type { StepMoment } from './script.ts';

/** The moments of seeds 1 to 4. That before the save comes first, because it finds most bugs. */
const kills: readonly StepMoment[] = ['after', 'saved', 'before', 'during'];
/** Those of each further four. In the second of them, `Sweep` pauses a wait, which may be within a step. */
const pauses: readonly (StepMoment | undefined)[] = ['after', undefined, 'before', 'saved'];
/** This many kills fit into the patience of `settle`. */
const maxKilled = 100;
/** This many pauses fit into about the default of 50 seeds. */
const maxPaused = 12;

/**
 * Seeds 1 to 4 each kill the worker at one moment of every step. A task survives that, because its attempts count from
 * its newest step. A pause must outlast a lease, so the further seeds try one step each, in the order of their starts.
 */
export class StepSweep {
  readonly #moment: StepMoment | undefined;
  /** The number of the step to pause, from 1; 0 in the seeds that kill. */
  readonly #target: number;
  readonly #numbers = new Map<string, number>();
  readonly #hit = new Set<string>();

  constructor(seed: number) {
    this.#target = Math.floor((seed - 1) / 4);
    this.#moment = this.#target > maxPaused ? undefined : (this.#target === 0 ? kills : pauses)[(seed - 1) % 4];
  }

  /** True while handlers have steps, and the pause may still come. */
  get awaitsPause(): boolean {
    return this.#moment !== undefined && this.#target > 0 && this.#numbers.size > 0 && this.#hit.size === 0;
  }

  /** The fault that is due at this moment of a step, until `onStruck`. */
  faultAt(moment: StepMoment, step: string): 'kill' | 'pause' | undefined {
    const number = this.#numbers.getOrInsertComputed(step, () => this.#numbers.size + 1);
    if (moment !== this.#moment || this.#hit.has(step) || number > maxKilled) return undefined;
    return this.#target === 0 ? 'kill' : this.#target === number ? 'pause' : undefined;
  }

  onStruck(step: string): void {
    this.#hit.add(step);
  }
}
