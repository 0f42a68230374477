import type { NodeId } from '../core/ids.ts';
import { directMembers } from '../core/links.ts';
import { type Random, sample } from '../core/random.ts';

/** The settings for spreading batches over direct links. */
interface SpreadSettings {
  /** The number of peers to which each node forwards a new batch. */
  readonly fanout: number;
  /** The most links that a batch crosses. */
  readonly ttl: number;
}

/** Settings that replace the computed ones. */
export type ChosenSpread = { readonly [Setting in keyof SpreadSettings]?: number | undefined };

/**
 * Computes the settings for `n` members. In a small cluster, the origin sends batches directly to everyone. Forwarding
 * would deliver each batch several times, which costs all members more than it saves the origin.
 *
 * In a larger one, a fanout of ln n + c reaches all members with a probability that grows with c (Kermarrec et al.
 * 2003). The time to live is the number of hops that this fanout needs to reach everyone, plus three for the last
 * members.
 */
export function spreadFor(n: number): SpreadSettings {
  if (n <= directMembers) return { fanout: Math.max(1, n - 1), ttl: 1 };
  const fanout = Math.ceil(Math.log(n)) + 3;
  return { fanout, ttl: Math.ceil(Math.log(n) / Math.log(fanout)) + 3 };
}

/** Selects `fanout` random peers, except those that have the batch. */
export function targetsOf(peers: readonly NodeId[], { fanout }: SpreadSettings, random: Random, except: readonly NodeId[]): NodeId[] {
  return sample(
    peers.filter((peer) => !except.includes(peer)),
    fanout,
    random,
  );
}

/**
 * The carrier over direct links: it sends batches to some peers, which forward them (rumour mongering, Demers et al.
 * 1987). It is pure: it selects the receivers but doesn't send.
 */
export class Mesh {
  readonly #random: Random;
  readonly #chosen: ChosenSpread;
  readonly #peers = new Set<NodeId>();
  #settings: SpreadSettings = spreadFor(1);

  constructor(random: Random, chosen: ChosenSpread = {}) {
    this.#random = random;
    this.#chosen = chosen;
  }

  setMembers(count: number): void {
    const { fanout, ttl } = spreadFor(count);
    this.#settings = { fanout: this.#chosen.fanout ?? fanout, ttl: this.#chosen.ttl ?? ttl };
  }

  linkUp(peer: NodeId): void {
    this.#peers.add(peer);
  }

  linkDown(peer: NodeId): void {
    this.#peers.delete(peer);
  }

  /** The receivers of this node's own batch. */
  publish(): NodeId[] {
    return targetsOf([...this.#peers], this.#settings, this.#random, []);
  }

  /**
   * True if a batch has reached its time to live.
   * @param hops the number of links that it has crossed. A liar may say 0, to flood others at this node's expense.
   */
  isLastHop(hops: number): boolean {
    return Math.max(1, hops) >= this.#settings.ttl;
  }

  /** The receivers of an accepted batch; none after its last hop. */
  relay(from: NodeId, origin: NodeId, hops: number): NodeId[] {
    return this.isLastHop(hops) ? [] : targetsOf([...this.#peers], this.#settings, this.#random, [from, origin]);
  }
}
