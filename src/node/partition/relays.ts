import type { NodeId } from '../../core/ids.ts';
import type { TokenBucket } from '../../core/token-bucket.ts';
import { relayBudget } from '../../partition/relay.ts';
import { maxRelayedBytes, type Relayed, signedRelayed } from '../../wire/partition.ts';
import type { NodeKeys } from '../../replica/audit/log-head.ts';
import type { Adverts } from './adverts.ts';

const oldLifeMs = 10_000;
/** Added to the size of a relayed frame, because its receiver checks a signature at the expense of the relay. */
const frameBytes = 3072;
/** Numbers from here on name the sender's newest advert. */
const firstDated = 2 ** 52;

/** The lowest number of a frame that is signed after the advert with this number. */
const firstSeqAfter = (advertSeq: number): number => firstDated + advertSeq * 2 ** 20;

/**
 * Frames relayed through a third node, because the two ends don't hear each other. There is one hop at most. The relay
 * needn't be trusted: the sender numbers and signs each frame, so the relay can only drop or delay it. A relay forwards
 * no more than the sender's budget.
 */
export class Relays {
  readonly #self: NodeId;
  readonly #clusterTag: number;
  readonly #boot: number;
  readonly #keys: Pick<NodeKeys, 'sign' | 'verify'>;
  readonly #adverts: Adverts | undefined;
  /** For frames that this node relays, by sender. */
  readonly #passing = new Map<NodeId, TokenBucket>();
  /**
   * The last number received from each node. A later frame with a lower number is dropped, because the protocols retry.
   */
  readonly #last = new Map<NodeId, { readonly boot: number; readonly seq: number; readonly atMs: number }>();
  #seq = 0;

  constructor(init: { self: NodeId; clusterTag: number; boot: number; keys: Pick<NodeKeys, 'sign' | 'verify'>; adverts?: Adverts }) {
    this.#self = init.self;
    this.#clusterTag = init.clusterTag;
    this.#boot = init.boot;
    this.#keys = init.keys;
    this.#adverts = init.adverts;
  }

  /** Signs a frame for relaying; undefined if it is too large. */
  wrap(to: NodeId, frame: Uint8Array): Relayed | undefined {
    if (frame.length > maxRelayedBytes) return undefined;
    const advert = this.#adverts?.matrix.advert(this.#self);
    if (advert !== undefined) this.#seq = Math.max(this.#seq, firstSeqAfter(advert.seq));
    const unsigned = { from: this.#self, to, boot: this.#boot, seq: ++this.#seq, frame };
    return { ...unsigned, signature: this.#keys.sign(signedRelayed(this.#clusterTag, unsigned)) };
  }

  /** True if this node should relay the frame. `via` is the node that it came from. */
  mayPass(via: NodeId, { from, frame }: Relayed, nowMs: number): boolean {
    const budget = this.#passing.getOrInsertComputed(from, () => relayBudget(nowMs));
    return via === from && budget.take(frameBytes + frame.length, nowMs);
  }

  /** True if the frame is authentic and new. */
  isGenuine(relayed: Relayed, nowMs: number): boolean {
    const { from, boot, seq, signature } = relayed;
    // The direct link has worked since. Otherwise a relay could keep a leader's heartbeats, and prevent an election
    // with them when that leader is dead.
    const advert = this.#adverts?.directOf(from);
    if (advert?.boot === boot && seq < firstSeqAfter(advert.seq)) return false;
    const last = this.#last.get(from);
    if (last !== undefined && boot === last.boot && seq <= last.seq) return false;
    // The sender's boot number may have been set back. Frames of an earlier start are in flight for no longer than
    // this.
    if (last !== undefined && boot < last.boot && nowMs - last.atMs < oldLifeMs) return false;
    if (!this.#keys.verify(from, signedRelayed(this.#clusterTag, relayed), signature)) return false;
    this.#last.set(from, { boot, seq, atMs: nowMs });
    return true;
  }

  keepOnly(members: readonly NodeId[]): void {
    for (const known of [this.#last, this.#passing]) for (const node of known.keys()) if (!members.includes(node)) known.delete(node);
  }
}
