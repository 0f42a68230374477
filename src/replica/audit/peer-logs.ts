import type { LogIndex, NodeId } from '../../core/ids.ts';
import { majority } from '../../core/quorum.ts';
import type { Configuration } from '../../raft/messages.ts';
import { jointReached } from '../../raft/quorum.ts';
import type { SignedHead } from '../../wire/frames.ts';

/** A peer's head that differs from this node's log. */
export interface Difference {
  readonly head: SignedHead;
  /** This node's chain at that index; undefined if no entry of its log ends there. */
  readonly own: Uint8Array | undefined;
}

/**
 * Whose log differs from the cluster's. `peers`: a majority agrees with this node. `self`: a majority disagrees with
 * this node. `unclear`: no majority is known to do either.
 */
export type Outlier = 'self' | 'peers' | 'unclear';

interface PeerLog {
  /** The newest index at which the peer's log was equal to this node's; 0 while it differs. */
  agreedTo: LogIndex;
  /** The earliest known difference. */
  difference: Difference | undefined;
  isOdd: boolean;
}

/**
 * Which peers' logs are equal to this node's, and which differ, according to their signed heads. The latest head of a
 * peer counts, because a log may be rewritten or repaired.
 */
export class PeerLogs {
  readonly #self: NodeId;
  readonly #peers = new Map<NodeId, PeerLog>();
  #isInDoubt = false;
  /** Undefined if they may have changed. */
  #differences: readonly Difference[] | undefined;

  constructor(self: NodeId) {
    this.#self = self;
  }

  /** The earliest known difference of each peer that differs. */
  get differences(): readonly Difference[] {
    return (this.#differences ??= [...this.#peers.values()].flatMap(({ difference }) => difference ?? []));
  }

  /** Peers whose logs were equal to this node's when they were last compared. */
  get agreeing(): readonly NodeId[] {
    return [...this.#peers].flatMap(([id, { agreedTo }]) => (agreedTo > 0 ? [id] : []));
  }

  /**
   * True if this node's log may differ from the cluster's, as of the last `judge`. That is so while a peer's log
   * differs and no majority was seen to agree with this node past the difference. It is also so if too many differ for
   * any majority to agree. Once a majority has contradicted a peer, that peer alone causes no more doubt. So a
   * dishonest node can block guarded commands only for a moment.
   */
  get isInDoubt(): boolean {
    return this.#isInDoubt;
  }

  /** Records that the peer's log is equal to this node's up to the index. */
  agrees(peer: NodeId, index: LogIndex): void {
    const log = this.#of(peer);
    // Logs are always equal before their first difference.
    if (log.difference !== undefined && index < log.difference.head.index) return;
    if (log.difference !== undefined) this.#differences = undefined;
    log.difference = undefined;
    log.agreedTo = Math.max(log.agreedTo, index);
  }

  /** Records that the peer's log differs. */
  differs(difference: Difference): void {
    const { node, index } = difference.head;
    const log = this.#of(node);
    log.agreedTo = 0;
    this.#differences = undefined;
    if (log.difference === undefined || index < log.difference.head.index) log.difference = difference;
  }

  /** Forgets peers that are no longer members. */
  keepOnly(members: readonly NodeId[]): void {
    for (const peer of this.#peers.keys()) if (!members.includes(peer)) this.#peers.delete(peer);
    this.#differences = undefined;
  }

  /** Finds out whose log differs from the cluster's. */
  judge(configuration: Configuration): Outlier {
    const reached = jointReached(configuration, (id) =>
      id === this.#self ? Number.MAX_SAFE_INTEGER : (this.#peers.get(id)?.agreedTo ?? 0),
    );
    const logs = [...this.#peers.values()].filter(({ difference }) => difference !== undefined);
    for (const log of logs) if (log.difference !== undefined && log.difference.head.index <= reached) log.isOdd = true;
    const { voters } = configuration;
    const differing = voters.filter((id) => this.#peers.get(id)?.difference !== undefined).length;
    const canBeRight = voters.length - differing >= majority(voters.length);
    this.#isInDoubt = !canBeRight || logs.some(({ isOdd }) => !isOdd);
    if (!this.#isInDoubt) return 'peers';
    return differing >= majority(voters.length) ? 'self' : 'unclear';
  }

  #of(peer: NodeId): PeerLog {
    const known = this.#peers.get(peer);
    if (known !== undefined) return known;
    const log: PeerLog = { agreedTo: 0, difference: undefined, isOdd: false };
    this.#peers.set(peer, log);
    return log;
  }
}
