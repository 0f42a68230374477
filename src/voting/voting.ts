import { expired, split } from '../byzantine/ballots/witness.ts';
import type { Certificate } from '../byzantine/certificates/certificate.ts';
import type { GuardedAction } from '../byzantine/certificates/guard.ts';
import { memberCrypto, rememberSignatures } from '../byzantine/certificates/member-crypto.ts';
import { Authenticator } from '../byzantine/channel/authenticator.ts';
import type { EpochConfiguration, MemberIndex } from '../byzantine/epoch.ts';
import type { Accusation } from '../byzantine/evidence.ts';
import type { Proposal, ProposalId, SignedProposal } from '../byzantine/proposal.ts';
import { assert } from '../core/assert.ts';
import { type Answer, type Failure, failure } from '../core/errors.ts';
import type { LogIndex, NodeId } from '../core/ids.ts';
import { prices } from '../intake/budgets.ts';
import { Inbox } from '../intake/inbox.ts';
import { BootCounters } from './boot-counters.ts';
import { Bundler } from './bundler.ts';
import { Certificates } from './certificates.ts';
import type { VoteContext, VotePorts, VotesOptions } from './context.ts';
import { EarlyRecords } from './early-records.ts';
import { EngineDriver } from './engine-driver.ts';
import { EvidenceStore } from './evidence-store.ts';
import { LoggedProposals } from './logged-proposals.ts';
import type { MembershipDecision } from './membership-decisions.ts';
import { OpenVotes } from './open-votes.ts';
import { OwnBallots } from './own-ballots.ts';
import { RecordRouter } from './record-router.ts';
import { TurnChanges, AdaptiveTimeouts } from './turn.ts';
import { VoteLinks } from './vote-links.ts';
import { VoteProposer, VotesByKey } from './vote-proposer.ts';
import type { HeldVotes, Renewals, StoredInstance } from './vote-records.ts';
import {
  certifiedView,
  newsOf,
  type OpenedVote,
  openView,
  parseVoteName,
  type VoteName,
  type VoteQuestion,
  type VoteRequest,
  type VoteView,
} from './vote-views.ts';

const keyLifeMs = 24 * 3_600_000;
/** Time between ticks while no vote is open: then there are only keys and policies to ask for. */
const calmTickMs = 90;
const rememberedSignatures = 16_384;
const opinionPrefix = 'opinion:';
/** The most votes in the response to one heartbeat; the next response continues. */
const maxQuestions = 16;

/** Counters of a node's votes since its start. `open` is the current number. */
export interface VoteCounters {
  readonly open: number;
  readonly decided: number;
  readonly noConsensus: number;
  /** Frames that were malformed or failed authentication. */
  readonly framesRefused: number;
  /** Authentic records that no honest member sends. */
  readonly recordsRefused: number;
  /** Contradictions recorded as evidence. */
  readonly lies: number;
}

/**
 * One node's part in Byzantine votes, without sockets, files and clocks. It works in turns. A turn handles the messages
 * that have arrived, runs the engines, makes all changes durable in one write, and only then sends messages and answers
 * requests.
 *
 * After a restart it never contradicts what it sent before. A node that lost its store doesn't vote again in the epoch,
 * but still learns the decisions. A certificate ends a vote: it replaces the vote's other records, and answers members
 * that are behind.
 */
export class Voting {
  /** The current voters. */
  readonly configuration: EpochConfiguration;
  readonly #configurationOf: (epoch: number) => EpochConfiguration | undefined;
  readonly #ports: VotePorts;
  readonly #turnChanges = new TurnChanges();
  readonly #boot: BootCounters;
  readonly #authenticator: Authenticator;
  readonly #links: VoteLinks;
  readonly #open: OpenVotes;
  readonly #certificates: Certificates;
  readonly #evidence: EvidenceStore;
  readonly #ownBallots: OwnBallots;
  readonly #engineDriver: EngineDriver;
  readonly #recordRouter: RecordRouter;
  readonly #voteProposer: VoteProposer;
  readonly #bundler: Bundler;
  readonly #loggedProposals: LoggedProposals;
  readonly #renewals: Renewals;
  readonly #votesByKey: VotesByKey;
  readonly #inbox: Inbox<NodeId>;
  readonly #unread = { framesDropped: 0 };
  #keyMs: number;
  readonly #timeouts = new AdaptiveTimeouts();
  readonly #ended = { decided: 0, noConsensus: 0 };
  #hasBooted = false;
  #tickPending = false;
  #tickedMs = -Infinity;
  #saving = false;
  #turnDeferred = false;
  #stopped = false;
  #hasEnded = false;

  constructor(options: VotesOptions, ports: VotePorts, held: HeldVotes) {
    const { configuration, self: node } = options;
    const { hashes, clock, sign, logger } = ports;
    this.configuration = configuration;
    this.#configurationOf = options.configurationOf;
    this.#ports = ports;
    const self = configuration.members.findIndex(({ nodeId }) => nodeId === node);
    assert(self >= 0, 'only a member of the epoch votes');
    const turnChanges = this.#turnChanges;
    // There may be too many for the arguments of one call.
    for (const change of held.changes) turnChanges.save(change);
    for (const job of held.afterSave) turnChanges.afterSave(job);
    const boot = new BootCounters(held.boot, options, clock.unixMs(), turnChanges);
    this.#inbox = new Inbox(ports.budgets, this.#unread);
    const verify = rememberSignatures(ports.budgets.paid(ports.verify), rememberedSignatures);
    const trust = { hashes, verify, configuration };
    const voteCrypto = memberCrypto(hashes, verify, configuration);
    const context: VoteContext = { ...options, ...ports, self, trust, voteCrypto, boot, turnChanges, timeouts: this.#timeouts };
    const ownKey = { key: ports.createKey(), generation: boot.generation };
    this.#authenticator = new Authenticator({ hashes, verify, sign, configuration, self, ownKey, boot: boot.number });
    this.#boot = boot;
    this.#keyMs = this.#nowMs;
    this.#links = new VoteLinks(context, this.#authenticator, (member) => this.#onMemberConnected(member));
    this.#open = new OpenVotes(context);
    this.#certificates = new Certificates(held, {
      hashes,
      boot,
      turnChanges,
      isByPolicy: (proposal) => this.#ownBallots.isByPolicy(proposal),
      onAdded: (certificate) => this.#tellEnd(certificate),
    });
    this.#evidence = new EvidenceStore(held.evidence, context);
    const parts = {
      ...context,
      links: this.#links,
      open: this.#open,
      certificates: this.#certificates,
      evidence: this.#evidence,
      early: new EarlyRecords(configuration.members.length),
    };
    this.#ownBallots = new OwnBallots(parts);
    const ownBallots = this.#ownBallots;
    this.#engineDriver = new EngineDriver(parts);
    this.#recordRouter = new RecordRouter({ ...parts, ownBallots, engineDriver: this.#engineDriver });
    this.#votesByKey = new VotesByKey(hashes, held.repeats, turnChanges);
    const voteProposer = new VoteProposer({ ...parts, ownBallots, repeats: this.#votesByKey });
    this.#voteProposer = voteProposer;
    const defer = (job: () => void, ms: number): void => ports.defer(() => this.#runOrFail(() => this.#inTurn(job)), ms);
    this.#bundler = new Bundler({ ownBallots, voteProposer, certificates: this.#certificates, defer });
    this.#renewals = held.renewals;
    this.#loggedProposals = new LoggedProposals({ ...parts, recordRouter: this.#recordRouter, renewals: held.renewals });
    for (const instance of held.instances) this.#resume(instance);
    for (const vote of held.again) this.#voteProposer.renew(vote);
    if (!boot.mayVote) logger.warn({}, 'this node lost its vote records; it can vote again in the next epoch');
    this.#deferTurn();
  }

  #resume(stored: StoredInstance): void {
    const instance = this.#open.resume(stored);
    instance.scheduleReminder(this.#nowMs);
    this.#ownBallots.consider(instance);
  }

  // Events.

  /** Handles a member's frame for which `isVoteFrame` is true. The caller may reuse the bytes. */
  onFrame(node: NodeId, bytes: Uint8Array): void {
    if (this.#stopped) return;
    this.#inbox.put(node, bytes);
    this.#deferTurn();
  }

  onLink(peer: NodeId, up: boolean): void {
    const member = this.#links.memberOf(peer);
    if (!up || member === undefined || !this.#hasBooted) return;
    this.#links.announce(member, this.#nowMs);
    if (this.#links.knows(member)) this.#ports.budgets.serve(peer, 0, () => this.#onMemberConnected(member));
    this.#deferTurn();
  }

  get hasOpen(): boolean {
    return this.#open.size + this.#open.waiting.size > 0;
  }

  tick(): void {
    if (!this.hasOpen && this.#nowMs - this.#tickedMs < calmTickMs) return;
    this.#tickPending = true;
    this.#deferTurn();
  }

  stop(): void {
    this.#stopped = true;
  }

  /** True if the node lost its disk and, as far as it knows, has not been readmitted. */
  get isLost(): boolean {
    return this.#boot.isLost;
  }

  /** False in the epoch in which the node lost its disk, because it may have voted before. */
  get mayVote(): boolean {
    return this.#boot.mayVote;
  }

  /** Called when the node has been readmitted after it lost its disk. */
  recovered(index: LogIndex): void {
    this.#boot.recovered(index);
    this.#deferTurn();
  }

  /** Called while the log up to `index` has no later epoch than this one. */
  lastsUpTo(index: LogIndex): void {
    this.#boot.lastsUpTo(index);
  }

  /**
   * Ends the epoch's votes. A write in progress completes; changes that it didn't include are returned for the next
   * epoch to save.
   */
  end(): HeldVotes {
    this.#hasEnded = true;
    this.#bundler.end(failure('unavailable', 'the members have changed; try again'));
    const all = [...this.#open];
    const ended = all.filter((instance) => !this.#open.logged.has(instance));
    for (const instance of all) this.#open.end(instance);
    // Waiting callers check again in the next epoch.
    for (const watcher of this.#certificates.takeWatchers()) this.#ports.defer(watcher, 0);
    const { changes, afterSave } = this.#turnChanges.take();
    return {
      renewals: this.#renewals,
      repeats: this.#votesByKey.all(),
      ended,
      again: [],
      boot: this.#boot.record,
      instances: [],
      ...this.#certificates.held(),
      evidence: this.#evidence.all(),
      changes,
      afterSave,
    };
  }

  // Requests.

  /**
   * Opens a vote. Answers once the proposal is durable here. If a quorum is unreachable, it fails at once and sends
   * nothing. Requests with the same `key` return the same vote, which is never part of a bundle.
   */
  open(request: VoteRequest, key: string | undefined, done: (answer: Answer<OpenedVote>) => void): void {
    if (request.mayBundle === true && key === undefined) this.#bundler.add(request, done);
    else this.#voteProposer.open(request, key, done);
    this.#deferTurn();
  }

  /** True if `open` has opened a vote with this key. */
  hasKey(key: string): boolean {
    return this.#votesByKey.has(key);
  }

  /** The reason for which `open` would reject the request. */
  refusalOf(request: VoteRequest): Failure | undefined {
    return this.#voteProposer.refusal([request]);
  }

  /** True if the members approve such a vote at once, as far as this node knows their policies. */
  passesByPolicy(vote: Pick<VoteRequest, 'kind' | 'options' | 'minSupport'>): boolean {
    return this.#ownBallots.passesByPolicy(vote);
  }

  /** See `VoteProposer.sign`. */
  sign(request: VoteRequest, before?: Proposal): SignedProposal | Failure {
    return this.#voteProposer.sign(request, before);
  }

  /** Runs a job with the votes of the log. The next turn saves and sends its results. */
  loggedProposals(job: (votes: LoggedProposals) => void): void {
    this.#runOrFail(() => this.#inTurn(() => job(this.#loggedProposals)));
  }

  /** True while a vote from the log is open here. */
  get hasLogged(): boolean {
    return this.#open.logged.size > 0;
  }

  /** The certificate of exactly this proposal, as it was sent. */
  certificateOf(id: ProposalId): Uint8Array | undefined {
    return this.#certificates.bytesOf(id);
  }

  /** Casts this node's ballot. Answers once it is durable; repeating the same choice succeeds. */
  cast(id: string, option: string, done: (answer: Answer<undefined>) => void): void {
    const proposal = this.#named(id)?.proposal;
    if (proposal === undefined) return done({ ok: false, failure: failure('not_found', `there is no vote ${id}`) });
    this.#ownBallots.cast(proposal, option, done);
    this.#deferTurn();
  }

  /**
   * The open questions for an agent with these capabilities. The capability `opinion:KIND` lets the agent decide votes
   * of that kind for its node.
   */
  questionsFor(capabilities: readonly string[]): readonly VoteQuestion[] {
    const kinds = capabilities.filter((name) => name.startsWith(opinionPrefix)).map((name) => name.slice(opinionPrefix.length));
    return kinds.length === 0 ? [] : this.#ownBallots.questions(new Set(kinds), maxQuestions);
  }

  /** The state of the votes on a change of the members. */
  succession(action: GuardedAction): MembershipDecision {
    return this.#ownBallots.succession(action);
  }

  /**
   * Lists votes, newest first, open ones before those with a certificate. `after` is the id of the vote before the
   * first one to return.
   */
  list(limit: number, after?: string): readonly VoteView[] {
    const views: VoteView[] = [];
    let isPastCursor = after === undefined;
    for (const view of this.#views(after === undefined ? undefined : parseVoteName(after)?.proposal)) {
      if (views.length === limit) break;
      if (isPastCursor) views.push(view);
      else isPastCursor = view.id === after;
    }
    return views;
  }

  /**
   * All votes, or those from this one on. A generator, because decoding certificates with many items is expensive.
   */
  *#views(from: ProposalId | undefined): Generator<VoteView, void, undefined> {
    const open = [...this.#open].toReversed();
    const first = from === undefined ? 0 : open.findIndex(({ proposal }) => proposal.id === from);
    for (const instance of first < 0 ? [] : open.slice(first))
      for (const item of instance.proposal.proposal.items.keys())
        yield openView(instance, this.configuration, item, this.#ports.clock.monotonicMs());
    for (const certificate of this.#certificates.newestFirst(first < 0 ? from : undefined))
      for (const item of certificate.proposal.proposal.items.keys()) yield this.#endedView(certificate, item);
  }

  /**
   * Returns a vote. If its epoch ended before the decision, returns the vote that continues it, which has its own id.
   */
  view(id: string): VoteView | undefined {
    const name = this.#named(id);
    if (name === undefined) return undefined;
    const { proposal, item } = name;
    const certificate = this.#certificates.get(proposal);
    const instance = this.#open.get(proposal);
    const items = (certificate ?? instance)?.proposal.proposal.items.length ?? 0;
    if (item >= items) return undefined;
    if (certificate !== undefined) return this.#endedView(certificate, item);
    return instance && openView(instance, this.configuration, item, this.#ports.clock.monotonicMs());
  }

  #endedView(certificate: Certificate, item: number): VoteView {
    const view = certifiedView(certificate, this.configurationOf(certificate.attestation.epoch), item);
    const late = this.#engineDriver.lateChoiceOf(view.proposal);
    return late === undefined ? view : { ...view, lateBallot: view.options[late] };
  }

  /**
   * The vote with this id. If the vote's epoch ended, it is the vote that continues it. An earlier one counts only
   * while no later one is known, because a liar can hold back its certificate and show it at any time.
   */
  #named(id: string): VoteName | undefined {
    const name = parseVoteName(id);
    // The log may name any id as the former one of its vote.
    if (name === undefined || this.#isOfThisEpoch(name.proposal)) return name;
    const known = this.#renewals.chain(name.proposal).findLast((each) => this.#certificates.has(each) || this.#open.has(each));
    const latest = known ?? this.#renewals.latest(name.proposal);
    return latest === 'void' ? name : { ...name, proposal: latest };
  }

  #isOfThisEpoch(id: ProposalId): boolean {
    return this.#open.has(id) || (this.#renewals.has(id) && this.#certificates.get(id)?.attestation.epoch === this.configuration.epoch);
  }

  /** True if the vote's epoch ended before the decision and the vote could not continue in the next. */
  isVoid(id: string): boolean {
    const proposal = this.#named(id)?.proposal;
    return proposal !== undefined && this.#renewals.latest(proposal) === 'void' && !this.#certificates.has(proposal);
  }

  /** The members of an epoch from which this node has a certificate. */
  configurationOf(epoch: number): EpochConfiguration {
    return this.#configurationOf(epoch) ?? this.configuration;
  }

  /**
   * Asks the other members for a vote that is unknown here. It may have been decided while this node was down, or just
   * before its epoch ended: then no vote continues it.
   */
  seek(id: string): void {
    const first = parseVoteName(id)?.proposal;
    const named = this.#named(id)?.proposal;
    if (first === undefined || named === undefined || this.#certificates.has(named) || this.#open.has(named)) return;
    for (const proposal of this.#renewals.chain(first)) {
      this.#certificates.seek(proposal);
      this.#links.pushToAll({ type: 'get', digest: proposal });
    }
    this.#deferTurn();
  }

  /** Byzantine behaviour of members of this and earlier epochs that this node observed, oldest first. */
  evidence(): readonly Accusation[] {
    return this.#evidence.all();
  }

  /**
   * Calls `listener` once the vote has a certificate or the epoch has ended; never synchronously. Returns a function
   * that cancels it.
   */
  onCertified(id: string, listener: () => void): () => void {
    const proposal = this.#named(id)?.proposal;
    if (proposal === undefined || !this.#certificates.has(proposal)) return this.#certificates.watch(proposal ?? id, listener);
    this.#ports.defer(listener, 0);
    return () => {};
  }

  /** For metrics. */
  get counters(): VoteCounters {
    const framesRefused = this.#links.refused + this.#unread.framesDropped;
    const { decided, noConsensus } = this.#ended;
    return {
      decided,
      noConsensus,
      open: this.#open.size,
      framesRefused,
      recordsRefused: this.#recordRouter.refused,
      lies: this.#evidence.noticed,
    };
  }

  #tellEnd(certificate: Certificate): void {
    const { proposal, attestation } = certificate;
    for (const choice of attestation.outcome) {
      if (choice === split || choice === expired) this.#ended.noConsensus++;
      else this.#ended.decided++;
    }
    this.#ports.onNews(newsOf(proposal, attestation.outcome));
    this.#ownBallots.reconsider(certificate.proposal.proposal.kind);
  }

  // Turns.

  get #nowMs(): number {
    return this.#ports.clock.monotonicMs();
  }

  #deferTurn(): void {
    if (this.#turnDeferred || this.#stopped || this.#hasEnded) return;
    this.#turnDeferred = true;
    const askedMs = this.#nowMs;
    this.#ports.defer(() => {
      this.#turnDeferred = false;
      if (!this.#saving && !this.#hasEnded) this.#runOrFail(() => this.#turn(askedMs));
    }, this.#timeouts.pauseMs(askedMs));
  }

  /** Runs the job and schedules a turn to save and send its results. */
  #inTurn(job: () => void): void {
    job();
    this.#deferTurn();
  }

  #runOrFail(job: () => void): void {
    if (this.#stopped) return;
    try {
      job();
    } catch (error) {
      this.#fail(error instanceof Error ? error : new Error(String(error)));
    }
  }

  #fail(error: Error): void {
    this.#stopped = true;
    this.#ports.onFatal(error);
  }

  #turn(askedMs: number): void {
    const startedMs = this.#nowMs;
    this.#read(startedMs);
    // Nothing may be sent before the boot is durable, and a tick sends this node's key to members that lack it.
    if (this.#tickPending && this.#hasBooted) this.#onTick(startedMs);
    const votes = this.#engineDriver.run();
    const { changes, afterSave } = this.#turnChanges.take();
    const outgoing = this.#links.takeOutgoing();
    const endedMs = this.#nowMs;
    this.#timeouts.worked(endedMs - startedMs, votes, endedMs);
    const finish = (): void => {
      this.#timeouts.took(this.#nowMs - askedMs);
      if (this.#hasBooted) this.#links.send(outgoing);
      else this.#booted();
      for (const job of afterSave) job();
    };
    if (changes.length === 0) return finish();
    this.#saving = true;
    this.#ports.store.saveVotes(changes, (error) => {
      if (this.#stopped) return;
      if (error !== undefined) return this.#fail(error);
      this.#runOrFail(() => {
        this.#saving = false;
        finish();
        this.#deferTurn();
      });
      return undefined;
    });
    return undefined;
  }

  /** Handles the frames that have arrived, as many as the turn has time for. */
  #read(startedMs: number): void {
    this.#inbox.read(this.#ports.clock, (node, bytes) => {
      const from = this.#links.memberOf(node);
      if (from === undefined || !this.#hasBooted) return;
      const opened = this.#links.unseal(from, bytes, startedMs);
      for (const record of opened?.records ?? []) this.#recordRouter.take(opened?.from ?? from, record);
    });
    if (!this.#inbox.isEmpty) this.#deferTurn();
  }

  /** The boot record is durable, so frames may be sent from now on. */
  #booted(): void {
    this.#hasBooted = true;
    this.#links.announceToAll();
  }

  #onTick(nowMs: number): void {
    this.#tickPending = false;
    this.#tickedMs = nowMs;
    this.#links.tick(nowMs);
    if (nowMs - this.#keyMs >= keyLifeMs) this.#rotate(nowMs);
    this.#recordRouter.tick(nowMs);
    this.#engineDriver.tick(nowMs);
    this.#ownBallots.tick(nowMs);
  }

  #rotate(nowMs: number): void {
    this.#keyMs = nowMs;
    const generation = this.#boot.nextGeneration(this.#ports.clock.unixMs());
    this.#turnChanges.afterSave(() => {
      this.#authenticator.rotate({ key: this.#ports.createKey(), generation }, this.#nowMs);
      this.#links.announceToAll();
    });
  }

  #onMemberConnected(member: MemberIndex): void {
    this.#recordRouter.onMemberConnected(member);
    this.#ports.budgets.charge(prices.voteKey);
    this.#deferTurn();
  }
}
