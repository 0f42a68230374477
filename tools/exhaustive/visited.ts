import { affords, type Budget } from './budget.ts';

/** A state of the cluster, as numbers. */
export interface ClusterState {
  /** The states of the three nodes. */
  readonly nodes: number[];
  past: number;
  budget: Budget;
  /** One bit for each input: set if it is the delivery of a message that was sent. */
  readonly sent: number[];
}

/** The places in a record. The words of `sent` follow. */
const field = { parent: 0, step: 1, sibling: 2, isCovered: 3, nodes: 4, past: 7, budget: 8, words: 9, sent: 10 };

/** The place of no record. */
export const nowhere = 0;

/**
 * The states that a search has reached, in that order, as records in one array.
 *
 * A state *covers* another if nodes and past are the same, and it has at least the other's messages and budget.
 * Whatever can follow the covered state can follow the covering one, so the search leaves the covered state out.
 * States are compared in full: the hash only chooses a bucket.
 */
export class Visited {
  #records = new Int32Array(2 ** 16);
  #buckets = new Int32Array(2 ** 12);
  #end = nowhere + 1;
  #count = 0;

  /** The place of the next record. */
  get end(): number {
    return this.#end;
  }

  /**
   * Adds the state, unless a known state covers it. Returns true if it was added.
   *
   * @param layer The place of the first record that has as many steps behind it as this state.
   */
  add(state: ClusterState, parent: number, step: number, layer: number): boolean {
    const { nodes, past, budget, sent } = state;
    const bucket = this.#bucketOf(nodes[0] ?? 0, nodes[1] ?? 0, nodes[2] ?? 0, past);
    for (let at = this.#buckets[bucket] ?? nowhere; at !== nowhere; at = this.#get(at + field.sibling)) {
      if (!this.#hasCoreOf(at, state)) continue;
      if (this.#covers(at, state)) return false;
      // A state of an earlier layer has the shorter trace, so it stays.
      if (at >= layer && this.#isCoveredBy(at, state)) this.#records[at + field.isCovered] = 1;
    }
    const at = this.#allocate(field.sent + sent.length);
    this.#records.set([parent, step, this.#buckets[bucket] ?? nowhere, 0, ...nodes, past, budget, sent.length, ...sent], at);
    this.#buckets[bucket] = at;
    if (++this.#count > this.#buckets.length) this.#spread();
    return true;
  }

  /** The places of the records from `start` to `end` that no other state covers. */
  *between(start: number, end: number): Generator<number> {
    for (let at = start; at < end; at += field.sent + this.#get(at + field.words)) if (this.#get(at + field.isCovered) === 0) yield at;
  }

  stateAt(at: number): ClusterState {
    const sent: number[] = [];
    for (let word = 0; word < this.#get(at + field.words); word++) sent.push(this.#get(at + field.sent + word));
    const nodes = [0, 1, 2].map((node) => this.#get(at + field.nodes + node));
    return { nodes, past: this.#get(at + field.past), budget: this.#get(at + field.budget), sent };
  }

  /** The steps from the first state to this one. */
  stepsTo(last: number): readonly number[] {
    const steps: number[] = [];
    for (let at = last; this.#get(at + field.parent) !== nowhere; at = this.#get(at + field.parent)) steps.push(this.#get(at + field.step));
    return steps.toReversed();
  }

  #get(place: number): number {
    return this.#records[place] ?? 0;
  }

  #bucketOf(first: number, second: number, third: number, past: number): number {
    const hash =
      Math.imul(first, 0x9e37_79b1) ^ Math.imul(second, 0x85eb_ca6b) ^ Math.imul(third, 0xc2b2_ae35) ^ Math.imul(past, 0x27d4_eb2f);
    return (hash ^ (hash >>> 15)) & (this.#buckets.length - 1);
  }

  #hasCoreOf(at: number, { nodes, past }: ClusterState): boolean {
    const first = at + field.nodes;
    const hasNodes = this.#get(first) === nodes[0] && this.#get(first + 1) === nodes[1] && this.#get(first + 2) === nodes[2];
    return hasNodes && this.#get(at + field.past) === past;
  }

  #covers(at: number, { budget, sent }: ClusterState): boolean {
    // The last word of `sent` is never 0.
    if (!affords(this.#get(at + field.budget), budget) || sent.length > this.#get(at + field.words)) return false;
    for (let word = 0; word < sent.length; word++) if (((sent[word] ?? 0) & ~this.#get(at + field.sent + word)) !== 0) return false;
    return true;
  }

  #isCoveredBy(at: number, { budget, sent }: ClusterState): boolean {
    const words = this.#get(at + field.words);
    if (!affords(budget, this.#get(at + field.budget)) || words > sent.length) return false;
    for (let word = 0; word < words; word++) if ((this.#get(at + field.sent + word) & ~(sent[word] ?? 0)) !== 0) return false;
    return true;
  }

  #allocate(size: number): number {
    const at = this.#end;
    this.#end += size;
    if (this.#end > this.#records.length) {
      const records = new Int32Array(2 * this.#records.length);
      records.set(this.#records);
      this.#records = records;
    }
    return at;
  }

  #spread(): void {
    this.#buckets = new Int32Array(2 * this.#buckets.length);
    for (const at of this.between(nowhere + 1, this.#end)) {
      const first = at + field.nodes;
      const bucket = this.#bucketOf(this.#get(first), this.#get(first + 1), this.#get(first + 2), this.#get(at + field.past));
      this.#records[at + field.sibling] = this.#buckets[bucket] ?? nowhere;
      this.#buckets[bucket] = at;
    }
  }
}
