import type { NodeId } from '../../src/core/ids.ts';
import { bootOf, type Dot } from '../../src/gossip/dot.ts';
import type { Gossip } from '../../src/gossip/gossip.ts';
import { hold } from '../violation.ts';
import type { GossipProcess } from './gossip-process.ts';

/** The moment at which a node had a peer back. */
interface Reconnection {
  readonly atUs: number;
  readonly own: Gossip;
  readonly peer: NodeId;
  readonly theirs: Gossip;
  /** The writes that the node must get. */
  digest: readonly Dot[];
}

const name = 'merged-means-arrived';

/**
 * Tells nodes that a peer is lost or back, as the partition watch does. A node may call the peer's gossip merged only
 * once it has the values that the peer came back with, and must do so in the end (docs/internals/network.md, step H4).
 */
export class MergeChecker {
  readonly #open = new Map<string, Reconnection>();
  #removed: NodeId | undefined;

  part({ id, gossip }: GossipProcess, peer: NodeId): void {
    gossip?.lostPeer(peer);
    this.#open.delete(`${id} ${peer}`);
  }

  meet(process: GossipProcess, { id: peer, gossip: theirs }: GossipProcess, atUs: number): void {
    const { id, gossip: own } = process;
    if (own === undefined || theirs === undefined) return;
    const { digest } = theirs;
    process.driver.meetPeer(peer, digest);
    this.#open.set(`${id} ${peer}`, { atUs, own, peer, theirs, digest });
  }

  crash({ gossip }: GossipProcess): void {
    for (const [pair, { own, theirs }] of this.#open) if (own === gossip || theirs === gossip) this.#open.delete(pair);
  }

  /** A heal doesn't wait for the writes of a node that has left. */
  remove(node: NodeId): void {
    this.#removed = node;
  }

  /** Called after a node has handled a message. */
  delivered(from: NodeId, to: NodeId, sentUs: number): void {
    const reconnection = this.#open.get(`${to} ${from}`);
    if (reconnection === undefined) return;
    // An older digest lowers what the node waits for.
    if (sentUs <= reconnection.atUs) reconnection.digest = [];
    const { own, theirs, digest } = reconnection;
    if (!own.isMerged(from)) return;
    this.#open.delete(`${to} ${from}`);
    for (const [key, { siblings }] of theirs.entries())
      for (const { dot, value } of siblings) {
        if (value === undefined || !digest.some((each) => covers(each, dot) && bootOf(each.counter) === bootOf(dot.counter))) continue;
        const isHere = dot.node === this.#removed || own.get(key)?.vector.some((each) => covers(each, dot)) === true;
        hold(isHere, name, () => `${to} has merged with ${from}, but lacks ${dot.node}/${dot.counter} of ${key}`);
      }
  }

  /** Called once all nodes have agreed for a while. */
  end(): void {
    for (const [pair, { own, peer }] of this.#open) hold(own.isMerged(peer), name, () => `the merge of ${pair} never ends`);
  }
}

const covers = (upTo: Dot, { node, counter }: Dot): boolean => upTo.node === node && upTo.counter >= counter;
