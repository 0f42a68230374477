import type { NodeId } from '../core/ids.ts';
import type { Budgets } from '../intake/budgets.ts';
import type { GossipRefusal, GossipVerdict, Suspect } from './ready.ts';

/** Counts of refusals by reason, and of what was handled. */
export type GossipCounters = Record<
  GossipRefusal | 'updatesTaken' | 'batchesTaken' | 'gaps' | 'dropped' | 'fastClocks' | 'repaired',
  number
>;

/** Counts refused messages by reason, and charges provably wrong messages to the budget of the node at fault. */
export class Refusals {
  readonly counters: GossipCounters = {
    duplicate: 0,
    ahead: 0,
    full: 0,
    other_version: 0,
    stranger: 0,
    flood: 0,
    forged: 0,
    malformed: 0,
    spoofed: 0,
    updatesTaken: 0,
    batchesTaken: 0,
    gaps: 0,
    dropped: 0,
    fastClocks: 0,
    repaired: 0,
  };
  readonly #budgets: Budgets<NodeId>;
  #suspects: Suspect[] = [];

  constructor(budgets: Budgets<NodeId>) {
    this.#budgets = budgets;
  }

  /** Refuses a message that is no node's fault. */
  ignore(why: GossipRefusal): GossipVerdict {
    this.counters[why]++;
    return { type: 'ignored', why };
  }

  /** Refuses a message that no honest node sends. */
  reject(why: GossipRefusal, culprit: NodeId): GossipVerdict {
    this.counters[why]++;
    this.#budgets.serve(culprit, 0, () => {
      if (this.#budgets.blame()) this.#suspects.push({ node: culprit, why });
    });
    return { type: 'rejected', why };
  }

  /** The nodes at fault since the last call, each at most once a second. */
  takeSuspects(): readonly Suspect[] {
    return this.#suspects.splice(0);
  }
}
