import { type Backoff, jittered, retryPauseMs } from '../../core/backoff.ts';
import type { Surroundings } from '../surroundings.ts';
import { type NodeFault, type Nodes, shunMs } from './nodes.ts';

const betweenRounds: Backoff = { firstMs: 100, maxMs: 2000 };
/** If all nodes have failed within this time, the callers get the error. */
const momentMs = 1000;

interface Round {
  /** `exhausted`: callers have got a node's error, because no other node was worth a try. */
  is: 'open' | 'exhausted';
  readonly left: Set<string>;
}

/**
 * A stream's search for a node that serves. `Nodes` says which one is next; this says when all have had their turn,
 * so that the stream pauses or its callers get the error. Only the stream's own attempts count for that: a route that
 * fails at every node must not keep the stream at one that is cut off.
 */
export class NodeSearch {
  readonly #nodes: Nodes;
  readonly #surroundings: Pick<Surroundings, 'now' | 'random'>;
  /** Connections in a row without a successful answer. */
  #failures = 0;
  #round: Round = { is: 'open', left: new Set() };
  readonly #leftMs = new Map<string, number>();

  constructor(nodes: Nodes, surroundings: Pick<Surroundings, 'now' | 'random'>) {
    this.#nodes = nodes;
    this.#surroundings = surroundings;
  }

  /** True from a failed connection until a node answers successfully. */
  get isUnderWay(): boolean {
    return this.#failures > 0;
  }

  /** True if one more failure ends a round. */
  get isAtLastNode(): boolean {
    return (this.#failures + 1) % this.#nodes.endpoints.length === 0;
  }

  hasLeftLately(endpoint: string): boolean {
    return this.#hasLeftAfter(endpoint, this.#surroundings.now() - shunMs);
  }

  onSuccess(): void {
    this.#failures = 0;
  }

  onExhausted(): void {
    this.#round.is = 'exhausted';
  }

  /** The connection that opened at `openedMs` has ended. If its node had served, a new round begins. */
  onLost(endpoint: string, openedMs: number, fault: NodeFault): void {
    // A node that refuses at once has not served, even if it has accepted a subscription.
    const hasServed = !this.isUnderWay && (fault === 'silent' || openedMs <= this.#surroundings.now() - momentMs);
    if (hasServed || this.#round.is === 'exhausted') this.#round = { is: 'open', left: new Set() };
    this.pass(endpoint, fault);
  }

  /** The node has had its turn. */
  pass(endpoint: string, fault: NodeFault): void {
    this.#round.left.add(endpoint);
    this.#leftMs.set(endpoint, this.#surroundings.now());
    this.#nodes.report(endpoint, fault);
  }

  /** Counts a failed connection, and returns the pause before the next one: none within a round. */
  countFailure(): number {
    const rounds = ++this.#failures / this.#nodes.endpoints.length;
    return Number.isInteger(rounds) ? jittered(retryPauseMs(betweenRounds, rounds), this.#surroundings.random()) : 0;
  }

  /** Whether to leave a node that can't serve, whose connection opened at `openedMs`. */
  hasAlternative(endpoint: string, openedMs: number): boolean {
    const recentMs = this.#surroundings.now() - momentMs;
    const isNew = openedMs > recentMs;
    const others = this.#nodes.endpoints.filter((other) => other !== endpoint);
    // A single endpoint may be a load balancer, which leads to another node with the next connection.
    if (others.length === 0) return !isNew;
    // A round takes longer than a moment if a node hangs. Back at the same node, all failures since count.
    const leftMs = this.#leftMs.get(endpoint);
    const isBack = leftMs !== undefined && isNew && this.#round.left.has(endpoint) && this.hasLeftLately(endpoint);
    const sinceMs = isBack ? Math.min(recentMs, leftMs - 1) : recentMs;
    return others.some((other) => !this.#hasLeftAfter(other, sinceMs));
  }

  #hasLeftAfter(endpoint: string, sinceMs: number): boolean {
    const leftMs = this.#leftMs.get(endpoint);
    return leftMs !== undefined && leftMs > sinceMs;
  }
}
