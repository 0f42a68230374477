import type { NodeId } from '../../core/ids.ts';
import { maxIncarnation, type MemberUpdate } from '../../detector/messages.ts';
import type { Advert } from '../../partition/advert.ts';
import type { View } from '../../partition/classify.ts';
import { Matrix } from '../../partition/matrix.ts';
import type { NodeKeys } from '../../replica/audit/log-head.ts';
import { decodeAdvert, encodeAdvert, type Places, placesOf, signedAdvert } from '../../wire/adverts.ts';
import type { PartitionFrame } from '../../wire/partition.ts';

/**
 * A node's incarnation in SWIM: each advert that it signs has a higher one. One start has room for three years of
 * adverts, at 20 a second.
 */
export const incarnationOf = ({ boot, seq }: Pick<Advert, 'boot' | 'seq'>): number => Math.min(maxIncarnation, boot * 2 ** 31 + seq);

/**
 * A start from a copy may have the number of a start that it has forgotten. So each numbers its adverts from elsewhere,
 * and knows the other's by that. The later one mostly begins lower, so that peers keep the other's advert to show it.
 */
const firstSeqAt = (unixMs: number): number => 2 ** 27 - (Math.floor(Math.abs(unixMs)) % 2 ** 27);

interface AdvertsInit {
  readonly self: NodeId;
  readonly clusterTag: number;
  readonly boot: number;
  readonly lastBoot: number;
  /** The time of this start. */
  readonly unixMs: number;
  readonly keys: Pick<NodeKeys, 'sign' | 'verify'>;
}

type OwnAdvert = Omit<Extract<PartitionFrame, { kind: 'own' }>, 'kind'>;

/**
 * The known adverts and their sources. This node numbers and signs its own adverts. Those of others arrive on their own
 * links, or through nodes that can't change them. The newest advert of each node counts, whatever its way.
 */
export class Adverts {
  readonly matrix = new Matrix();
  readonly #self: NodeId;
  readonly #clusterTag: number;
  readonly #boot: number;
  readonly #lastBoot: number;
  readonly #keys: Pick<NodeKeys, 'sign' | 'verify'>;
  #places: Places = placesOf([]);
  /** The last list that was found to name the same members. */
  #matching: readonly NodeId[] | undefined;
  /** The adverts of this start have higher numbers. */
  readonly #firstSeq: number;
  #seq: number;
  /** The last advert that each member sent on its own link, and the members at that time. */
  readonly #direct = new Map<NodeId, OwnAdvert>();
  /** The same for the last advert of each member that came through others. Its signature fits only those members. */
  readonly #passedOn = new Map<NodeId, OwnAdvert>();
  /** The adverts that may be of a forgotten start, and for how many checks they have looked like it. */
  #doubts = new Map<OwnAdvert, number>();
  #doubtDueMs = -Infinity;

  constructor(init: AdvertsInit) {
    this.#seq = this.#firstSeq = firstSeqAt(init.unixMs);
    this.#self = init.self;
    this.#clusterTag = init.clusterTag;
    this.#boot = init.boot;
    this.#lastBoot = init.lastBoot;
    this.#keys = init.keys;
  }

  /** The members in the order that all adverts use. */
  get places(): Places {
    return this.#places;
  }

  /** True if these are the members, in any order. Asked at every tick, and mostly with the same list. */
  hasMembers(members: readonly NodeId[]): boolean {
    if (members === this.#matching) return true;
    const known = this.#places.members;
    if (members.length !== known.length || !known.every((member) => members.includes(member))) return false;
    this.#matching = members;
    return true;
  }

  setMembers(members: readonly NodeId[]): void {
    this.#matching = members;
    this.#places = placesOf(members);
    this.matrix.keepOnly(members);
    for (const last of [this.#direct, this.#passedOn]) for (const node of last.keys()) if (!members.includes(node)) last.delete(node);
  }

  /** Creates, signs and stores this node's new advert. */
  tell(own: Omit<Advert, 'node' | 'boot' | 'seq' | 'signature'>, nowMs: number): Advert {
    const unsigned = { node: this.#self, boot: this.#boot, seq: ++this.#seq, ...own };
    const advert = { ...unsigned, signature: this.#keys.sign(signedAdvert(this.#clusterTag, this.#places, unsigned)) };
    this.matrix.put(advert, nowMs);
    return advert;
  }

  /**
   * Handles an advert that `from` sent; `from` is undefined for an advert from the gossip.
   *
   * @returns `forgotten` for an advert that this node has signed and doesn't remember.
   */
  take(advert: Advert, from: NodeId | undefined, nowMs: number): 'news' | 'old' | 'forged' | 'forgotten' {
    const { matrix } = this;
    if (advert.node === this.#self) return this.isForgotten({ members: this.#places.members, advert }) ? 'forgotten' : 'old';
    if (!matrix.isNews(advert, nowMs)) return 'old';
    // An advert needs a valid signature unless it arrived on its own node's link.
    if (advert.node !== from && !this.#isSigned(advert)) return 'forged';
    // The age of the first advert from the gossip in a node's start is unknown. The next one shows that the node is
    // alive.
    const isFirst = from === undefined && matrix.advert(advert.node)?.boot !== advert.boot;
    const isKept = matrix.put(advert, isFirst ? nowMs - (matrix.ageMs(advert.node, nowMs) ?? 2 * matrix.pace.staleMs) : nowMs);
    if (isKept) (advert.node === from ? this.#direct : this.#passedOn).set(advert.node, { members: this.#places.members, advert });
    return 'news';
  }

  /** The last advert that the peer sent on its own link. */
  directOf(peer: NodeId): Advert | undefined {
    return this.#direct.get(peer)?.advert;
  }

  /** True if no advert of this start has come on its node's own link yet. Others may have told of the start before. */
  isNewOnLink({ node, boot }: Advert): boolean {
    return this.#direct.get(node)?.advert.boot !== boot;
  }

  /** True for an advert that this node has signed and doesn't remember. */
  isForgotten({ members, advert }: OwnAdvert): boolean {
    const isUnknown = advert.boot === this.#boot ? advert.seq > this.#seq || advert.seq <= this.#firstSeq : advert.boot > this.#lastBoot;
    return advert.node === this.#self && isUnknown && this.#isSigned(advert, placesOf(members));
  }

  /**
   * Shows a peer whose files were put back from a copy how far it was. An advert of another start that came through
   * others may be of a forgotten one, or already of the start from that copy. So it is shown too, but not alone.
   */
  lastOf(peer: NodeId): readonly OwnAdvert[] {
    const direct = this.#direct.get(peer);
    const passedOn = this.#passedOn.get(peer);
    const isOther = passedOn?.advert === this.matrix.advert(peer) && passedOn?.advert.boot !== direct?.advert.boot;
    return [direct, isOther ? passedOn : undefined].filter((each) => each !== undefined);
  }

  /**
   * The adverts that their nodes must be shown although the link is up already. An advert of a forgotten start may
   * arrive late, and hide all new ones. Most adverts that look like that are harmless. So one is shown at the 2nd, 4th,
   * 8th check that finds it, and so on.
   */
  takeDoubted(isAudible: (peer: NodeId) => boolean, nowMs: number): readonly OwnAdvert[] {
    if (nowMs < this.#doubtDueMs) return [];
    this.#doubtDueMs = nowMs + this.matrix.pace.staleMs;
    const doubted = [...this.#direct.values(), ...this.#passedOn.values()].filter(({ advert }) => {
      const isLaterStart = advert.boot > (this.directOf(advert.node)?.boot ?? Infinity);
      const isStale = advert === this.matrix.advert(advert.node) && !this.matrix.isFresh(advert.node, nowMs);
      return (isLaterStart || isStale) && isAudible(advert.node);
    });
    this.#doubts = new Map(doubted.map((each) => [each, (this.#doubts.get(each) ?? 0) + 1]));
    return [...this.#doubts].filter(([, checks]) => checks > 1 && Number.isInteger(Math.log2(checks))).map(([each]) => each);
  }

  /**
   * The part of a member's reports that counts. A node can refute none beyond the incarnation that it has signed, so
   * those are dropped. A death is only a suspicion: each node declares it by itself, unless a new advert comes first.
   */
  credible(updates: readonly MemberUpdate[]): readonly MemberUpdate[] {
    return updates
      .filter(({ node, incarnation }) => incarnation <= incarnationOf(this.matrix.advert(node) ?? { boot: 0, seq: 0 }))
      .map((update) => (update.status === 'dead' ? { ...update, status: 'suspect' } : update));
  }

  /** Decodes an advert from the gossip. */
  decode(bytes: Uint8Array): Advert | undefined {
    const advert = decodeAdvert(this.#places, bytes);
    return typeof advert === 'string' ? undefined : advert;
  }

  encode(advert: Advert): Uint8Array {
    return encodeAdvert(this.#places, advert);
  }

  /** Fresh adverts of nodes that the peer doesn't hear, so that it can't have them directly. */
  advertsToRelay(peer: NodeId, { graph }: View, nowMs: number): readonly Advert[] {
    if (graph.isComplete || this.matrix.advert(peer) === undefined) return [];
    return this.#places.members
      .filter((node) => node !== peer && node !== this.#self && !this.matrix.names(peer, node) && this.matrix.isFresh(node, nowMs))
      .flatMap((node) => this.matrix.advert(node) ?? []);
  }

  #isSigned(advert: Advert, places = this.#places): boolean {
    return this.#keys.verify(advert.node, signedAdvert(this.#clusterTag, places, advert), advert.signature);
  }
}
