import { SeededRandom } from '../../src/core/random.ts';
import { drawPlan } from '../plan/draw-plan.ts';
import type { Plan } from '../plan/plan.ts';
import { anyOf, changePlan } from './change-plan.ts';

/** A run to try. */
export interface Trial {
  readonly seed: number;
  readonly plan: Plan;
}

/** The number of trials at the beginning that are all drawn at random. */
const firstDraws = 16;
/** Later, one of this many trials is drawn, because changed trials alone would stay near the first ones. */
const drawEvery = 4;

/**
 * Chooses runs by their coverage, as a fuzzer does. It keeps each trial that reached something new, and changes kept
 * ones. It prefers those that reach what few runs have reached (Böhme et al. 2016). It runs nothing itself, and the
 * same seed and results give the same trials.
 */
export class Explorer {
  /** Number of runs that have reached each thing. */
  readonly reached = new Map<string, number>();
  readonly #kept: { readonly trial: Trial; readonly coverage: readonly string[] }[] = [];
  readonly #draw: (seed: number) => Plan;
  readonly #random: SeededRandom;
  #seed: number;
  #trials = 0;

  /** Drawn trials have the seeds from `seed` on, like the runs of `quorate sim run`. */
  constructor(seed: number, draw: (seed: number) => Plan) {
    this.#seed = seed;
    this.#draw = draw;
    this.#random = new SeededRandom(seed + 2 ** 46);
  }

  get kept(): number {
    return this.#kept.length;
  }

  drawn(): Trial {
    const seed = this.#seed++ % 2 ** 32;
    return { seed, plan: this.#draw(seed) };
  }

  next(): Trial {
    const random = this.#random;
    if (this.#trials++ < firstDraws || this.#trials % drawEvery === 0 || this.#kept.length === 0) return this.drawn();
    let { seed, plan } = this.#choose();
    for (let changes = 1 + random.below(3); changes > 0; changes--)
      plan = changePlan(plan, drawPlan(random.below(2 ** 31), plan.founders, plan.faultyMs), random);
    // With its old seed, the run is the same up to the first changed step.
    seed = anyOf(random, [seed, random.below(2 ** 31)]);
    return { seed, plan };
  }

  /** Takes the coverage of a run, and returns what is new in it. Changes of a failed run would only fail again. */
  learn(trial: Trial, coverage: readonly string[], hasFailed = false): readonly string[] {
    const news = coverage.filter((name) => !this.reached.has(name));
    for (const name of coverage) this.reached.set(name, (this.reached.get(name) ?? 0) + 1);
    if (news.length > 0 && !hasFailed) this.#kept.push({ trial, coverage });
    return news;
  }

  #choose(): Trial {
    const weights = this.#kept.map(({ coverage }) => coverage.reduce((sum, name) => sum + (this.reached.get(name) ?? 1) ** -2, 0));
    let left = (weights.reduce((sum, weight) => sum + weight, 0) * this.#random.below(2 ** 30)) / 2 ** 30;
    return (this.#kept.find((_, i) => (left -= weights[i] ?? 0) < 0) ?? anyOf(this.#random, this.#kept)).trial;
  }
}
