import type { NodeId } from '../../core/ids.ts';
import type { Random } from '../../core/random.ts';
import { nodeHashes } from '../../crypto/node.ts';
import type { SealedBatch } from '../../gossip/batch.ts';
import type { GossipVerdict } from '../../gossip/ready.ts';
import { type ChosenSpread, Mesh } from '../../gossip/spread.ts';
import type { PubsubOptions, PubsubVerdict, Topic } from '../../transport/topic.ts';
import { decodeGossip, encodeBatchFrame } from '../../wire/gossip.ts';

/**
 * Handles a batch from a carrier. The verdict decides whether it is forwarded.
 * @param from the peer that sent it.
 * @param isLastHop true if it won't be forwarded, whatever the verdict.
 */
export type TakeBatch = (from: NodeId, batch: SealedBatch, isLastHop: boolean) => GossipVerdict;

/** Sends batches to all members, fast and best effort. Anti-entropy repairs losses. */
export interface Carrier {
  publish(batch: SealedBatch): void;
}

interface MeshCarrierParts {
  readonly send: (targets: readonly NodeId[], batch: SealedBatch, hops: number) => void;
  readonly random: Random;
  readonly take: TakeBatch;
  /** Fanout and time to live, instead of those computed from the number of members. */
  readonly settings: ChosenSpread;
}

/** Forwards batches over the existing direct links. With few members it sends to each directly. */
export class MeshCarrier implements Carrier {
  readonly #parts: MeshCarrierParts;
  readonly #mesh: Mesh;

  constructor(parts: MeshCarrierParts) {
    this.#parts = parts;
    this.#mesh = new Mesh(parts.random, parts.settings);
  }

  setMembers(count: number): void {
    this.#mesh.setMembers(count);
  }

  onLink(peer: NodeId, up: boolean): void {
    if (up) this.#mesh.linkUp(peer);
    else this.#mesh.linkDown(peer);
  }

  publish(batch: SealedBatch): void {
    this.#send(this.#mesh.publish(), batch, 1);
  }

  /** Handles a batch from a direct link. It may arrive while this node itself publishes by gossipsub. */
  receive(from: NodeId, batch: SealedBatch, hops: number): GossipVerdict {
    const verdict = this.#parts.take(from, batch, this.#mesh.isLastHop(hops));
    if (verdict.type === 'taken') this.#send(this.#mesh.relay(from, batch.header.origin, hops), batch, hops + 1);
    return verdict;
  }

  #send(targets: readonly NodeId[], batch: SealedBatch, hops: number): void {
    if (targets.length > 0) this.#parts.send(targets, batch, hops);
  }
}

interface PubsubCarrierParts {
  readonly clusterTag: number;
  readonly members: number;
  readonly join: (options: PubsubOptions) => Promise<Topic>;
  readonly take: TakeBatch;
  /** A peer sent bytes that can't be read as a batch. */
  readonly unread: (from: NodeId, bytes: Uint8Array) => GossipVerdict;
}

/** One topic for everything, because each topic has a mesh to maintain. */
const topic = 'quorate/status/1';

export interface PubsubCarrier extends Carrier {
  setActive(active: boolean): void;
}

/** Spreads batches by gossipsub, which suits some tens to some hundreds of members. */
export async function startPubsubCarrier(parts: PubsubCarrierParts): Promise<PubsubCarrier> {
  const { clusterTag, members, join } = parts;
  const take = (from: NodeId, bytes: Uint8Array): PubsubVerdict => {
    const message = decodeGossip(clusterTag, bytes)?.message;
    return verdictOf(message?.type === 'batch' ? parts.take(from, message.batch, false) : parts.unread(from, bytes));
  };
  const pubsub = await join({ topic, members, idOf: (bytes) => nodeHashes.sha256(bytes), take });
  return {
    publish: (batch: SealedBatch) => pubsub.publish(encodeBatchFrame(clusterTag, batch, 0)),
    setActive: (active) => pubsub.setActive(active),
  };
}

/**
 * A message counts against the peer that forwarded it only if every member finds it invalid. A forwarder with an older
 * log may accept what this node rejects.
 */
function verdictOf(verdict: GossipVerdict): PubsubVerdict {
  if (verdict.type === 'taken') return 'accept';
  return verdict.type === 'rejected' && verdict.why !== 'spoofed' ? 'reject' : 'ignore';
}
