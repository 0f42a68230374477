import { faultTolerance } from '../../byzantine/quorum.ts';
import type { LogIndex, NodeId, Term } from '../../core/ids.ts';
import {
  type AppendEntries,
  type AppendEntriesResponse,
  type Entry,
  type InstallSnapshot,
  isFromLeader,
  type RaftMessage,
} from '../../raft/messages.ts';
import { upgradeThis } from '../../state/versions.ts';
import { laterCommandIn, timeOfEntry } from '../../wire/commands.ts';
import type { SignedHead } from '../../wire/frames.ts';
import { decodeGuarded } from '../../wire/guarded.ts';
import type { Context } from '../context.ts';
import type { CertificateGuard } from '../guarded/certificate-guard.ts';
import { JumpLimit } from './jump-limit.ts';
import { SnapshotValidator } from './snapshot-validator.ts';

/**
 * An entry or snapshot that a leader must not have sent. It proves nothing to other nodes, because entries are not
 * signed.
 */
export interface BadGuard {
  readonly leader: NodeId;
  readonly term: Term;
  readonly index: LogIndex;
  readonly detail: string;
  /** Unix milliseconds, by this node's clock. */
  readonly seenMs: number;
}

/** Number of the newest ones that are kept. */
const maxKept = 256;
/** Election timeouts without a leader in which a candidate that hears no majority is ignored. */
const passOverTimeouts = 5;

/**
 * Checks Raft's messages before Raft, which trusts its leader, sees them. Entries that need a certificate and lack a
 * valid one are neither saved nor acknowledged. So they are never committed while a majority is honest. If a leader
 * sends such an entry, this node ignores it for the rest of its term, and an election replaces it.
 */
export class MessageValidator {
  readonly #context: Context;
  readonly #jumpLimit: JumpLimit;
  #bad: BadGuard[] = [];
  /** The last leader that sent one, and its term. */
  #liar: { readonly leader: NodeId; readonly term: Term } | undefined;
  #reportedTerm: Term = 0;
  /** Since when this node has passed candidates over without having a leader. */
  #unledMs: number | undefined;
  #arriving: SnapshotValidator;
  /** Index of the snapshot that is arriving. */
  #arrivingIndex: LogIndex = Infinity;

  constructor(context: Context) {
    this.#context = context;
    this.#jumpLimit = new JumpLimit(context);
    this.#arriving = new SnapshotValidator(context.applier.state, true);
  }

  /** Frees the memory of a snapshot once the log has all of it, perhaps from another leader. */
  #forgetArrived(): void {
    const { raft, applier } = this.#context;
    if (raft.commitIndex < this.#arrivingIndex) return;
    this.#arriving = new SnapshotValidator(applier.state, true);
    this.#arrivingIndex = Infinity;
  }

  /** Oldest first. */
  get badGuards(): readonly BadGuard[] {
    return this.#bad;
  }

  /** Notes how far a node has applied the log. The link proves who says so. */
  onHeads(from: NodeId, [own]: readonly SignedHead[]): void {
    if (own !== undefined) this.#jumpLimit.hear(from, own.index);
  }

  /**
   * True while a candidate that hears no majority should leave the election to others. Not for long: a voter that lacks
   * the entry that added it sends it nothing but votes, and no other log may be long enough to win.
   */
  #isPassedOver(candidate: NodeId): boolean {
    const { clock, mayLead, electionTimeoutMs } = this.#context;
    if (mayLead?.(candidate) !== false) return false;
    const nowMs = clock.monotonicMs();
    this.#unledMs ??= nowMs;
    return nowMs - this.#unledMs < passOverTimeouts * electionTimeoutMs;
  }

  /** Passes the message to Raft, unless it must not get there. */
  step(from: NodeId, told: RaftMessage): void {
    const { raft, guard, elections, applier, onStep } = this.#context;
    if (raft.leader !== undefined) this.#unledMs = undefined;
    let message = elections.asPermitted(from, told);
    if (message.type === 'RequestVote' && message.preVote && this.#isPassedOver(from)) return;
    if (!elections.mayPass(from, message)) return;
    // The leader sends them again, or a snapshot.
    if (message.type === 'AppendEntries' && message.entries.length > 0 && applier.isOverrun(message.term)) return;
    if (guard !== undefined && !this.#mayPass(from, message, guard)) return;
    // The leader keeps a time that the clocks have shown only for a moment, also if it wrote nothing then.
    if (message.type === 'Heartbeat') this.#jumpLimit.followClock();
    if (message.type === 'AppendEntries' && message.term >= raft.term) {
      // Not a lie for sure, because this node's clock may be wrong. The leader sends the rest again.
      const beyond = message.entries.findIndex((entry) => !this.#jumpLimit.admits(entry.index, timeOf(entry)));
      if (beyond === 0) return;
      if (beyond > 0) message = { ...message, entries: message.entries.slice(0, beyond) };
    }
    if (message.type === 'AppendEntriesResponse') this.#reportForeignCommit(from, message);
    const { role, appliedIndex } = raft;
    raft.step(from, message, this.#maySave);
    // Only the last chunk of a snapshot changes this index here. Its members are known once it has been read.
    if (raft.appliedIndex !== appliedIndex) guard?.hold();
    this.#forgetArrived();
    const isTransfer = message.type === 'RequestVote' ? message.transfer && message.term === raft.term : message.type === 'TimeoutNow';
    if (isTransfer) this.#context.counters.transferTerm = raft.term;
    onStep?.(from, message, role);
    elections.onStepped();
  }

  /** A leader has all that is committed. The hash chain shows this difference only if its log ever gets that far. */
  #reportForeignCommit(peer: NodeId, { success, term, index }: AppendEntriesResponse): void {
    const { raft, logger } = this.#context;
    if (!success || raft.role !== 'leader' || term !== raft.term || term === this.#reportedTerm) return;
    if (index <= raft.commitIndex || raft.termAt(index) !== undefined) return;
    this.#reportedTerm = term;
    logger.error({ peer, index }, 'RAFT_DIVERGENCE: a follower says that it has committed entries that this leader lacks');
  }

  #mayPass(from: NodeId, message: RaftMessage, guard: CertificateGuard): boolean {
    const { raft } = this.#context;
    // Raft only answers a message of an earlier term. Anyone may send one, so it must have no other effect.
    if (!isFromLeader(message) || message.term < raft.term) return true;
    if (this.#liar?.leader === from && this.#liar.term === message.term) return false;
    if (from === raft.id) return true;
    if (message.type !== 'AppendEntries') return true;
    const later = toleratesLiars(guard) ? laterIn(message) : undefined;
    if (later !== undefined) {
      this.#accuse({ leader: from, term: message.term, ...later, seenMs: this.#context.clock.unixMs() });
      return false;
    }
    if (!message.entries.some(isGuarded)) return true;
    // The leader sends the message again.
    if (guard.isHeld) return false;
    const breach = guard.flawOf(message, raft);
    if (breach === undefined) return true;
    this.#accuse({ leader: from, term: message.term, ...breach, seenMs: this.#context.clock.unixMs() });
    return false;
  }

  /**
   * The last chunk of a snapshot replaces this node's state and log for good. So the state is read, and its members are
   * checked, before Raft saves its chunks. The members come first, so a dishonest leader can't fill the disk.
   */
  readonly #maySave = (from: NodeId, message: InstallSnapshot): boolean => {
    const { snapshot, chunk, term } = message;
    const { raft, guard, clock, applier } = this.#context;
    if (guard === undefined) return true;
    // The snapshot before it is still being read. The leader sends this one again.
    if (guard.isHeld && toleratesLiars(guard)) return false;
    if (chunk === 0) {
      this.#arriving = new SnapshotValidator(applier.state, !toleratesLiars(guard));
      this.#arrivingIndex = snapshot.index;
    }
    const detail = this.#flawOf(message, guard);
    if (detail === undefined)
      return this.#jumpLimit.admits(snapshot.index, this.#arriving.ts, chunk === 0 ? snapshot.index - raft.commitIndex : 0);
    this.#accuse({ leader: from, term, index: snapshot.index, detail: `a snapshot: ${detail}`, seenMs: clock.unixMs() });
    return false;
  };

  #flawOf({ snapshot, chunk, chunks, data }: InstallSnapshot, guard: CertificateGuard): string | undefined {
    const isLast = chunk === chunks - 1;
    const known = this.#arriving.epochs;
    // The node can start again from a durable snapshot. A liar could have it keep one that it can never read.
    if (!toleratesLiars(guard) && this.#context.isHeapFull?.() === true) this.#arriving.trustRest();
    const flaw = this.#arriving.take(data) ?? (isLast ? this.#arriving.finish() : undefined);
    const { epochs, index } = this.#arriving;
    if (index > snapshot.index) return `its state is at index ${index}, after the end of its log`;
    if (flaw !== undefined || epochs === undefined) return flaw;
    // Each chunk names the voters, and the last one counts.
    return isLast || known === undefined ? guard.flawOfState(epochs, snapshot.configuration) : undefined;
  }

  #accuse(bad: BadGuard): void {
    const { counters, logger } = this.#context;
    counters.badGuards++;
    this.#liar = bad;
    this.#bad = [...this.#bad, bad].slice(-maxKept);
    logger.error({ ...bad }, 'rejected an entry or snapshot; ignoring this leader for the rest of its term');
  }
}

/**
 * A node stops when it meets something that only a later release knows. If a member may be lying, the leader's word is
 * not enough for that, or a liar could stop all nodes for good. Then they don't acknowledge it.
 */
const toleratesLiars = ({ current }: CertificateGuard): boolean => faultTolerance(current.members.length) > 0;

function laterIn({ entries }: AppendEntries): Pick<BadGuard, 'index' | 'detail'> | undefined {
  for (const { kind, index, data } of entries) {
    const flaw = kind === 'command' ? laterCommandIn(data) : undefined;
    if (flaw !== undefined) return { index, detail: upgradeThis('apply the entry', flaw.detail) };
  }
  return undefined;
}

const timeOf = ({ kind, data }: Entry): number =>
  (kind === 'command' ? timeOfEntry(data) : kind === 'guarded' ? decodeGuarded(data)?.ts : 0) ?? 0;

const isGuarded = ({ kind }: { readonly kind: string }): boolean => kind === 'guarded' || kind === 'configuration';
