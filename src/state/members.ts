import type { NodeId } from '../core/ids.ts';

/** A member's name and addresses. */
export interface MemberInfo {
  readonly nodeId: NodeId;
  readonly name: string;
  /** Client port, `http://host:port`. */
  readonly http: string;
  /** Peer port, `host:port`. */
  readonly peer: string;
  /** Its location: `region` and `zone`. */
  readonly labels?: Readonly<Record<string, string>> | undefined;
  /** While it doesn't vote, it may take the place of a lost voter. */
  readonly spare?: boolean | undefined;
}

/** The record of a node that joined after the cluster was founded. */
export interface MemberRecord extends MemberInfo {
  /** Set for a learner that joined to vote. The leader promotes it once it has caught up. */
  readonly promote: boolean;
}

/** An unused join token or invitation. */
export interface JoinRight {
  /** The log's time at which it expires. */
  readonly endTs: number;
  /** The machine whose administrator has created it. */
  readonly madeOn?: string | undefined;
  /** The machine that got it with its admission. It admits only a node of that name. */
  readonly holder?: string | undefined;
}

/**
 * Addresses of the nodes that the genesis doesn't name. Membership itself is defined by the Raft configuration, not by
 * this table.
 */
export class MemberTable {
  readonly #records = new Map<NodeId, MemberRecord>();
  /** By hash. */
  readonly #tokens = new Map<string, JoinRight>();
  #version = 0;

  /** Rises with every change. */
  get version(): number {
    return this.#version;
  }

  get size(): number {
    return this.#records.size;
  }

  get(node: NodeId): MemberRecord | undefined {
    return this.#records.get(node);
  }

  /** In order of node id. */
  all(): readonly MemberRecord[] {
    return [...this.#records.values()].toSorted((a, b) => (a.nodeId < b.nodeId ? -1 : 1));
  }

  get tokenCount(): number {
    return this.#tokens.size;
  }

  /** Join tokens, in order of creation. */
  tokens(): Iterable<readonly [hash: string, right: JoinRight]> {
    return this.#tokens;
  }

  hasToken(hash: string): boolean {
    return this.#tokens.has(hash);
  }

  holderOf(hash: string): string | undefined {
    return this.#tokens.get(hash)?.holder;
  }

  putToken(hash: string, { endTs, madeOn, holder }: JoinRight): void {
    this.#tokens.set(hash, { endTs, madeOn, holder });
  }

  endTokens(ends: (right: JoinRight) => boolean): void {
    for (const [hash, right] of this.#tokens) if (ends(right)) this.#tokens.delete(hash);
  }

  expireTokens(ts: number): void {
    this.endTokens(({ endTs }) => endTs <= ts);
  }

  /** Returns false if the token is unknown, used or expired. */
  useToken(hash: string, ts: number): boolean {
    this.expireTokens(ts);
    return this.#tokens.delete(hash);
  }

  /** Ends all join tokens, and all requests to become a voter. */
  endTokensAndPromotions(): void {
    this.#tokens.clear();
    for (const record of this.all()) if (record.promote) this.put({ ...record, promote: false });
  }

  put(record: MemberRecord): void {
    this.#records.set(record.nodeId, record);
    this.#version++;
  }

  forget(node: NodeId): boolean {
    const known = this.#records.delete(node);
    if (known) this.#version++;
    return known;
  }
}

/** The members of a new epoch, as the log holds them. The data is opaque here; the caller has verified it. */
export interface EpochRecord {
  /** Base64 of the configuration's canonical bytes. */
  readonly configuration: string;
  /** Base64 of the certificate by the previous epoch; undefined if none was needed. */
  readonly certificate: string | undefined;
}

/**
 * All epochs after the founding one with their certificates, so that a reader of the state can verify them from the
 * genesis on.
 */
export class EpochTable {
  readonly #records: EpochRecord[] = [];
  #lost: readonly NodeId[] = [];

  /** Number of the current epoch; 0 with the founding members. */
  get current(): number {
    return this.#records.length;
  }

  /** Starts with epoch 1. */
  all(): readonly EpochRecord[] {
    return this.#records;
  }

  /** The voters that were taken in again in the current epoch, after they lost their disks. */
  get lost(): readonly NodeId[] {
    return this.#lost;
  }

  // Only for the code that applies the log.

  add(record: EpochRecord): void {
    this.#records.push(record);
    this.#lost = [];
  }

  noteLoss(voter: NodeId): void {
    if (!this.#lost.includes(voter)) this.#lost = [...this.#lost, voter];
  }
}
