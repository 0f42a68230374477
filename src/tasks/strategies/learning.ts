import { BoundedMap } from '../../core/bounded-map.ts';
import type { AgentId } from '../../core/ids.ts';

/** The record of one agent's attempts at one type of task. All figures are relative to the type's mean. */
export interface Learned {
  /** The expected cost of an attempt; 1 without evidence. */
  readonly factor: number;
  /** The standard error of the factor, as a part of it. */
  readonly uncertainty: number;
  /** The cost as Q-learning estimates it. */
  readonly q: number;
  readonly attempts: number;
}

/** A sum and a count in which older attempts fade. */
interface Faded {
  sum: number;
  count: number;
}

// Limits of the remembered pairs of agent and type, and of types. The longest unused go first.
const maxPairs = 200_000;
const maxTypes = 20_000;
/** The attempts of a type fade with a half-life of 200 attempts. */
const typeFading = 0.5 ** (1 / 200);
/**
 * Those of one agent fade with a half-life of 25. With 200, an agent that has become slow would keep its work for so
 * long that learning does harm.
 */
const pairFading = 0.5 ** (1 / 25);
/** The factor begins as if so many attempts had cost 1. */
const prior = 10;
/** Without it, an agent that fails fast would look fast and attract all the work. */
const failureCost = 3;
const learningRate = 0.1;

/**
 * The costs of attempts at each agent, by type of task. Every node computes it from the events of the log, so a new
 * leader has it already. After a restart it begins again.
 */
export class Learning {
  readonly #pairs = new BoundedMap<string, Faded & { q: number }>(maxPairs);
  /** Running times by type. */
  readonly #types = new BoundedMap<string, Faded>(maxTypes);

  of(agent: AgentId, type: string): Learned {
    const { sum = 0, count = 0, q = 1 } = this.#pairs.get(`${agent} ${type}`) ?? {};
    return { factor: bounded((prior + sum) / (prior + count)), uncertainty: 1 / Math.sqrt(prior + count), q: bounded(q), attempts: count };
  }

  /** The agent's records, for at most so many of the types that were used last. */
  typesOf(agent: AgentId, limit: number): readonly (Learned & { readonly type: string })[] {
    const types = [...this.#types.keys()].filter((type) => this.#pairs.has(`${agent} ${type}`));
    return types.slice(-limit).map((type) => ({ type, ...this.of(agent, type) }));
  }

  /** Learns from an attempt, and returns its cost: its running time / the type's mean, plus 3 for a failure. */
  add(agent: AgentId, type: string, ranMs: number, hasFailed: boolean): number {
    // The log counts whole milliseconds.
    const mean = add(used(this.#types, type, { sum: 0, count: 0 }), ranMs + 1, typeFading);
    const cost = (ranMs + 1) / mean + (hasFailed ? failureCost : 0);
    const pair = used(this.#pairs, `${agent} ${type}`, { sum: 0, count: 0, q: 1 });
    add(pair, cost, pairFading);
    pair.q += learningRate * (cost - pair.q);
    return cost;
  }
}

const bounded = (factor: number): number => Math.min(Math.max(factor, 1 / 8), 8);

/** Returns the new mean. */
function add(faded: Faded, value: number, fading: number): number {
  faded.sum = faded.sum * fading + value;
  faded.count = faded.count * fading + 1;
  return faded.sum / faded.count;
}

/** The key's value, which becomes the newest. */
function used<V>(map: BoundedMap<string, V>, key: string, empty: V): V {
  const value = map.get(key) ?? empty;
  map.touch(key, value);
  return value;
}
