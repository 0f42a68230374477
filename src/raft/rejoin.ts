import type { LogIndex, NodeId } from '../core/ids.ts';
import type { Configuration, Entry, HardState, Position, RequestVote, RequestVoteResponse } from './messages.ts';
import { isAsNew } from './raft-log.ts';

// A node that lost its disk has forgotten its votes and acknowledgements. It may give no others until a majority
// without it has committed an entry that was made after the loss. docs/internals/raft.md explains why that is enough.

const nonceBytes = 8;

/** Numbers of losses from here on are of nodes without a trace of an earlier store: each may also be new. */
const firstUncertain = 2 ** 47;

/** Of those, the numbers from here on are of nodes that have no sign of being new either. */
const firstEmpty = firstUncertain + 2 ** 46;

/** `rejoining` of a node in a directory that was made for its first start. It may still be a copy of that directory. */
export const uncertainLoss = (nonce: number): number => firstUncertain + (nonce % 2 ** 46);

/** `rejoining` of a node that has its key and an empty volume, like a pod at its first start, or after a loss. */
export const emptyVolume = (nonce: number): number => firstEmpty + (nonce % 2 ** 46);

/** True until such a node has heard that all other founders are empty, or that the cluster has a log. */
export const isEmptyVolume = (rejoining: number): boolean => rejoining >= firstEmpty;

/** True if the node lost its disk, false if it is whole, has its votes, or may be new. */
export const isCertainLoss = (rejoining: number): boolean => rejoining > 0 && rejoining < firstUncertain;

/** The data of a `rejoin` entry. `nonce`: a whole number above 0, at most 2^53 - 1. */
export function encodeRejoin(id: NodeId, nonce: number): Uint8Array {
  const name = new TextEncoder().encode(id);
  const data = new Uint8Array(nonceBytes + name.length);
  new DataView(data.buffer).setFloat64(0, nonce);
  data.set(name, nonceBytes);
  return data;
}

/** True if the entry, once committed, ends this loss of this node's disk. */
export function endsRejoining({ kind, data }: Entry, id: NodeId, nonce: number): boolean {
  if (kind !== 'rejoin' || nonce === 0) return false;
  const written = decodeRejoin(data);
  return written.nonce === nonce && written.node === id;
}

/** The node that a `rejoin` entry takes in again, and its loss. A dishonest leader may have made the data: then 0. */
export function decodeRejoin(data: Uint8Array): { readonly node: string; readonly nonce: number } {
  const nonce = data.length < nonceBytes ? 0 : new DataView(data.buffer, data.byteOffset, data.byteLength).getFloat64(0);
  return { node: new TextDecoder().decode(data.subarray(nonceBytes)), nonce };
}

/** True if only a node without a log, and in term 0, sends this. A granted pre-vote has the term that was asked for. */
export function saysEmpty(message: RequestVote | RequestVoteResponse): boolean {
  if (!message.preVote || message.commitIndex > 0) return false;
  if (message.type === 'RequestVote') return message.term === 1 && message.lastLogIndex === 0;
  return message.term === (message.voteGranted ? 1 : 0);
}

/** The loss of this node's own disk or log, if any. */
export class OwnLoss {
  #number: number;
  #held: Position | undefined;
  #endedAt: LogIndex | undefined;
  /** Voters that know of committed entries, while this node may be new. */
  readonly #witnesses = new Set<NodeId>();
  /** Founders that have said that they have no log and no term. */
  readonly #empty = new Set<NodeId>();

  constructor({ rejoining, held }: HardState) {
    this.#number = rejoining;
    this.#held = held;
  }

  /** `rejoining` of the hard state. */
  get number(): number {
    return this.#number;
  }

  get saved(): Pick<HardState, 'rejoining' | 'held'> {
    return this.#held === undefined ? { rejoining: this.#number } : { rejoining: this.#number, held: this.#held };
  }

  /** The part of the status for a node whose own log ends at `last`. */
  status(last: Position): { readonly rejoining: number; readonly rejoinedAt: LogIndex | undefined; readonly logEnd: Position } {
    return { rejoining: this.#number, rejoinedAt: this.#endedAt, logEnd: this.#held ?? last };
  }

  /** The node may be new. Then it takes part in the election of a new cluster: one whose candidates have no log. */
  get #mayBeNew(): boolean {
    return this.#number >= firstUncertain;
  }

  /** True while the node only asks the other founders, with pre-votes. It neither votes nor stands. */
  get awaitsFounders(): boolean {
    return isEmptyVolume(this.#number);
  }

  /**
   * Notes a founder without log and term. Once all others are such, no one can have counted on an earlier volume of
   * this node. A majority is not enough: it may have lost its volumes, while the rest has acknowledged writes. Nor are
   * all voters, which may be in one region, with spares in another.
   */
  #hearEmpty(from: NodeId, id: NodeId, founders: readonly NodeId[]): void {
    this.#empty.add(from);
    if (founders.every((founder) => founder === id || this.#empty.has(founder))) this.#number = 0;
  }

  /** True if a node whose own log ends at `last` may campaign. */
  allowsCampaign(last: Position): boolean {
    return this.#number === 0 || (this.#mayBeNew && last.index === 0);
  }

  /**
   * After a disk loss the node may have voted already, so it doesn't vote. After a loss of entries alone, it votes for
   * logs that are at least as up to date as the lost one.
   */
  allowsVoteFor(last: Position): boolean {
    if (this.awaitsFounders) return false;
    if (this.#mayBeNew) return last.index === 0;
    return this.#number <= 0 && (this.#held === undefined || isAsNew(last, this.#held));
  }

  /**
   * One of the `voters` says up to where its log is committed. If more than a third of the others have a log, not all
   * of them lie: the cluster isn't new, so this node has lost its disk. Then returns true: it may not win any more.
   */
  hear(from: NodeId, message: RequestVote | RequestVoteResponse, id: NodeId, { voters, learners }: Configuration): boolean {
    if (this.awaitsFounders && saysEmpty(message)) this.#hearEmpty(from, id, [...voters, ...learners]);
    if (!this.#mayBeNew || message.commitIndex === 0) return false;
    this.#witnesses.add(from);
    if (3 * this.#witnesses.size <= voters.length - 1) return false;
    this.#number -= firstUncertain;
    return true;
  }

  /** The node has voted for a candidate without a log, or won as one: the cluster is new, and so is the node. */
  onFounding(): void {
    if (this.#mayBeNew) this.#number = 0;
  }

  /**
   * Ends the loss once the others have committed the entry for it, or once this log is as up to date as the lost one.
   */
  onTurn(id: NodeId, committed: readonly Entry[], last: Position): void {
    const isRefilled = this.#held !== undefined && isAsNew(last, this.#held);
    const end = committed.find((entry) => endsRejoining(entry, id, this.#number));
    if (!isRefilled && end === undefined) return;
    this.#endedAt = end?.index;
    this.#number = 0;
    this.#held = undefined;
  }
}

/**
 * Limit of past disk losses that a leader remembers for a member: far more than can occur while a message is in flight.
 */
const maxPast = 16;

/** The readmission of one member that lost its disk, as its leader tracks it. */
export class Readmission {
  #nonce = 0;
  /** Losses that are over, the newest last. An answer that names one of them is stale. */
  #past: readonly number[] = [];
  /** The index of the committed entry that ends this loss; 0 before. */
  #endsAt: LogIndex = 0;
  /**
   * The commit index when the leader learned of this loss. The entry is proposed once the member holds the log up to
   * here (like the rounds of thesis §4.2.1).
   */
  #goal: LogIndex = 0;
  /** Ticks until an entry may be proposed (again). */
  #wait = 0;

  /** As the member reports it: 0 if it has lost nothing. */
  get nonce(): number {
    return this.#nonce;
  }

  /** True while its votes and acknowledgements don't count. */
  get isLeftOut(): boolean {
    return this.#nonce > 0;
  }

  /**
   * Handles `rejoining` of an answer; true if it reports a new loss. Answers may be late and out of order, so a 0 may
   * date from before the loss. It is believed only if the member holds (`held`) the committed entry that ends the loss.
   */
  hear(nonce: number, committed: LogIndex, held: LogIndex): boolean {
    if (nonce === this.#nonce || this.#past.includes(nonce)) return false;
    if (nonce === 0 && (this.#endsAt === 0 || held < this.#endsAt)) return false;
    if (this.#nonce !== 0) this.#past = [...this.#past, this.#nonce].slice(-maxPast);
    this.#nonce = nonce;
    this.#endsAt = 0;
    this.#goal = committed;
    return nonce !== 0;
  }

  /** The entry that ends the loss was committed at `index`. */
  onEnded(index: LogIndex): void {
    this.#endsAt = index;
  }

  tick(): void {
    if (this.#wait > 0) this.#wait--;
  }

  /** True if the entry should be proposed now. Then it isn't due again for `electionTicks`. */
  isDue(match: LogIndex, electionTicks: number): boolean {
    if (!this.isLeftOut || this.#wait > 0 || match < this.#goal) return false;
    this.#wait = electionTicks;
    return true;
  }
}
