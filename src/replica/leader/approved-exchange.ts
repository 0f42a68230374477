import type { NodeId } from '../../core/ids.ts';
import { prices } from '../../intake/budgets.ts';
import type { Exchange } from '../../placement/finding.ts';
import type { ConfigurationChange } from '../../raft/configuration-change.ts';
import { isJoint, members } from '../../raft/configuration.ts';
import type { Context } from '../context.ts';
import { exchangeOf } from './changes.ts';

/** Limit of former learners to remember. */
const maxLeft = 32;
/** Time between two searches among them. */
const pauseMs = 1000;

/**
 * Finds the exchange of a voter for a spare that the members have approved. The approval can't be made void, and the
 * members approve no other change until the exchange is made. Its certificate has only a digest. So the spare must be
 * found even if it has left, or a liar has removed it.
 */
export class ApprovedExchange {
  readonly #context: Context;
  #epoch: number | undefined;
  #learners: readonly NodeId[];
  /** Learners that left in this epoch while they ran. Members approve no others. */
  #left: readonly NodeId[] = [];
  #searchedMs = -Infinity;

  constructor(context: Context) {
    this.#context = context;
    this.#learners = context.raft.configuration.learners;
    this.#epoch = context.guard?.current.epoch;
  }

  /** Called on every node when a configuration is applied, because each may lead next. */
  onConfiguration(): void {
    const { raft, guard, links, clock } = this.#context;
    const present = members(raft.configuration);
    const running = this.#learners.filter((node) => links.isReachable(node, clock.monotonicMs()));
    const known = this.#epoch === guard?.current.epoch ? new Set([...this.#left, ...running]) : [];
    this.#left = [...known].filter((node) => !present.includes(node)).slice(-maxLeft);
    this.#learners = raft.configuration.learners;
    this.#epoch = guard?.current.epoch;
  }

  /** The approved exchange of a voter for this node, with its certificate. */
  of(spare: NodeId): (Exchange & { readonly change: ConfigurationChange }) | undefined {
    const { raft, guard, approvalOf, budgets } = this.#context;
    if (guard?.isGuarded !== true || isJoint(raft.configuration)) return undefined;
    for (const old of raft.configuration.voters) {
      budgets.charge(prices.signature);
      const change = exchangeOf(old, spare);
      const action = guard.requirementOf(change);
      const context = action && approvalOf?.(action, false);
      if (context !== undefined) return { old, new: spare, change: { ...change, context } };
    }
    return undefined;
  }

  /** The approved exchange for a node that left before the leader knew of the approval. */
  ofLeft(nowMs: number): ConfigurationChange | undefined {
    if (nowMs - this.#searchedMs < pauseMs) return undefined;
    this.#searchedMs = nowMs;
    return this.#left.flatMap((node) => this.of(node)?.change ?? [])[0];
  }
}
