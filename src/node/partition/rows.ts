import type { NodeId } from '../../core/ids.ts';
import { maxIncarnation, type MemberUpdate } from '../../detector/messages.ts';
import type { View } from '../../partition/classify.ts';
import { Matrix } from '../../partition/matrix.ts';
import type { Row } from '../../partition/row.ts';
import type { PartitionFrame } from '../../wire/partition.ts';
import { decodeRow, encodeRow, type Places, placesOf, signedRow } from '../../wire/rows.ts';
import type { NodeKeys } from '../../replica/audit/log-head.ts';

/**
 * A node's incarnation in SWIM: each row that it signs has a higher one. One start has room for three years of rows, at
 * 20 a second.
 */
export const incarnationOf = ({ boot, seq }: Pick<Row, 'boot' | 'seq'>): number => Math.min(maxIncarnation, boot * 2 ** 31 + seq);

/**
 * A start from a copy may have the number of a start that it has forgotten. So each numbers its rows from elsewhere,
 * and knows the other's by that. The later one mostly begins lower, so that peers keep the other's row to show it.
 */
const firstSeqAt = (unixMs: number): number => 2 ** 27 - (Math.floor(Math.abs(unixMs)) % 2 ** 27);

interface RowsInit {
  readonly self: NodeId;
  readonly clusterTag: number;
  readonly boot: number;
  readonly lastBoot: number;
  /** The time of this start. */
  readonly unixMs: number;
  readonly keys: Pick<NodeKeys, 'sign' | 'verify'>;
}

type OwnRow = Omit<Extract<PartitionFrame, { kind: 'own' }>, 'kind'>;

/**
 * The known rows and their sources. This node numbers and signs its own rows. Those of others arrive on their own
 * links, or through nodes that can't change them. The newest row of each node counts, whatever its way.
 */
export class Rows {
  readonly matrix = new Matrix();
  readonly #self: NodeId;
  readonly #clusterTag: number;
  readonly #boot: number;
  readonly #lastBoot: number;
  readonly #keys: Pick<NodeKeys, 'sign' | 'verify'>;
  #places: Places = placesOf([]);
  /** The last list that was found to name the same members. */
  #matching: readonly NodeId[] | undefined;
  /** The rows of this start have higher numbers. */
  readonly #firstSeq: number;
  #seq: number;
  /** The last row that each member sent on its own link, and the members at that time. */
  readonly #direct = new Map<NodeId, OwnRow>();
  /** The same for the last row of each member that came through others. Its signature fits only those members. */
  readonly #passedOn = new Map<NodeId, OwnRow>();
  /** The rows that may be of a forgotten start, and for how many checks they have looked like it. */
  #doubts = new Map<OwnRow, number>();
  #doubtDueMs = -Infinity;

  constructor(init: RowsInit) {
    this.#seq = this.#firstSeq = firstSeqAt(init.unixMs);
    this.#self = init.self;
    this.#clusterTag = init.clusterTag;
    this.#boot = init.boot;
    this.#lastBoot = init.lastBoot;
    this.#keys = init.keys;
  }

  /** The members in the order that all rows use. */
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

  /** Creates, signs and stores this node's new row. */
  tell(own: Omit<Row, 'node' | 'boot' | 'seq' | 'signature'>, nowMs: number): Row {
    const unsigned = { node: this.#self, boot: this.#boot, seq: ++this.#seq, ...own };
    const row = { ...unsigned, signature: this.#keys.sign(signedRow(this.#clusterTag, this.#places, unsigned)) };
    this.matrix.put(row, nowMs);
    return row;
  }

  /**
   * Handles a row that `from` sent; `from` is undefined for a row from the gossip.
   *
   * @returns `forgotten` for a row that this node has signed and doesn't remember.
   */
  take(row: Row, from: NodeId | undefined, nowMs: number): 'news' | 'old' | 'forged' | 'forgotten' {
    const { matrix } = this;
    if (row.node === this.#self) return this.isForgotten({ members: this.#places.members, row }) ? 'forgotten' : 'old';
    if (!matrix.isNews(row, nowMs)) return 'old';
    // A row needs a valid signature unless it arrived on its own node's link.
    if (row.node !== from && !this.#isSigned(row)) return 'forged';
    // The age of the first row from the gossip in a node's start is unknown. The next one shows that the node is alive.
    const isFirst = from === undefined && matrix.row(row.node)?.boot !== row.boot;
    const isKept = matrix.put(row, isFirst ? nowMs - (matrix.ageMs(row.node, nowMs) ?? 2 * matrix.pace.staleMs) : nowMs);
    if (isKept) (row.node === from ? this.#direct : this.#passedOn).set(row.node, { members: this.#places.members, row });
    return 'news';
  }

  /** The last row that the peer sent on its own link. */
  directOf(peer: NodeId): Row | undefined {
    return this.#direct.get(peer)?.row;
  }

  /** True if no row of this start has come on its node's own link yet. Others may have told of the start before. */
  isNewOnLink({ node, boot }: Row): boolean {
    return this.#direct.get(node)?.row.boot !== boot;
  }

  /** True for a row that this node has signed and doesn't remember. */
  isForgotten({ members, row }: OwnRow): boolean {
    const isUnknown = row.boot === this.#boot ? row.seq > this.#seq || row.seq <= this.#firstSeq : row.boot > this.#lastBoot;
    return row.node === this.#self && isUnknown && this.#isSigned(row, placesOf(members));
  }

  /**
   * Shows a peer whose files were put back from a copy how far it was. A row of another start that came through others
   * may be of a forgotten one, or already of the start from that copy. So it is shown too, but not alone.
   */
  lastOf(peer: NodeId): readonly OwnRow[] {
    const [direct, passedOn] = [this.#direct.get(peer), this.#passedOn.get(peer)];
    const isOther = passedOn?.row === this.matrix.row(peer) && passedOn?.row.boot !== direct?.row.boot;
    return [direct, isOther ? passedOn : undefined].filter((each) => each !== undefined);
  }

  /**
   * The rows that their nodes must be shown although the link is up already. A row of a forgotten start may arrive
   * late, and hide all new ones. Most rows that look like that are harmless. So one is shown at the 2nd, 4th, 8th check
   * that finds it, and so on.
   */
  takeDoubted(isAudible: (peer: NodeId) => boolean, nowMs: number): readonly OwnRow[] {
    if (nowMs < this.#doubtDueMs) return [];
    this.#doubtDueMs = nowMs + this.matrix.pace.staleMs;
    const doubted = [...this.#direct.values(), ...this.#passedOn.values()].filter(({ row }) => {
      const isLaterStart = row.boot > (this.directOf(row.node)?.boot ?? Infinity);
      const isStale = row === this.matrix.row(row.node) && !this.matrix.isFresh(row.node, nowMs);
      return (isLaterStart || isStale) && isAudible(row.node);
    });
    this.#doubts = new Map(doubted.map((each) => [each, (this.#doubts.get(each) ?? 0) + 1]));
    return [...this.#doubts].filter(([, checks]) => checks > 1 && Number.isInteger(Math.log2(checks))).map(([each]) => each);
  }

  /**
   * The part of a member's reports that counts. A node can refute none beyond the incarnation that it has signed, so
   * those are dropped. A death is only a suspicion: each node declares it by itself, unless a new row comes first.
   */
  credible(updates: readonly MemberUpdate[]): readonly MemberUpdate[] {
    return updates
      .filter(({ node, incarnation }) => incarnation <= incarnationOf(this.matrix.row(node) ?? { boot: 0, seq: 0 }))
      .map((update) => (update.status === 'dead' ? { ...update, status: 'suspect' } : update));
  }

  /** Decodes a row from the gossip. */
  decode(bytes: Uint8Array): Row | undefined {
    const row = decodeRow(this.#places, bytes);
    return typeof row === 'string' ? undefined : row;
  }

  encode(row: Row): Uint8Array {
    return encodeRow(this.#places, row);
  }

  /** Fresh rows of nodes that the peer doesn't hear, so that it can't have them directly. */
  hearsay(peer: NodeId, { graph }: View, nowMs: number): readonly Row[] {
    if (graph.isComplete || this.matrix.row(peer) === undefined) return [];
    return this.#places.members
      .filter((node) => node !== peer && node !== this.#self && !this.matrix.names(peer, node) && this.matrix.isFresh(node, nowMs))
      .flatMap((node) => this.matrix.row(node) ?? []);
  }

  #isSigned(row: Row, places = this.#places): boolean {
    return this.#keys.verify(row.node, signedRow(this.#clusterTag, places, row), row.signature);
  }
}
