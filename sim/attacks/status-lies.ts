import type { NodeId } from '../../src/core/ids.ts';
import type { Random } from '../../src/core/random.ts';
import { maxIncarnation } from '../../src/detector/messages.ts';
import type { Dot } from '../../src/gossip/dot.ts';
import type { GossipMessage } from '../../src/gossip/messages.ts';
import { incarnationOf } from '../../src/node/partition/adverts.ts';
import type { Advert } from '../../src/partition/advert.ts';
import { createSealer } from '../../src/wire/gossip-batch.ts';
import { decodeGossip, encodeBatchFrame, encodeGossip } from '../../src/wire/gossip.ts';
import { decodePartitionFrame, encodePartitionFrame, type PartitionFrame } from '../../src/wire/partition.ts';
import { type Places, placesOf, signedAdvert } from '../../src/wire/adverts.ts';
import { GossipLiar } from './gossip-liar.ts';
import type { Liar } from './liar.ts';

/**
 * An attacker's lies about who has written what, and who hears whom. Each is well-formed and signed with its own key,
 * and is made from a true frame.
 */
export class StatusLies {
  readonly #self: NodeId;
  readonly #clusterTag: number;
  readonly #keys: Liar['keys'];
  readonly #random: Random;
  readonly #gossip: GossipLiar;
  #boot = 1;

  constructor({ id: self, clusterTag, keys, random }: Pick<Liar, 'id' | 'clusterTag' | 'keys' | 'random'>) {
    this.#clusterTag = clusterTag;
    this.#keys = keys;
    this.#self = self;
    this.#random = random;
    this.#gossip = new GossipLiar(self, createSealer({ clusterTag, ...keys }), random);
  }

  /** Raises the counters in a digest, or returns what a `GossipLiar` makes up: batches and ranges of others. */
  aboutGossip(members: readonly NodeId[], bytes: Uint8Array): readonly Uint8Array[] {
    const message = this.#random.below(4) === 0 ? decodeGossip(this.#clusterTag, bytes)?.message : undefined;
    if (message === undefined) return [];
    this.#gossip.hear(message);
    const keys = members.filter((node) => node !== this.#self).map((node) => `node:${node}`);
    const lie = 'have' in message ? { ...message, have: message.have.map((dot) => this.#raised(dot)) } : this.#gossip.lie(this.#boot, keys);
    return lie === undefined ? [] : [frameOf(this.#clusterTag, lie)];
  }

  /** @param mayComplain true if it may lie about its own links. The others can't tell that from a split. */
  aboutAdverts(members: readonly NodeId[], bytes: Uint8Array, mayComplain: boolean): readonly Uint8Array[] {
    if (this.#random.below(4) > 0) return [];
    const places = placesOf(members);
    const frame = decodePartitionFrame(this.#clusterTag, places, bytes);
    const own = typeof frame !== 'string' && frame.kind === 'adverts' ? frame.adverts[0] : undefined;
    if (own === undefined) return [];
    this.#boot = own.boot;
    return [encodePartitionFrame(this.#clusterTag, places, this.#lieAbout({ ...own, node: this.#self }, places, mayComplain))];
  }

  /** Makes a false advert of its own, a later advert of another node, or a probe that calls another node dead. */
  #lieAbout(own: Advert, places: Places, mayComplain: boolean): PartitionFrame {
    const below = (bound: number): number => this.#random.below(bound);
    const { members } = places;
    const someone = (): NodeId => members[below(members.length)] ?? this.#self;
    const signed = (advert: Advert): Advert => ({ ...advert, signature: this.#keys.sign(signedAdvert(this.#clusterTag, places, advert)) });
    const heard = members.filter(() => below(2) === 0);
    const told = { ...own, heard, leader: someone(), term: own.term + below(3), commitIndex: below(2 ** 20), electable: below(2) === 0 };
    const node = someone();
    const other = node === this.#self ? own : signed({ ...told, node, boot: own.boot + below(3), seq: below(2 ** 30) });
    switch (below(4)) {
      case 0:
        return { kind: 'adverts', adverts: [mayComplain ? signed(told) : own] };
      case 1:
        return { kind: 'adverts', adverts: [own, other] };
      case 2:
        return { kind: 'own', members, advert: other };
      default: {
        const incarnation = [0, incarnationOf(other), maxIncarnation][below(3)] ?? 0;
        const updates = [{ node, status: 'dead', incarnation, by: someone() }] as const;
        return { kind: 'probe', message: { type: 'ProbeRequest', nonce: below(100), target: node, updates } };
      }
    }
  }

  #raised({ node, counter }: Dot): Dot {
    return { node, counter: counter + this.#random.below(2 ** 24) };
  }
}

const frameOf = (clusterTag: number, message: GossipMessage): Uint8Array =>
  message.type === 'batch' ? encodeBatchFrame(clusterTag, message.batch, 1) : encodeGossip(clusterTag, message);
