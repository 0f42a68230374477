import type { Surroundings } from '../surroundings.ts';

/** Shortest and longest pause after all nodes have failed in turn; the pause doubles each round. */
const minPauseMs = 100;
const maxPauseMs = 2000;
/** How long a node that was left or lost is not preferred, even if others still call it the leader. */
const shunMs = 5000;
/** How long a node's failure counts. If all nodes failed within this time, the callers get the error. */
const refusedMs = 1000;

/** The endpoints in the order in which a stream tries them. */
interface Candidates {
  readonly first: string;
  readonly fresh: readonly string[];
  /** Left or lost a short time ago. */
  readonly shunned: readonly string[];
}

/**
 * The endpoints of a stream, and which of them have failed. Decides which one is next, after what pause, and whether
 * another one is worth a try. It opens no connection and sets no timer.
 */
export class EndpointRotation {
  #endpoints: readonly string[];
  readonly #surroundings: Pick<Surroundings, 'now' | 'random'>;
  readonly #onRoundOver: () => void;
  /** Index of the endpoint to try next. */
  #next = 0;
  /** Consecutive connections without a successful answer. */
  #failures = 0;
  /** When each endpoint was last lost, or left because it couldn't serve. */
  readonly #leftMs = new Map<string, number>();
  /** When this round of the endpoints began: at the loss of a node that had served, or at which the last one ended. */
  #roundMs = -Infinity;
  /** Callers have got the error of the present node, because no other was worth a try. */
  #isExhausted = false;

  /** `onRoundOver`: called when all endpoints have failed in turn. */
  constructor(endpoints: readonly string[], surroundings: Pick<Surroundings, 'now' | 'random'>, onRoundOver: () => void) {
    this.#endpoints = endpoints;
    this.#surroundings = surroundings;
    this.#onRoundOver = onRoundOver;
  }

  /** True from a failed connection until a node answers successfully. */
  get isFailing(): boolean {
    return this.#failures > 0;
  }

  /** True if one more failure ends a round. */
  get isLastOfRound(): boolean {
    return (this.#failures + 1) % this.#endpoints.length === 0;
  }

  use(endpoints: readonly string[]): void {
    this.#endpoints = endpoints;
  }

  candidates(): Candidates {
    const at = this.#next % this.#endpoints.length;
    const others = [...this.#endpoints.slice(at + 1), ...this.#endpoints.slice(0, at)];
    const shunned = others.filter((endpoint) => this.#isShunned(endpoint));
    return { first: this.#endpoints[at] ?? '', fresh: others.filter((endpoint) => !shunned.includes(endpoint)), shunned };
  }

  /** Makes the endpoint the next one. False if it is unknown or shunned. */
  prefer(endpoint: string): boolean {
    const at = this.#endpoints.indexOf(endpoint);
    if (at < 0 || this.#isShunned(endpoint)) return false;
    this.#next = at;
    return true;
  }

  shun(endpoint: string): void {
    this.#leftMs.set(endpoint, this.#surroundings.now());
  }

  onSuccess(): void {
    this.#failures = 0;
  }

  /** A caller gets a node's refusal. What the others said before doesn't count against the next call. */
  onExhausted(): void {
    this.#isExhausted = true;
  }

  /** The connection that opened at `openedMs` has ended. `hasRefused`: it was left because its node couldn't serve. */
  onLost(endpoint: string, openedMs: number, hasRefused: boolean): void {
    const nowMs = this.#surroundings.now();
    this.shun(endpoint);
    // A node that refuses at once has not served, even if it has accepted a subscription.
    const hasServed = !this.isFailing && (!hasRefused || openedMs <= nowMs - refusedMs);
    if (hasServed || this.#isExhausted) this.#roundMs = nowMs;
    this.#isExhausted = false;
    this.#next = this.#endpoints.indexOf(endpoint) + 1;
  }

  /**
   * Counts a failed connection, and returns the pause before the next one. Each node is tried once, then the pause is
   * random. Otherwise all clients of a cluster that is down would reconnect at the same moment, again and again.
   */
  countFailure(): number {
    const rounds = ++this.#failures / this.#endpoints.length;
    if (!Number.isInteger(rounds)) return 0;
    this.#onRoundOver();
    return Math.min(minPauseMs * 2 ** (rounds - 1), maxPauseMs) * (0.5 + this.#surroundings.random());
  }

  /**
   * Whether to leave an endpoint that can't serve, whose connection opened at `openedMs`. False if every other one was
   * lost or left a moment ago. A single endpoint may be a load balancer, which leads to another node with the next
   * connection.
   */
  hasAlternative(endpoint: string, openedMs: number): boolean {
    const recentMs = this.#surroundings.now() - refusedMs;
    const isNew = openedMs > recentMs;
    const others = this.#endpoints.filter((other) => other !== endpoint);
    if (others.length === 0) return !isNew;
    // Back at a node that was left in this round: a round takes longer if a node hangs.
    const leftMs = this.#leftAt(endpoint);
    const isBack = isNew && this.#isShunned(endpoint) && leftMs >= this.#roundMs;
    const sinceMs = isBack ? Math.min(recentMs, leftMs - 1) : recentMs;
    return others.some((other) => this.#leftAt(other) <= sinceMs);
  }

  #isShunned(endpoint: string): boolean {
    return this.#surroundings.now() < this.#leftAt(endpoint) + shunMs;
  }

  #leftAt(endpoint: string): number {
    return this.#leftMs.get(endpoint) ?? -Infinity;
  }
}
