import { ByteWriter, label } from '../../byzantine/encoding/bytes.ts';
import type { EpochConfiguration } from '../../byzantine/epoch.ts';
import { faultTolerance } from '../../byzantine/quorum.ts';
import type { NodeId, Term } from '../../core/ids.ts';
import { majority } from '../../core/quorum.ts';
import { decodeConfigurationChange } from '../../raft/configuration-change.ts';
import { isVoter as isVoterOf } from '../../raft/configuration.ts';
import { isFromLeader, type RaftMessage, type RequestVote } from '../../raft/messages.ts';
import type { Raft } from '../../raft/raft.ts';
import { saysEmpty } from '../../raft/rejoin.ts';
import type { RaftStatus } from '../../raft/status.ts';
import type { Election } from '../../wire/frames.ts';
import type { NodeKeys } from '../audit/log-head.ts';
import { type CertificateGuard, maxShown } from '../guarded/certificate-guard.ts';
import type { LogTime } from '../log-time.ts';
import type { ReplicaOptions, ReplicaPorts } from '../replica-options.ts';
import { type Candidacy, CandidateRotation } from './candidate-rotation.ts';
import { HigherTermFilter } from './higher-term-filter.ts';

export interface ElectionProofsParts
  extends Pick<ReplicaOptions, 'id' | 'clusterId' | 'guard' | 'electionTimeoutMs'>,
    Pick<ReplicaPorts, 'isVoter' | 'clock'> {
  readonly keys: NodeKeys;
  readonly time: Pick<LogTime, 'agreed'>;
  readonly raft: Pick<
    Raft,
    'term' | 'role' | 'leader' | 'isLed' | 'isBound' | 'configuration' | 'changesUpTo' | 'resign' | 'campaign' | 'standAbove'
  > & { readonly status: () => Pick<RaftStatus, 'commitIndex' | 'lastIndex'> };
  /** Asks a leader for the votes that elected it. */
  readonly ask: (leader: NodeId, epoch: number) => void;
}

/** Heartbeat intervals in which followers sign for their leader. */
const patience = 3;

/** September 2004. A clock without a battery may start in 1970. */
const clockFloor = 2 ** 40;

/** Terms above a node's clock are dropped. So a candidate keeps this far below its own, which may be ahead. */
const clockMarginMs = 1000;

const messageOf =
  (domain: Uint8Array) =>
  (clusterId: string, term: Term, leader: NodeId, voter: NodeId): Uint8Array =>
    new ByteWriter().fixed(domain).text(clusterId).u64(term).text(leader).text(voter).finish();

export const voteLabel = label('quorate/raft/vote/v1');
export const permitLabel = label('quorate/raft/transfer/v1');

/** The message that a node signs to vote for a candidate, or to confirm its leader. */
export const voteMessage = messageOf(voteLabel);

/** The message that a leader signs to let another node stand for the next term. */
export const permitMessage = messageOf(permitLabel);

/**
 * Follows only leaders that were elected. A voter signs its vote, and a leader shows the votes of a majority before its
 * first message of a term. A follower checks them once a term, and signs too. So after a change of the members a leader
 * soon has signatures of the present ones.
 *
 * All of this only ever drops messages, as the network may. So it can't make Raft unsafe.
 */
export class ElectionProofs {
  readonly #parts: ElectionProofsParts;
  /** The newest term in which this node stood, and the signatures for it. */
  #own: { readonly term: Term; readonly signatures: Map<NodeId, Uint8Array> } = { term: 0, signatures: new Map() };
  /** The nodes that this leader has shown its votes, and whether they have signed since. */
  readonly #shown = new Map<NodeId, boolean>();
  /** The newest epoch of nodes that lacked some. */
  readonly #behind = new Map<NodeId, number>();
  /**
   * How far each leader has shown the epochs after `from`, if they are too many for one frame. Each has its own place,
   * because a liar may show changes that never came into force.
   */
  readonly #ahead = new Map<NodeId, { readonly from: EpochConfiguration; readonly to: EpochConfiguration }>();
  readonly #higherTerms: HigherTermFilter;
  readonly #rotation: CandidateRotation;
  /** The leader's permit for this node to stand for the next term. */
  #permit: Election | undefined;
  /** The newest permit that another node has shown, and the term of the leader that gave it. */
  #permitted: { readonly leader: NodeId; readonly term: Term; readonly givenIn: Term } | undefined;
  /** The newest term in which a permit has made this node wait for a leader. */
  #awaitedIn: Term | undefined;
  /** The end of an election that the leader wanted. Until then this node has a leader as good as elected. */
  #decidedMs = -Infinity;
  /** The newest leader whose votes were checked. */
  #proven: { readonly leader: NodeId; readonly term: Term } | undefined;
  /** Heartbeat intervals for which this leader has lacked signatures of the present members. */
  #unsigned = 0;
  /** The proven leader waits for this node's signature. */
  #owesSignature = false;
  /** The message that is passing names a later term in this node's turn. */
  #isCorrected = false;

  constructor(parts: ElectionProofsParts) {
    this.#parts = parts;
    this.#higherTerms = new HigherTermFilter(parts.electionTimeoutMs);
    this.#rotation = new CandidateRotation(parts.electionTimeoutMs, parts.raft.term);
  }

  // Frames of Raft messages.

  /** The signatures that go with these messages. Called once the votes among them are durable. */
  with(to: NodeId, messages: readonly RaftMessage[]): Election | undefined {
    if (this.#parts.guard === undefined) return undefined;
    const vote = messages.findLast(isVote);
    if (vote !== undefined) return this.#signed(to, vote.term);
    const order = messages.find(({ type }) => type === 'TimeoutNow');
    if (order !== undefined) return this.#signed(to, order.term + 1, permitMessage);
    if (messages.some((message) => isTransfer(message) && message.term === this.#permit?.term)) return this.#permit;
    if (messages.some((message) => isFromLeader(message) && message.term === this.#own.term))
      return this.#show(
        to,
        messages.some(({ type }) => type === 'Heartbeat'),
      );
    if (!this.#owesSignature || this.#proven?.leader !== to) return undefined;
    this.#owesSignature = false;
    return this.#signed(to, this.#proven.term);
  }

  /** Takes the signatures of a frame, before its messages. */
  hear(from: NodeId, election: Election): void {
    if (election.leader === this.#parts.id) this.#collect(from, election);
    else if (election.leader === from) this.#check(election);
  }

  /** The node knows epochs up to this one, and lacks this leader's votes. */
  onAsked(from: NodeId, epoch: number): void {
    this.#shown.delete(from);
    this.#behind.set(from, epoch);
  }

  /** The node may have restarted, and forgotten who leads. */
  onLinkLost(peer: NodeId): void {
    this.#shown.delete(peer);
  }

  /** The message as it counts here: the leader asked for an election only if its permit says so. */
  asPermitted(from: NodeId, message: RaftMessage): RaftMessage {
    const { id, guard, raft } = this.#parts;
    if (!isTransfer(message) || from === id || guard === undefined) return message;
    const { leader, term, givenIn } = this.#permitted ?? {};
    const transfer = leader === from && term === message.term && (raft.term === givenIn || raft.term === term);
    // Only once in a term: a pre-vote doesn't end it, so a liar could repeat one and hold up all elections.
    if (transfer && raft.term === givenIn && this.#awaitedIn !== givenIn) {
      this.#awaitedIn = givenIn;
      this.#awaitLeader();
    }
    return { ...message, transfer };
  }

  /** False if Raft must not see the message. */
  mayPass(from: NodeId, message: RaftMessage): boolean {
    const { id, guard, raft, ask } = this.#parts;
    if (from === id) {
      // This node's own vote is durable now.
      if (isVote(message)) this.#stand(message.term);
      return true;
    }
    // Terms only rise, so one far above all others would end all elections. No cluster has had one in each millisecond
    // since 1970. Nodes with equal clocks have the same limit, so none can be led where the others can't follow.
    if (message.term > Math.max(this.#parts.clock.unixMs(), clockFloor)) return false;
    if (guard === undefined) return true;
    if ('commitTerm' in message) this.#rotation.onCommitted(from, message.commitTerm, votersOf(guard));
    if (message.type === 'RequestVote' && !this.#mayStand(from, guard)) return false;
    // An answer also says what is committed. A spare is only asked whether it is empty, by a founder that is.
    if (message.type === 'RequestVoteResponse' && !this.#knowsVoter(from) && !saysEmpty(message)) return false;
    // A vote that proves nothing could make a candidate win that no one follows.
    if (isVote(message)) return this.#own.term === message.term && this.#own.signatures.has(from);
    if (!isFromLeader(message)) return message.term <= raft.term || this.#mayRaise(from, message, guard);
    // Raft tells an earlier leader the newer term.
    if (message.term < raft.term) return true;
    if (this.#proven?.term === message.term && this.#proven.leader === from) return true;
    ask(from, this.#shownBy(from, guard).epoch);
    return false;
  }

  /** Stands again at once after a later term in this node's turn. If each cost a timeout, liars could use it up. */
  onStepped(): void {
    if (!this.#isCorrected) return;
    this.#isCorrected = false;
    if (!this.#parts.raft.isBound) this.#parts.raft.campaign();
  }

  #mayStand(node: NodeId, guard: CertificateGuard): boolean {
    return this.#knowsVoter(node) && (this.#candidate(guard) ?? node) === node;
  }

  #candidate(guard: CertificateGuard): NodeId | undefined {
    return this.#rotation.candidate(this.#candidacy(guard));
  }

  /** One wrong clock must not keep a voter out of step: a liar withholds its vote, so all others may be needed. */
  #candidacy(guard: CertificateGuard): Candidacy {
    const { raft, clock, time } = this.#parts;
    const voters = votersOf(guard);
    const unixMs = raft.leader === undefined ? time.agreed(voters, faultTolerance(voters.length)) : clock.unixMs();
    return { raft, voters, unixMs, monotonicMs: clock.monotonicMs() };
  }

  #mayRaise(from: NodeId, message: RaftMessage, guard: CertificateGuard): boolean {
    if (isTransfer(message) || isPreVote(message)) return true;
    const { id, raft, clock } = this.#parts;
    const nowMs = clock.monotonicMs();
    // As for pre-votes: a voter whose own timeout has yet to pass would grant one, and then drop the election.
    const isLed = raft.isLed || nowMs < this.#decidedMs;
    const { members } = guard.current;
    const liars = faultTolerance(members.length);
    // A liar can say of any number of nodes that they vote.
    const isVoter = guard.hasVoted(from) || (isLed && liars > 0 ? this.#hasVote(from) : this.#knowsVoter(from));
    const isUsable = message.term <= Math.max(clock.unixMs() - clockMarginMs, clockFloor);
    const candidate = this.#candidate(guard);
    if (isVoter && candidate !== undefined && candidate !== from) {
      // A candidate needs only the terms of those whose votes it counts.
      const isNeeded = candidate === id && !isLed && this.#hasVote(from);
      this.#isCorrected = isNeeded && isUsable && this.#rotation.mayCorrect(from, this.#candidacy(guard).unixMs);
      return this.#isCorrected;
    }
    // Without a leader no voter waits, because its vote may be needed.
    if (isVoter && !isLed) return true;
    const isCounted = liars === 0 ? isVoter : members.some(({ nodeId }) => nodeId === from);
    if (isCounted && this.#higherTerms.areNamedBy(from, 2 * liars + 1, nowMs)) return true;
    if (raft.role === 'leader' && isUsable && this.#higherTerms.isDue(from, isVoter, nowMs)) this.#standAbove(message.term);
    return false;
  }

  /** Stands again, with a permit of its own, so that the followers vote at once. */
  #standAbove(term: Term): void {
    const { id, raft } = this.#parts;
    this.#permit = this.#signed(id, term + 1, permitMessage);
    raft.standAbove(term);
    this.#awaitLeader();
  }

  /** A liar sees the request for votes, and would otherwise spoil the election at once by a later term. */
  #awaitLeader(): void {
    const { clock, electionTimeoutMs } = this.#parts;
    this.#decidedMs = clock.monotonicMs() + electionTimeoutMs;
  }

  // Leader.

  /**
   * Called once per heartbeat interval. A leader that couldn't convince a node that restarts now stands for election
   * again. It was elected before a change of the members, of which it didn't know that it was committed.
   */
  maintain(): void {
    const { raft, clock } = this.#parts;
    if (raft.leader !== undefined) this.#rotation.onLed(raft.term);
    this.#higherTerms.watch(raft.role === 'leader' || raft.role === 'candidate' ? raft.status() : undefined, clock.monotonicMs());
    this.#unsigned = raft.role === 'leader' && !this.#hasMajority ? this.#unsigned + 1 : 0;
    if (this.#unsigned < patience) return;
    this.#unsigned = 0;
    raft.resign();
    raft.campaign();
  }

  get #hasMajority(): boolean {
    const { guard } = this.#parts;
    if (guard === undefined || guard.isHeld) return true;
    const { members } = guard.current;
    return members.filter(({ nodeId }) => this.#own.signatures.has(nodeId)).length >= majority(members.length);
  }

  #stand(term: Term): void {
    this.#own = { term, signatures: new Map([[this.#parts.id, this.#sign(this.#parts.id, term)]]) };
    this.#shown.clear();
    this.#behind.clear();
  }

  #collect(from: NodeId, { term, votes }: Election): void {
    const { signatures } = this.#own;
    const signature = votes.find(({ voter }) => voter === from)?.signature;
    if (term === this.#parts.raft.term + 1 && from === this.#proven?.leader && term === this.#proven.term + 1)
      this.#permit = { term, leader: this.#parts.id, votes, epochs: [] };
    if (term !== this.#own.term || signature === undefined) return;
    if (!signatures.has(from)) {
      if (!this.#isSigned(from, this.#parts.id, term, signature)) return;
      signatures.set(from, signature);
    }
    if (!this.#shown.has(from)) return;
    this.#shown.set(from, true);
    this.#behind.delete(from);
  }

  /** The votes, until the node has signed: with the first message of the term, and then with heartbeats. */
  #show(to: NodeId, isHeartbeat: boolean): Election | undefined {
    const { id, guard } = this.#parts;
    if (this.#shown.get(to) === true || (this.#shown.has(to) && !isHeartbeat)) return undefined;
    this.#shown.set(to, false);
    const { term, signatures } = this.#own;
    const known = this.#behind.get(to);
    // Learners sign for their promotion. In a long term there may be more of them than a frame holds.
    const ofVoters = [...signatures].filter(([node]) => guard?.hasVoted(node) === true || this.#knowsVoter(node));
    return {
      term,
      leader: id,
      votes: ofVoters.map(([voter, signature]) => ({ voter, signature })),
      epochs: known === undefined ? [] : (guard?.recordsAfter(known) ?? []),
    };
  }

  // Follower.

  #check(election: Election): void {
    const { term, leader } = election;
    const known = this.#proven;
    if (this.#isPermit(election)) this.#permitted = { leader, term, givenIn: this.#parts.raft.term };
    if (known?.term === term && known.leader === leader) this.#owesSignature = true;
    // A term has one leader (Election Safety, figure 3).
    if (term < this.#parts.raft.term || (known !== undefined && term <= known.term) || !this.#isElected(election)) return;
    this.#proven = { leader, term };
    this.#ahead.clear();
    this.#owesSignature = true;
  }

  /** True if the present leader lets the node stand for a later term: itself, or another for the next one. */
  #isPermit({ term, leader, votes: [vote] }: Election): boolean {
    const { raft, clusterId, keys } = this.#parts;
    if (vote === undefined || vote.voter !== raft.leader || term <= raft.term) return false;
    if (vote.voter !== leader && term !== raft.term + 1) return false;
    return keys.verify(vote.voter, permitMessage(clusterId, term, leader, vote.voter), vote.signature);
  }

  /**
   * True if a majority of the voters of one epoch has signed. Only the current epoch and later ones count. Otherwise
   * the first node of a cluster could always lead it alone. A leader that was elected by the epoch before soon applies
   * the change, and is believed then.
   */
  #isElected({ term, leader, votes, epochs }: Election): boolean {
    const { guard, raft } = this.#parts;
    if (guard === undefined) return false;
    const after = this.#shownBy(leader, guard);
    const counted = guard.epochsFrom(raft.changesUpTo(), epochs, () => this.#knowsVoter(leader), after);
    const last = counted.at(-1);
    if (last?.epoch === after.epoch + maxShown) this.#ahead.set(leader, { from: guard.current, to: last });
    const before = guard.configurationOf(guard.current.epoch - 1);
    // A voter that is being removed leads until its removal is applied (thesis §4.2.2).
    if (![before, ...counted].some((epoch) => epoch?.members.some(({ nodeId }) => nodeId === leader))) return false;
    const signatures = new Map(votes.map(({ voter, signature }) => [voter, signature]));
    return counted.some(({ members }) => {
      const signed = members.filter(({ nodeId }) => signatures.has(nodeId)).slice(0, majority(members.length));
      const isSigned = ({ nodeId }: { readonly nodeId: NodeId }): boolean => {
        const signature = signatures.get(nodeId);
        return signature !== undefined && this.#isSigned(nodeId, leader, term, signature);
      };
      return signed.length === majority(members.length) && signed.every(isSigned);
    });
  }

  /** The epoch after which this leader is to show the next ones. */
  #shownBy(leader: NodeId, { current }: CertificateGuard): EpochConfiguration {
    const ahead = this.#ahead.get(leader);
    return ahead?.from === current ? ahead.to : current;
  }

  /** True if the node votes by a configuration in this log, or if a voter says so. */
  #knowsVoter(node: NodeId): boolean {
    return this.#hasVote(node) || this.#parts.isVoter?.(node) === true;
  }

  #hasVote(node: NodeId): boolean {
    const { raft } = this.#parts;
    const changes = raft.changesUpTo().flatMap(({ data }) => decodeConfigurationChange(data)?.changes ?? []);
    const isNamed = changes.some((change) => change.type === 'add-voter' && change.node === node);
    return isNamed || isVoterOf(raft.configuration, node);
  }

  // Signatures.

  #signed(leader: NodeId, term: Term, wording = voteMessage): Election {
    return { term, leader, votes: [{ voter: this.#parts.id, signature: this.#sign(leader, term, wording) }], epochs: [] };
  }

  #sign(leader: NodeId, term: Term, wording = voteMessage): Uint8Array {
    const { id, clusterId, keys } = this.#parts;
    return keys.sign(wording(clusterId, term, leader, id));
  }

  #isSigned(voter: NodeId, leader: NodeId, term: Term, signature: Uint8Array): boolean {
    const { clusterId, keys } = this.#parts;
    return keys.verify(voter, voteMessage(clusterId, term, leader, voter), signature);
  }
}

const votersOf = ({ current }: CertificateGuard): readonly NodeId[] => current.members.map(({ nodeId }) => nodeId);

const isVote = (message: RaftMessage): boolean => message.type === 'RequestVoteResponse' && message.voteGranted && !message.preVote;

const isTransfer = (message: RaftMessage): message is RequestVote => message.type === 'RequestVote' && message.transfer;

/** Messages that name a term without moving the receiver there. */
const isPreVote = (message: RaftMessage): boolean =>
  message.type === 'RequestVote' ? message.preVote : message.type === 'RequestVoteResponse' && message.preVote && message.voteGranted;
