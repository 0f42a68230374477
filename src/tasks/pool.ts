import { Heap } from './heap.ts';
import { type Candidate, hasFreeSlot, type Strategy } from './strategies/strategy.ts';

/** An agent that asks for work, during one round of the scheduler. */
export interface FreeAgent extends Candidate {
  load: number;
  /** How many more tasks it may get. */
  free: number;
  /** It gets no further task once this is used up. */
  textLeft?: number | undefined;
  /** The rest of its `TypedSlots`, if its claims differ in their types. */
  readonly byType?: Map<string | undefined, number> | undefined;
}

/** An agent in a pool, with its load, order and turn when it entered. */
interface Place {
  readonly pool: Pool;
  readonly member: FreeAgent;
  load: number;
  order: number;
  turn: number;
  /** Its score in the present choice; negative for a probe. */
  score: number;
}

/** Agents that a score compares, and among which one that fails yields to others. */
const maxScored = 16;

/** Ties go to the larger weight, then to the agent whose last task is longest ago, then to the smaller id. */
function isBefore(a: Place, b: Place): boolean {
  if (a.order !== b.order) return a.order < b.order;
  const first = a.member.agent;
  const second = b.member.agent;
  if (first.weight !== second.weight) return first.weight > second.weight;
  return a.turn === b.turn ? first.id < second.id : a.turn < b.turn;
}

/**
 * Free agents in the order of a strategy. Those that enter in order stand in a ring, the others in a heap. So a choice
 * of round-robin takes constant time, and any other O(log n). An agent may be in several pools.
 */
export class Pool {
  readonly #strategy: Strategy;
  readonly #stays: ((member: FreeAgent) => boolean) | undefined;
  readonly #heap = new Heap<Place>(isBefore);
  /** Agents that were compared and not chosen, the first one last. They keep their places at no cost. */
  readonly #front: Place[] = [];
  #ring: Place[] = [];
  #next = 0;

  /** An agent for which `stays` is false when it has its turn leaves the pool for good. */
  constructor(strategy: Strategy, stays?: (member: FreeAgent) => boolean) {
    this.#strategy = strategy;
    this.#stays = stays;
  }

  add(member: FreeAgent): void {
    this.#enter({ pool: this, member, load: 0, order: 0, turn: 0, score: 0 });
  }

  /**
   * Gives one more task to the first agent of the pools that `accepts` it. With a `score`, to the one with the lowest
   * among the first 16. An agent that fails more than others of those 16 may yield. `onChosen` is called before
   * the agent enters its pool again.
   */
  static choose(
    pools: readonly Pool[],
    accepts: (member: FreeAgent) => boolean,
    score: ((member: FreeAgent) => number) | undefined,
    onChosen: (member: FreeAgent) => void,
  ): FreeAgent | undefined {
    let best: Place | undefined;
    const taken: Place[] = [];
    const accepted: Place[] = [];
    while (accepted.length < maxScored) {
      const place = Pool.#takeFirst(pools);
      if (place === undefined) break;
      taken.push(place);
      if (!accepts(place.member)) continue;
      accepted.push(place);
      place.score = score?.(place.member) ?? 0;
      if (best === undefined || place.score < best.score) best = place;
      if (score === undefined && !Pool.#mayYield(best)) break;
    }
    if (best !== undefined && Pool.#mayYield(best)) best = bestUnyielding(accepted);
    for (let place = taken.pop(); place !== undefined; place = taken.pop()) if (place !== best) place.pool.#front.push(place);
    if (best === undefined) return undefined;
    best.member.load++;
    best.member.free--;
    onChosen(best.member);
    best.pool.#enter(best);
    return best.member;
  }

  static #mayYield({ pool, member, score }: Place): boolean {
    return score >= 0 && member.given.record.isFailing && pool.#strategy.takesTurns !== true;
  }

  static #takeFirst(pools: readonly Pool[]): Place | undefined {
    for (;;) {
      let first: Place | undefined;
      for (const pool of pools) first = earlier(first, earlier(pool.#front.at(-1), earlier(pool.#ring[pool.#next], pool.#heap.first)));
      if (first === undefined) return undefined;
      first.pool.#remove(first);
      if (first.pool.#stays?.(first.member) === false) continue;
      if (first.load === first.member.load && first.member.free > 0) return first;
      // Meanwhile it got a task through another pool. Its order has only risen, so no agent was passed over.
      first.pool.#enter(first);
    }
  }

  #enter(place: Place): void {
    if (place.member.free <= 0) return;
    place.load = place.member.load;
    place.turn = place.member.given.turn;
    place.order = this.#strategy.order(place.member);
    const last = this.#next < this.#ring.length ? this.#ring[this.#ring.length - 1] : undefined;
    if (last === undefined || isBefore(last, place)) this.#ring.push(place);
    else this.#heap.push(place);
  }

  #remove(first: Place): void {
    if (first === this.#front.at(-1)) return void this.#front.pop();
    if (first !== this.#ring[this.#next]) return void this.#heap.pop();
    if (++this.#next < 1024 || this.#next * 2 < this.#ring.length) return undefined;
    this.#ring = this.#ring.slice(this.#next);
    this.#next = 0;
    return undefined;
  }
}

/** The first with the lowest score that doesn't yield. The one that fails least never does. */
function bestUnyielding(places: readonly Place[]): Place | undefined {
  const free = places.filter(({ member }) => hasFreeSlot(member)).map(({ member }) => member.given.record);
  return places.toSorted((a, b) => a.score - b.score).find(({ member }) => !member.given.record.tryYield(free));
}

const earlier = (a: Place | undefined, b: Place | undefined): Place | undefined =>
  a === undefined || (b !== undefined && isBefore(b, a)) ? b : a;
