import { faultTolerance } from '../byzantine/quorum.ts';
import type { LogIndex, NodeId } from '../core/ids.ts';
import type { HandedShare, Holder, SealedValue, SplitShare } from '../crypto/sealed-records.ts';
import { isSignedBy, labelledText } from '../crypto/signed-text.ts';

/** A node's public key for shares of secrets, signed by its identity. */
export interface SealKeyRecord extends Holder {
  readonly signature: string;
}

/** A node's key as the state holds it. */
export interface StoredSealKey extends SealKeyRecord {
  /** The log's time at which the node announced it; 0 if the next key need not wait. */
  readonly sinceTs: number;
}

/** An approval to open a sealed secret, and what the nodes have handed over for it. */
export interface SecretOpening {
  /** Id of the proposal. */
  readonly proposal: string;
  /** The recipient's public key. */
  readonly to: string;
  /** The log's time at which the shares are forgotten. */
  readonly untilTs: number;
  readonly shares: readonly HandedShare[];
}

/** A node's share on a new polynomial, made from the shares that others have split. */
export interface TakenShare {
  readonly node: NodeId;
  /** The nodes that split them. */
  readonly from: readonly string[];
  /** Commitments of the new polynomial. */
  readonly commits: readonly string[];
  readonly sealed: string;
}

/** A secret whose value no node knows. */
export interface SealedSecret {
  readonly name: string;
  /** Index of the entry that wrote it. */
  readonly version: LogIndex;
  /** The version that it replaced; 0 if there was none. */
  readonly after: LogIndex;
  readonly value: SealedValue;
  readonly openings: readonly SecretOpening[];
  /** How the shares follow when the members change: at most one split for each node that holds a share. */
  readonly splits: readonly SplitShare[];
  readonly taken: readonly TakenShare[];
}

/** A secret in clear text, stored before state version 2. Honest nodes release it only while it is unlocked. */
export interface PlainSecret {
  readonly name: string;
  readonly version: LogIndex;
  readonly value: string;
  /** The log's time until which it is released; undefined while it is locked. */
  readonly unlockedUntilTs: number | undefined;
}

export type Secret = PlainSecret | SealedSecret;

export const isPlain = (secret: Secret): secret is PlainSecret => typeof secret.value === 'string';

/** The message that a node signs to announce its key. */
export const sealKeyText = ({ node, generation, key }: Holder): Uint8Array => labelledText('quorate/seal-key/v1', node, generation, key);

/**
 * The message that a node signs when it hands over its share. The commitments name the secret, and the members among
 * which it is shared now.
 */
export const handedText = ({ commits }: SealedValue, proposal: string, { node, sealed }: HandedShare): Uint8Array =>
  labelledText('quorate/secret/hand-over/v2', commits, proposal, node, sealed);

/** The message that a node signs when it splits its share. */
export const splitText = ({ commits: of }: SealedValue, { node, commits, shares }: SplitShare): Uint8Array =>
  labelledText(
    'quorate/secret/split/v1',
    of,
    node,
    commits,
    shares.map(({ node: to, generation, sealed }) => [to, generation, sealed]),
  );

/** The message that a node signs when it takes its share from these splits. */
export const takenText = (splits: readonly SplitShare[], { node, commits, sealed }: Omit<TakenShare, 'from'>): Uint8Array =>
  labelledText(
    'quorate/secret/take/v1',
    splits.map((split) => split.commits),
    node,
    commits,
    sealed,
  );

/** True if both have shares for the same nodes, under the same keys. */
export const haveSameHolders = (one: readonly Pick<Holder, 'node' | 'generation'>[], other: typeof one): boolean =>
  one.length === other.length && one.every(({ node, generation }, i) => node === other[i]?.node && generation === other[i]?.generation);

export const isOwnKey = (record: SealKeyRecord): boolean => isSignedBy(record.node, sealKeyText(record), record.signature);

/** The secrets, by name, and the keys of the nodes that hold their shares. */
export class Secrets {
  readonly #byName = new Map<string, Secret>();
  readonly #keys = new Map<NodeId, StoredSealKey>();

  get size(): number {
    return this.#byName.size;
  }

  get(name: string): Secret | undefined {
    return this.#byName.get(name);
  }

  /** The secret, if no node knows its value. */
  sealed(name: string): SealedSecret | undefined {
    const secret = this.#byName.get(name);
    return secret === undefined || isPlain(secret) ? undefined : secret;
  }

  all(): IteratorObject<Secret> {
    return this.#byName.values();
  }

  get keyCount(): number {
    return this.#keys.size;
  }

  /** The newest key of a node. */
  keyOf(node: NodeId): StoredSealKey | undefined {
    return this.#keys.get(node);
  }

  keys(): Iterable<StoredSealKey> {
    return this.#keys.values();
  }

  /** When the next approval ends. */
  nextDueTs(): number | undefined {
    let first: number | undefined;
    for (const secret of this.#byName.values()) {
      const ends = isPlain(secret) ? [secret.unlockedUntilTs] : secret.openings.map(({ untilTs }) => untilTs);
      for (const ts of ends) if (ts !== undefined && (first === undefined || ts < first)) first = ts;
    }
    return first;
  }

  /** The voters that shares can be sealed to, in the order of their ids. */
  holdersAmong(voters: ReadonlySet<NodeId>): readonly SealKeyRecord[] {
    return [...this.#keys.values()].filter(({ node }) => voters.has(node)).toSorted((a, b) => (a.node < b.node ? -1 : 1));
  }

  /** Number of nodes that have a share and the key to open it. */
  ableFor({ value }: SealedSecret): number {
    return value.shares.filter(({ node, generation, sealed }) => sealed !== '' && this.#keys.get(node)?.generation === generation).length;
  }

  /** Returns why not all members can help to open a secret, if these are the voters. */
  problemOf(secret: Secret, voters: ReadonlySet<NodeId>): string | undefined {
    if (isPlain(secret)) return 'it is in clear text on every node: store it again, with another value';
    const { shares, commits } = secret.value;
    const able = this.ableFor(secret);
    if (able < commits.length) return `${able} nodes can help to open it, and it takes ${commits.length}: store it again`;
    const liars = faultTolerance(voters.size);
    if (liars === 0) {
      const next = 'add voters before you replace a disk, because no lost share is replaced until then';
      return `it is opened by a vote, which takes 4 voters, and there are ${voters.size}: ${next}`;
    }
    if (!haveSameHolders(shares, this.holdersAmong(voters))) return 'its shares are on the way to the present members';
    return able < voters.size - liars ? `only ${able} of ${voters.size} members have a share` : undefined;
  }

  // Changes, only for `apply`.

  put(secret: Secret): void {
    this.#byName.set(secret.name, secret);
  }

  /** Adds to a sealed secret, for the reader of a snapshot. */
  addTo(name: string, { splits = [], taken = [] }: Partial<Pick<SealedSecret, 'splits' | 'taken'>>): void {
    const known = this.sealed(name);
    if (known !== undefined) this.put({ ...known, splits: [...known.splits, ...splits], taken: [...known.taken, ...taken] });
  }

  delete(name: string): void {
    this.#byName.delete(name);
  }

  putKey(record: StoredSealKey): void {
    this.#keys.set(record.node, record);
  }

  forgetKey(node: NodeId): void {
    this.#keys.delete(node);
  }

  /** Ends the approvals whose time is up. */
  lockDue(ts: number): void {
    for (const secret of this.#byName.values()) {
      if (isPlain(secret)) {
        if (secret.unlockedUntilTs !== undefined && secret.unlockedUntilTs <= ts) this.put({ ...secret, unlockedUntilTs: undefined });
      } else if (secret.openings.some(({ untilTs }) => untilTs <= ts)) {
        this.put({ ...secret, openings: secret.openings.filter(({ untilTs }) => untilTs > ts) });
      }
    }
  }
}
