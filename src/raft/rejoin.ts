import type { LogIndex, NodeId } from '../core/ids.ts';
import type { Configuration, Entry, HardState, Position, RequestVote, RequestVoteResponse } from './messages.ts';
import { isAsNew } from './raft-log.ts';
import {
  confirmedLoss,
  isSameLoss,
  knowsItsVotes,
  mayBeNew,
  type RejoinCode,
  rejoinCodeOf,
  type RejoinState,
  rejoinStateOf,
  wholeNode,
} from './rejoin-state.ts';

// A node that lost its disk has forgotten its votes and acknowledgements. If it voted again, a term could get two
// leaders, or a committed entry could be lost. So it neither votes nor counts until a majority without it has committed
// a `rejoin` entry with the nonce of this loss. That entry is newer than everything that the node forgot. Once the node
// has applied it, its log and term are past all its forgotten promises. docs/internals/raft.md has the proof.

const codeBytes = 8;

/** The data of a `rejoin` entry: the code of the loss that it ends, and the node. */
export function encodeRejoin(id: NodeId, code: RejoinCode): Uint8Array {
  const name = new TextEncoder().encode(id);
  const data = new Uint8Array(codeBytes + name.length);
  new DataView(data.buffer).setFloat64(0, code);
  data.set(name, codeBytes);
  return data;
}

/** Reads a `rejoin` entry. Data that is too short, as a dishonest leader may write it, gives the code of `whole`. */
export function decodeRejoin(data: Uint8Array): { readonly node: string; readonly code: RejoinCode } {
  const code = data.length < codeBytes ? 0 : new DataView(data.buffer, data.byteOffset, data.byteLength).getFloat64(0);
  return { node: new TextDecoder().decode(data.subarray(codeBytes)), code };
}

/** True if the entry, once committed, ends this loss of the node `id`. An entry for an earlier loss does not. */
export function endsRejoining({ kind, data }: Entry, id: NodeId, loss: RejoinState): boolean {
  if (kind !== 'rejoin' || loss.kind === 'whole') return false;
  const written = decodeRejoin(data);
  return written.code === rejoinCodeOf(loss) && written.node === id;
}

/**
 * True if the message shows that its sender has no log and is in term 0. Pre-vote requests and granted pre-votes carry
 * the next term, which is 1 for such a sender.
 */
export function saysEmpty(message: RequestVote | RequestVoteResponse): boolean {
  if (!message.preVote || message.commitIndex > 0) return false;
  if (message.type === 'RequestVote') return message.term === 1 && message.lastLogIndex === 0;
  return message.term === (message.voteGranted ? 1 : 0);
}

/**
 * This node's own `RejoinState`: what it allows, and when it changes.
 *
 * - `empty-volume` becomes `whole` once all other founders have said that they are empty too.
 * - `maybe-new` becomes `whole` once the node has voted in the cluster's first election, or has won it.
 * - Both become `lost-disk` once more than a third of the other voters report committed entries.
 * - `lost-log` becomes `whole` once the log is as up to date as the lost log was.
 * - Every state becomes `whole` when the `rejoin` entry for it is committed.
 */
export class RejoinTracker {
  #state: RejoinState;
  /** Only in `lost-log`: where the lost log ended. */
  #held: Position | undefined;
  /** The index of the `rejoin` entry that ended the loss. */
  #endedAt: LogIndex | undefined;
  /** Voters that have reported committed entries while this node may be new. */
  readonly #witnesses = new Set<NodeId>();
  /** Founders that have said that they have no log and no term. */
  readonly #empty = new Set<NodeId>();

  constructor({ rejoining, held }: HardState) {
    this.#state = rejoinStateOf(rejoining);
    this.#held = held;
  }

  get state(): RejoinState {
    return this.#state;
  }

  get isWhole(): boolean {
    return this.#state.kind === 'whole';
  }

  /** The state as the store and the wire have it. */
  get code(): RejoinCode {
    return rejoinCodeOf(this.#state);
  }

  get saved(): Pick<HardState, 'rejoining' | 'held'> {
    return this.#held === undefined ? { rejoining: this.code } : { rejoining: this.code, held: this.#held };
  }

  /** The fields of `RaftStatus` about the loss. `last` is the end of this node's present log. */
  status(last: Position): { readonly rejoining: RejoinState; readonly rejoinedAt: LogIndex | undefined; readonly logEnd: Position } {
    return { rejoining: this.#state, rejoinedAt: this.#endedAt, logEnd: this.#held ?? last };
  }

  /** True while the node only sends pre-vote requests, to learn whether the other founders are empty too. */
  get awaitsFounders(): boolean {
    return this.#state.kind === 'empty-volume';
  }

  /**
   * Records that the founder `from` has no log and no term. If all other founders are empty, no node can have relied on
   * an earlier volume of this node. A majority of empty founders is not enough: they may have lost their volumes, while
   * the others hold acknowledged writes. The learners must be empty too, because they may outlive all voters.
   */
  #hearEmpty(from: NodeId, id: NodeId, founders: readonly NodeId[]): void {
    this.#empty.add(from);
    if (founders.every((founder) => founder === id || this.#empty.has(founder))) this.#state = wholeNode;
  }

  /** True if this node may campaign. `last` is the end of its log. */
  allowsCampaign(last: Position): boolean {
    return this.isWhole || (mayBeNew(this.#state) && last.index === 0);
  }

  /**
   * True if this node may vote for a candidate whose log ends at `last`. After a lost disk it never may, because it may
   * have voted in this term already. After a lost log it compares the candidate with the log that it lost.
   */
  allowsVoteFor(last: Position): boolean {
    if (this.awaitsFounders) return false;
    if (mayBeNew(this.#state)) return last.index === 0;
    return knowsItsVotes(this.#state) && (this.#held === undefined || isAsNew(last, this.#held));
  }

  /**
   * Learns from an election message whether the cluster is new. If more than a third of the other voters report
   * committed entries, an honest voter is among them. Then the cluster is not new, and this node has lost its disk.
   * Returns true at that moment: the caller must end this node's campaign.
   */
  hear(from: NodeId, message: RequestVote | RequestVoteResponse, id: NodeId, { voters, learners }: Configuration): boolean {
    if (this.awaitsFounders && saysEmpty(message)) this.#hearEmpty(from, id, [...voters, ...learners]);
    if (!mayBeNew(this.#state) || message.commitIndex === 0) return false;
    this.#witnesses.add(from);
    if (3 * this.#witnesses.size <= voters.length - 1) return false;
    this.#state = confirmedLoss(this.#state);
    return true;
  }

  /** Called when this node votes or wins. If it may be new, this is the cluster's first election, so it is new. */
  onFounding(): void {
    if (mayBeNew(this.#state)) this.#state = wholeNode;
  }

  /** Ends the loss if its `rejoin` entry is among the `committed`, or if the log has caught up with the lost log. */
  onTurn(id: NodeId, committed: readonly Entry[], last: Position): void {
    const isRefilled = this.#held !== undefined && isAsNew(last, this.#held);
    const end = committed.find((entry) => endsRejoining(entry, id, this.#state));
    if (!isRefilled && end === undefined) return;
    this.#endedAt = end?.index;
    this.#state = wholeNode;
    this.#held = undefined;
  }
}

/** Limit of a member's past losses that a leader remembers: far more than can occur while a message is in flight. */
const maxPast = 16;

/** The leader's record of one member's loss, from the first report until the member counts again. */
export class Readmission {
  #state: RejoinState = wholeNode;
  /** Losses that are over, the newest last. An answer that reports one of these losses is stale. */
  #past: readonly RejoinState[] = [];
  /** The index of the committed entry that ends this loss; 0 until it is committed. */
  #endsAt: LogIndex = 0;
  /**
   * The commit index when the leader learned of this loss. The `rejoin` entry is proposed once the member holds the log
   * up to this index (like the rounds of thesis §4.2.1).
   */
  #goal: LogIndex = 0;
  /** Ticks until the next `rejoin` entry may be proposed. */
  #wait = 0;

  /** The member's state, as far as the leader believes its reports. */
  get state(): RejoinState {
    return this.#state;
  }

  /** True while the member's acknowledgements count for no majority. */
  get isLeftOut(): boolean {
    return !knowsItsVotes(this.#state);
  }

  /**
   * Handles the state that an answer reports; returns true for a new loss. Answers may be late and out of order, so a
   * `whole` may date from before the loss. It is believed only if the member's log, which is known to reach `held`,
   * includes the committed entry that ends the loss.
   */
  hear(reported: RejoinState, committed: LogIndex, held: LogIndex): boolean {
    if (isSameLoss(reported, this.#state) || this.#past.some((loss) => isSameLoss(loss, reported))) return false;
    if (reported.kind === 'whole' && (this.#endsAt === 0 || held < this.#endsAt)) return false;
    if (this.#state.kind !== 'whole') this.#past = [...this.#past, this.#state].slice(-maxPast);
    this.#state = reported;
    this.#endsAt = 0;
    this.#goal = committed;
    return reported.kind !== 'whole';
  }

  /** Records that the entry that ends the loss was committed at `index`. */
  onEnded(index: LogIndex): void {
    this.#endsAt = index;
  }

  tick(): void {
    if (this.#wait > 0) this.#wait--;
  }

  /** True if the leader should propose the `rejoin` entry now. After that it returns false for `electionTicks`. */
  isDue(match: LogIndex, electionTicks: number): boolean {
    if (!this.isLeftOut || this.#wait > 0 || match < this.#goal) return false;
    this.#wait = electionTicks;
    return true;
  }
}
