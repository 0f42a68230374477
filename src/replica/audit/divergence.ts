import { equalBytes } from '../../core/bytes.ts';
import { type Failure, failure } from '../../core/errors.ts';
import type { LogIndex, NodeId } from '../../core/ids.ts';
import { members } from '../../raft/configuration.ts';
import type { Entry } from '../../raft/messages.ts';
import { type AuditedState, maxHeads, type SignedHead } from '../../wire/frames.ts';
import type { Context } from '../context.ts';
import { type ChainHead, genesisChain, LogChain } from './log-chain.ts';
import { type HeadEquivocation, SignedHeads, isSigned, signHead } from './log-head.ts';
import { type Outlier, PeerLogs } from './peer-logs.ts';
import { StateAudit } from './state-audit.ts';
import { KeptEntries, type Trail } from './trail.ts';

/** A node's report on its own log and its peers' logs. Chains are hexadecimal. */
export interface LogChainStatus {
  readonly index: LogIndex;
  readonly chain: string;
  /** Null while no peer's log is known to differ. */
  readonly divergence: {
    readonly odd: Outlier;
    readonly detail: string;
    /** True if this node rejects guarded commands. */
    readonly isDiverged: boolean;
    readonly agreeing: readonly NodeId[];
    /** The earliest known difference of each peer. `own` is null if no entry of this node's log ends there. */
    readonly differing: readonly {
      readonly nodeId: NodeId;
      readonly index: LogIndex;
      readonly own: string | null;
      readonly theirs: string;
    }[];
  } | null;
  /** Nodes that signed two different logs. */
  readonly equivocations: readonly {
    readonly nodeId: NodeId;
    readonly index: LogIndex;
    readonly heads: readonly { readonly chain: string; readonly signature: string }[];
  }[];
}

/** Why a head was rejected. */
type Refusal = 'not_a_member' | 'too_far_ahead' | 'too_many' | 'bad_signature';

/**
 * Longest and shortest time between two heads that a node sends. They are limited because every peer has to verify each
 * signature.
 */
const maxSilenceMs = 1000;
const minSilenceMs = 100;
/** A head further ahead than this is rejected; the node compares again once it has caught up. */
const maxAhead = 1_000_000;
const allIsWell = 'no log is known to differ from this one';

/**
 * Detects a log that differs from the cluster's. Every node sends its peers a signed head: an index of its log and the
 * hash chain up to there. The peers compare it with their own log. An idle node sends its last applied index. A busy
 * node sends checkpoints, which are the same for all, because its last index changes too fast to compare. A head beyond
 * this node's log is compared once this node gets there.
 *
 * This class only detects: Raft trusts its members and continues. But a node whose log may differ from the cluster's
 * rejects guarded commands.
 */
export class Divergence {
  readonly log: LogChain;
  readonly audit: StateAudit;
  readonly refused: Record<Refusal, number> = { not_a_member: 0, too_far_ahead: 0, too_many: 0, bad_signature: 0 };
  /** Number of heads compared with this node's log. */
  compared = 0;
  readonly #context: Context;
  readonly #peers: PeerLogs;
  readonly #signedHeads = new SignedHeads();
  #kept: KeptEntries;
  /** Auditors get no command up to this index. */
  #withheldIndex: LogIndex = 0;
  #odd: Outlier = 'peers';
  #own: SignedHead | undefined;
  #sentMs = -Infinity;
  /** One head per peer that is ahead, until this node has caught up with it. */
  readonly #waiting = new Map<NodeId, SignedHead>();
  /** The newest head that each peer has told of its own log since its link is up. */
  readonly #told = new Map<NodeId, LogIndex>();
  #reported = allIsWell;
  #reportedMs = -Infinity;

  /** @param snapshot where the log begins, if not at its first entry. */
  constructor(context: Context, snapshot: ChainHead | undefined) {
    const { hashes } = context.keys;
    this.#context = context;
    this.#peers = new PeerLogs(context.id);
    this.audit = new StateAudit(context);
    this.log = new LogChain(hashes, snapshot ?? { index: 0, chain: genesisChain(hashes, context.clusterId) });
    this.#kept = new KeptEntries(this.log.head);
  }

  /** Adds the next applied entry. */
  add(entry: Entry): void {
    const before = this.log.head;
    this.log.add(entry);
    if (this.#withheldIndex === before.index) this.#kept = new KeptEntries(before);
    if (this.#withheldIndex > before.index) this.#kept = new KeptEntries(this.log.head);
    else this.#kept.push({ ...entry, chain: this.log.head.chain });
  }

  /**
   * Lets the log for auditors begin after this index, because a secret or an erased task lies up to there. It is called
   * while an entry is applied, and `index` is in that entry or right before it.
   */
  withhold(index: LogIndex): void {
    this.#withheldIndex = index;
  }

  /** RAFT_DIVERGENCE: this node's log may differ from the cluster's. */
  get isDiverged(): boolean {
    return this.#peers.isInDoubt;
  }

  /** Peers whose logs differ from this node's. */
  get differing(): readonly NodeId[] {
    return this.#peers.differences.map(({ head }) => head.node);
  }

  /** True if the peer's signed head matched this node's log when they were last compared. */
  agrees(peer: NodeId): boolean {
    return this.#peers.agreeing.includes(peer);
  }

  /** True if the peer has said that it applied its log up to the index, and has not started again since. */
  hasTold(peer: NodeId, index: LogIndex): boolean {
    return this.toldBy(peer) >= index;
  }

  /** The newest such index; -1 if there is none. */
  toldBy(peer: NodeId): LogIndex {
    return this.#told.get(peer) ?? -1;
  }

  /** The link to the peer is lost. It may return without its disk. */
  onLinkLost(peer: NodeId): void {
    this.#told.delete(peer);
  }

  /** The reason to reject guarded commands while `isDiverged` is set. */
  refusal(): Failure | undefined {
    return this.isDiverged ? failure('raft_divergence', this.detail) : undefined;
  }

  /** A summary in one sentence. */
  get detail(): string {
    const differing = this.#peers.differences.map(({ head: { node, index } }) => `that of ${node} at index ${index}`);
    if (differing.length === 0) return allIsWell;
    return `this node's log differs from ${differing.join(' and ')}: ${verdicts[this.#odd]}`;
  }

  /** The log after `index`, as far back as it is kept, with what members have signed of it. */
  trail(index: LogIndex): Trail {
    const { after, entries } = this.#kept.after(index);
    const end = entries.at(-1)?.index ?? after.index;
    const isWithin = (head: SignedHead): boolean => head.index > after.index && head.index <= end;
    const own = this.#own !== undefined && isWithin(this.#own) ? [this.#own] : [];
    // One head of another log makes a file invalid. So it is shown only if a majority contradicts this node.
    const isShown = (head: SignedHead): boolean =>
      this.#odd === 'self' || entries.some((entry) => entry.index === head.index && equalBytes(entry.chain, head.chain));
    return { after, entries, heads: [...own, ...this.#signedHeads.newest(after.index, end).filter(isShown)] };
  }

  status(): LogChainStatus {
    const { index, chain } = this.log.head;
    const differing = this.#peers.differences.map(({ head, own }) => ({
      nodeId: head.node,
      index: head.index,
      own: own === undefined ? null : own.toHex(),
      theirs: head.chain.toHex(),
    }));
    const { agreeing } = this.#peers;
    return {
      index,
      chain: chain.toHex(),
      divergence: differing.length === 0 ? null : { odd: this.#odd, detail: this.detail, isDiverged: this.isDiverged, agreeing, differing },
      equivocations: this.#signedHeads.equivocations.map(equivocationView),
    };
  }

  onTick(nowMs: number): void {
    if (nowMs - this.#reportedMs >= maxSilenceMs) {
      this.#reportedMs = nowMs;
      // At most one report per second, because a peer may keep changing its claims.
      this.#report();
    }
    const silenceMs = nowMs - this.#sentMs;
    const { head, checkpoint } = this.log;
    const isAtSpeed = checkpoint !== undefined && checkpoint.index > (this.#own?.index ?? 0);
    if (head.index === 0 || silenceMs < (isAtSpeed ? minSilenceMs : maxSilenceMs)) return;
    this.#sentMs = nowMs;
    this.#tell(isAtSpeed ? checkpoint : head);
  }

  /**
   * Handles heads from a peer: its own, and those of others. The latter say nothing about the peer's log, but may prove
   * that a node signed two logs.
   */
  onHeads(from: NodeId, heads: readonly SignedHead[], audited?: AuditedState): void {
    this.audit.hear(from, audited);
    for (const head of heads) {
      if (head.node === this.#context.id) continue;
      const refusal = this.#refusalOf(head);
      if (refusal !== undefined) {
        this.refused[refusal]++;
        this.#context.logger.debug({ peer: from, node: head.node, index: head.index, refusal }, 'rejected the head of a log');
      } else if (head.node === from) {
        this.#told.set(from, head.index);
        this.#hear(head);
      }
    }
  }

  /** Compares the waiting heads that the applied entries have reached. */
  onApplied(): void {
    for (const [peer, head] of this.#waiting) {
      if (head.index > this.log.head.index) continue;
      this.#waiting.delete(peer);
      this.#compare(head);
    }
  }

  /** Restarts the chain after a snapshot has replaced the log. */
  onInstalled(start: ChainHead): void {
    this.log.restart(start);
    this.#kept = new KeptEntries(start);
    this.onApplied();
  }

  #tell(head: ChainHead): void {
    const { keys, clusterId, id, raft, outbox } = this.#context;
    const nodes = members(raft.configuration);
    this.#peers.keepOnly(nodes);
    this.#odd = this.#peers.judge(raft.configuration);
    if (this.#own?.index !== head.index || !equalBytes(this.#own.chain, head.chain)) this.#own = signHead(keys, clusterId, id, head);
    const others = this.#peers.differences.slice(0, maxHeads - 1).map((difference) => difference.head);
    const heads = [this.#own, ...others];
    for (const node of nodes) if (node !== id) outbox.frame(node, { kind: 'heads', heads, audited: this.audit.own });
  }

  #refusalOf(head: SignedHead): Refusal | undefined {
    const { keys, clusterId, raft, budgets } = this.#context;
    if (!members(raft.configuration).includes(head.node)) return 'not_a_member';
    if (head.index > this.log.head.index + maxAhead) return 'too_far_ahead';
    if (this.#signedHeads.knows(head)) return undefined;
    if (budgets.isOverdrawn) return 'too_many';
    if (!isSigned(keys, clusterId, head)) {
      budgets.blame();
      return 'bad_signature';
    }
    const found = this.#signedHeads.take(head);
    if (found !== undefined) this.#context.logger.error(equivocationView(found), 'RAFT_DIVERGENCE: a node has signed two different logs');
    return undefined;
  }

  #hear(head: SignedHead): void {
    if (head.index <= this.log.head.index) this.#compare(head);
    else if (!this.#waiting.has(head.node)) this.#waiting.set(head.node, head);
  }

  #compare(head: SignedHead): void {
    const own = this.log.at(head.index);
    // The index is too old to compare; a later head will do.
    if (own === undefined) return;
    this.compared++;
    const { node, index } = head;
    const isEqual = own !== 'none' && equalBytes(own, head.chain);
    if (isEqual) this.#peers.agrees(node, index);
    else this.#peers.differs({ head, own: own === 'none' ? undefined : own });
    this.#odd = this.#peers.judge(this.#context.raft.configuration);
  }

  /** Logs and publishes the result if it has changed. */
  #report(): void {
    const { differing, detail } = this;
    if (detail === this.#reported) return;
    this.#reported = detail;
    const { logger, events, clock } = this.#context;
    const odd = this.#odd;
    if (differing.length > 0) logger.error({ odd, differing, agreeing: this.#peers.agreeing }, `RAFT_DIVERGENCE: ${detail}`);
    else logger.info({}, detail);
    events.note({ kind: 'divergence', index: this.log.head.index, ts: clock.unixMs(), odd, differing, detail });
  }
}

const verdicts: Readonly<Record<Outlier, string>> = {
  self: 'a majority disagrees with this node',
  peers: 'a majority agrees with this node',
  unclear: 'no majority is known to agree with this node',
};

const equivocationView = ({ node, index, heads }: HeadEquivocation): LogChainStatus['equivocations'][number] => ({
  nodeId: node,
  index,
  heads: heads.map(({ chain, signature }) => ({ chain: chain.toHex(), signature: signature.toHex() })),
});
