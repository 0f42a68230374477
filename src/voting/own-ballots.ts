import { isMembershipKind, nextConfiguration, sameMembersAfter, successionAction } from '../byzantine/certificates/epoch-chain.ts';
import { approval, type GuardedAction, guardedKinds, payloadDigest } from '../byzantine/certificates/guard.ts';
import { maxPolicyKinds } from '../byzantine/channel/records.ts';
import { publicKeyOf } from '../byzantine/encoding/peer-id.ts';
import type { MemberIndex } from '../byzantine/epoch.ts';
import { type Proposal, type ProposalId, proposalLimits } from '../byzantine/proposal.ts';
import { byzantineQuorum } from '../byzantine/quorum.ts';
import { type Answer, type Failure, failure } from '../core/errors.ts';
import type { NodeId } from '../core/ids.ts';
import type { Certificates } from './certificates.ts';
import type { VoteContext } from './context.ts';
import { changeKey, endsSoon, maxOpenApprovals, type MembershipDecision, type MemberDiff, memberDiffOf } from './membership-decisions.ts';
import type { OpenVotes } from './open-votes.ts';
import type { VoteInstance } from './vote-instance.ts';
import type { VoteQuestion, VoteRequest } from './vote-views.ts';

interface OwnBallotsParts extends VoteContext {
  readonly open: OpenVotes;
  readonly certificates: Certificates;
}

/**
 * This node's ballots: one final ballot per vote, cast by policy, by an agent or by an operator. For votes on the
 * members, it also has the rules that keep this node from approving two changes that contradict each other.
 */
export class OwnBallots {
  readonly #parts: OwnBallotsParts;
  /** The kinds that each other member approves automatically, as received since this node's start. */
  readonly #policies = new Map<MemberIndex, readonly string[]>();
  /** The `changeKey` of an epoch with the same members. */
  readonly #renewal: string | undefined;
  #lookedMs = -Infinity;

  constructor(parts: OwnBallotsParts) {
    this.#parts = parts;
    const { hashes, configuration } = parts.trust;
    const next = sameMembersAfter({ hashes, keyOf: publicKeyOf }, configuration);
    this.#renewal = next && this.#keyOf(successionAction(configuration, next));
  }

  /** Approves the vote once all payloads are here, if the policy approves its kind or it is a renewal that is due. */
  consider(instance: VoteInstance): void {
    const { proposal } = instance.proposal;
    const approve = proposal.options.indexOf(approval);
    if (!this.#hasHeardQuorum || !this.#awaitsBallot(instance) || approve < 0) return;
    const isWanted =
      isMembershipKind(proposal.kind) && changeKey(proposal) === this.#renewal ? this.#wantsRenewal() : this.approves(proposal);
    if (!isWanted && !this.#wantsNewcomers(instance)) return;
    if (!this.#isBarred(instance, approve) && this.#obstacleTo(instance, approve) === undefined) this.#cast(instance, approve);
  }

  /** True if this node has all payloads, and may still cast its ballot. */
  #awaitsBallot(instance: VoteInstance): boolean {
    return instance.hasAllPayloads && instance.choice === undefined && this.#hasTime(instance);
  }

  #hasTime({ engine }: VoteInstance): boolean {
    return engine !== undefined && engine.leftMs(this.#parts.clock.monotonicMs()) > 0;
  }

  /** Called when a vote has ended. After a vote on a change of the members, this node may approve another one. */
  reconsider(ended: string): void {
    if (isMembershipKind(ended)) this.#lookAgain();
  }

  /** Looks at the open votes on the members again, because a new node may have caught up. */
  tick(nowMs: number): void {
    if (nowMs - this.#lookedMs < lookAgainMs) return;
    this.#lookedMs = nowMs;
    this.#lookAgain();
  }

  #lookAgain(): void {
    for (const instance of this.#parts.open) if (isMembershipKind(instance.proposal.proposal.kind)) this.consider(instance);
  }

  /** The state of the votes on a change of the members. */
  succession(action: GuardedAction): MembershipDecision {
    const { open, certificates, trust } = this.#parts;
    const change = this.#keyOf(action);
    const approved = certificates.membershipDecisions.approvedIn(trust.configuration.epoch);
    const id = approved.get(change);
    if (id !== undefined && approved.size > 1 && change !== this.#renewal) return { state: 'rejected' };
    const certificate = id && certificates.bytesOf(id);
    if (certificate !== undefined) return { state: 'approved', certificate };
    for (const { proposal } of open)
      if (
        proposal.proposal.kind === action.kind &&
        changeKey(proposal.proposal) === change &&
        proposal.proposal.options.includes(approval) &&
        endsSoon(proposal.proposal, trust.configuration)
      )
        return { state: 'open' };
    const { rejected, failed } = certificates.membershipDecisions.failuresOf(change);
    return rejected ? { state: 'rejected' } : { state: 'none', failed };
  }

  #keyOf({ kind, subject, payload }: GuardedAction): string {
    return changeKey({ kind, items: [{ subject, payloadDigest: payloadDigest(this.#parts.trust.hashes, payload) }] });
  }

  /** True if this node's policy approves the vote automatically. */
  approves({ kind, options }: Pick<Proposal, 'kind' | 'options'>): boolean {
    return options.includes(approval) && isApprovedBy(this.#parts.autoApprove, kind);
  }

  /** The kinds that this node approves automatically, as sent to other members. */
  get policy(): readonly string[] {
    const { autoApprove } = this.#parts;
    return autoApprove.filter((kind) => Buffer.byteLength(kind) <= proposalLimits.kindBytes).slice(0, maxPolicyKinds);
  }

  /** Stores a member's policy. */
  onPolicy(member: MemberIndex, kinds: readonly string[]): void {
    const wasIntroduced = this.#hasHeardQuorum;
    this.#policies.set(member, kinds);
    if (!wasIntroduced && this.#hasHeardQuorum) for (const instance of this.#parts.open) this.consider(instance);
  }

  /**
   * True once a quorum has been heard since this start. If this node's files are an older copy, the others have shown
   * it by then. A ballot cast before could be its second one in the same vote.
   */
  get #hasHeardQuorum(): boolean {
    return this.#policies.size + 1 >= byzantineQuorum(this.#parts.trust.configuration.members.length);
  }

  hasPolicyOf(member: MemberIndex): boolean {
    return this.#policies.has(member);
  }

  /**
   * True if all members approve the vote automatically, as far as this node knows. Then requests may share a ballot.
   */
  isAutoApprovedByAll(about: Pick<Proposal, 'kind' | 'options'>): boolean {
    const { members } = this.#parts.trust.configuration;
    if (!this.approves(about) || isMembershipKind(about.kind) || this.#policies.size < members.length - 1) return false;
    return this.#policies.values().every((kinds) => isApprovedBy(kinds, about.kind));
  }

  /** True if the policies of enough members approve the vote, as far as this node knows. Then no person is needed. */
  isByPolicy(proposal: Proposal): boolean {
    return proposal.items.length > 1 || this.passesByPolicy(proposal);
  }

  /** True if policies alone can approve a vote with one item, which may have no proposal yet. */
  passesByPolicy({ kind, options, minSupport }: Pick<VoteRequest, 'kind' | 'options' | 'minSupport'>): boolean {
    const policies = [this.#parts.autoApprove, ...this.#policies.values()];
    const approving = policies.filter((kinds) => isApprovedBy(kinds, kind)).length;
    return options.includes(approval) && approving >= (minSupport ?? byzantineQuorum(this.#parts.trust.configuration.members.length));
  }

  /**
   * Open votes of these kinds that wait for this node's opinion, at most `limit`. The least asked come first, then the
   * oldest, because an agent may have no opinion on some.
   */
  questions(kinds: ReadonlySet<string>, limit: number): readonly VoteQuestion[] {
    const waiting = [...this.#parts.open].filter((instance) => {
      const { kind, items } = instance.proposal.proposal;
      // Bundles are for policies only.
      return items.length === 1 && kinds.has(kind) && this.#awaitsBallot(instance);
    });
    const next = waiting.toSorted((a, b) => a.timesAsked - b.timesAsked).slice(0, limit);
    return next.flatMap((instance) => {
      instance.timesAsked++;
      const { id, proposal } = instance.proposal;
      const { kind, options, items } = proposal;
      return items.map(({ subject, payloadDigest: digest }) => ({ type: 'vote', id, kind, subject, payloadDigest: digest, options }));
    });
  }

  /** Casts this node's ballot. Answers once it is durable; repeating the same choice succeeds. */
  cast(id: ProposalId, option: string, done: (answer: Answer<undefined>) => void): void {
    const { open, certificates, turnChanges } = this.#parts;
    const instance = open.get(id);
    const refuse = (...why: Parameters<typeof failure>): void => done({ ok: false, failure: failure(...why) });
    if (instance === undefined) {
      return certificates.has(id)
        ? refuse('wrong_state', 'the vote is over, so the ballot came too late')
        : refuse('not_found', `there is no vote ${id}`);
    }
    const { options, items } = instance.proposal.proposal;
    if (items.length > 1)
      return refuse('wrong_state', `this vote is part of a bundle with ${items.length - 1} others, which only policies decide`);
    const choice = options.indexOf(option);
    if (choice < 0) {
      const detail = `body choice: ${JSON.stringify(option)} is not one of ${options.join(', ')}`;
      return refuse('invalid_argument', detail, { path: 'choice', in: 'body' });
    }
    if (instance.engine === undefined) return refuse('unavailable', 'this node lost its vote records; it can vote again in the next epoch');
    if (instance.choice === undefined && !this.#hasTime(instance)) return refuse('wrong_state', timeIsUp);
    if (instance.choice === undefined && !this.#hasHeardQuorum)
      return refuse('unavailable', 'this node has just started and has heard from too few members to vote; try again');
    if (!instance.hasAllPayloads) return refuse('unavailable', 'the payload of the vote has not arrived at this node yet; try again');
    if (instance.choice === undefined && this.#isBarred(instance, choice, this.#voidedBy(instance)))
      return refuse(
        'wrong_state',
        this.#approvedAddition() === undefined
          ? 'this node approved another change of the members in this epoch; make that one, or wait until its vote has failed'
          : 'the members have approved a learner as a voter; promote it, or void the approval: `quorate member remove` of that learner says how',
      );
    const obstacle = instance.choice === undefined ? this.#obstacleTo(instance, choice) : undefined;
    if (obstacle !== undefined) return done({ ok: false, failure: obstacle });
    if (instance.choice === undefined && !this.#cast(instance, choice)) return refuse('wrong_state', timeIsUp);
    if (!instance.hasChosen(choice)) return refuse('already_voted', `this node has voted ${options[instance.choice ?? 0] ?? 'otherwise'}`);
    return turnChanges.afterSave(() => done({ ok: true, value: undefined }));
  }

  /**
   * Keeps an epoch from having two successors. An honest member approves a change of the members only once all votes on
   * other changes that it approved in this epoch have failed. Two approved changes would share an honest member that
   * approved both (docs/decisions/0012). Several votes on the same change are harmless. `voided` doesn't count.
   */
  #isBarred({ proposal: { proposal } }: VoteInstance, choice: number, voided?: string): boolean {
    if (!isMembershipKind(proposal.kind) || proposal.options[choice] !== approval) return false;
    const approved = [
      ...this.#parts.certificates.membershipDecisions.approvedIn(proposal.epoch).keys(),
      ...this.#openApprovals().map(changeKey),
    ];
    return approved.some((change) => change !== changeKey(proposal) && change !== voided);
  }

  /** The open votes on the members that this node has approved. */
  #openApprovals(): readonly Proposal[] {
    return [...this.#parts.open].flatMap(({ proposal: { proposal }, choice }) =>
      isMembershipKind(proposal.kind) && choice !== undefined && proposal.options[choice] === approval ? [proposal] : [],
    );
  }

  /**
   * The approved change that a person makes void by approving this vote, if it is a renewal. It must only add a learner
   * to the voters. Quorums with and without that node share an honest member, so the two successors never both certify
   * (docs/decisions/0023).
   */
  #voidedBy({ proposal: { proposal } }: VoteInstance): string | undefined {
    return changeKey(proposal) === this.#renewal ? this.#approvedAddition() : undefined;
  }

  /** The `changeKey` of this epoch's approved change, if it only adds a learner to the voters. */
  #approvedAddition(): string | undefined {
    const { trust, certificates, learners } = this.#parts;
    const { hashes, configuration } = trust;
    const voters = configuration.members.map(({ nodeId }) => nodeId);
    return learners()
      .flatMap((learner) => nextConfiguration({ hashes, keyOf: publicKeyOf }, configuration, [...voters, learner]) ?? [])
      .map((next) => this.#keyOf(successionAction(configuration, next)))
      .find((change) => certificates.membershipDecisions.approvedIn(configuration.epoch).has(change));
  }

  /**
   * A renewal needs no policy, because all members see in the log that it is due. No policy approves another one: each
   * client could use up the epochs. An open eviction goes first, because the next epoch would make its vote void.
   */
  #wantsRenewal(): boolean {
    const lost = this.#parts.awaitingRenewal();
    return (
      lost.length > 0 && ![...this.#parts.open].some((instance) => this.#isLiveEviction(instance) || this.#bindsTooMany(instance, lost))
    );
  }

  /**
   * True if so many have approved another change that a renewal can't pass. A ballot for it would only keep this node
   * from approving that change, which begins an epoch too. Liars gain nothing by this: they could as well be silent.
   */
  #bindsTooMany({ proposal: { proposal }, ballots }: VoteInstance, lost: readonly NodeId[]): boolean {
    if (!isMembershipKind(proposal.kind) || changeKey(proposal) === this.#renewal) return false;
    const { members } = this.#parts.trust.configuration;
    const approve = proposal.options.indexOf(approval);
    const free = members.filter(({ nodeId }, member) => !lost.includes(nodeId) && ballots[member]?.choices[0] !== approve);
    return free.length < byzantineQuorum(members.length);
  }

  /** True for a valid eviction whose time isn't up. A vote that only some members have taken may stay open for good. */
  #isLiveEviction(instance: VoteInstance): boolean {
    const { kind, options } = instance.proposal.proposal;
    if (kind !== 'evict' || !options.includes(approval) || instance.saved.expiry !== undefined) return false;
    return this.#flawOf(instance) === undefined;
  }

  /**
   * Returns the reason why this node must not approve a change of the members. An approved change that can't be made
   * would leave the epoch without a successor permanently.
   */
  #obstacleTo(instance: VoteInstance, choice: number): Failure | undefined {
    const { kind, options } = instance.proposal.proposal;
    if (!isMembershipKind(kind) || options[choice] !== approval) return undefined;
    if (this.#openApprovals().length < maxOpenApprovals) return this.#flawOf(instance);
    return failure('overloaded', `this node has approved ${maxOpenApprovals} open votes on the members; wait until one has ended`);
  }

  #memberDiffOf({ proposal: { proposal }, payloads }: VoteInstance): MemberDiff | undefined {
    const { kind, items } = proposal;
    const [item, ...others] = items;
    const payload = item && payloads.get(item.payloadDigest);
    return payload && others.length === 0 ? memberDiffOf(this.#parts.trust, { kind, subject: item.subject }, payload) : undefined;
  }

  /**
   * The policy `voter:ID` approves the addition of that node. `autopilot` approves an exchange of one voter that this
   * node itself finds due.
   */
  #wantsNewcomers(instance: VoteInstance): boolean {
    const { autoApprove, approvesExchange } = this.#parts;
    if (instance.proposal.proposal.kind !== 'membership') return false;
    const { added: [newcomer, ...more] = [], removed: [old] = [] } = this.#memberDiffOf(instance) ?? {};
    if (newcomer === undefined || more.length > 0) return false;
    if (old === undefined) return autoApprove.includes(`voter:${newcomer}`);
    return autoApprove.includes('autopilot') && approvesExchange?.({ old, new: newcomer }) === true;
  }

  #flawOf(instance: VoteInstance): Failure | undefined {
    const { proposal } = instance.proposal;
    const { trust, mayBecomeVoter, isReachable } = this.#parts;
    if (!endsSoon(proposal, trust.configuration))
      return failure('wrong_state', 'a vote on the members may take a day at most, and need no more ballots than a quorum');
    const newcomers = this.#memberDiffOf(instance)?.added;
    if (newcomers === undefined) return failure('wrong_state', 'the subject or payload does not describe a valid change of the members');
    const stranger = newcomers.find((node) => !mayBecomeVoter(node) || !isReachable(node));
    // Temporary: the node may still catch up or return, or this node may learn that it has.
    return (
      stranger && failure('unavailable', `this node does not know ${stranger} as a running learner that has caught up; try again later`)
    );
  }

  #cast(instance: VoteInstance, choice: number): boolean {
    const choices = new Uint8Array(instance.proposalFacts.items).fill(choice);
    if (instance.engine?.cast(choices, this.#parts.clock.monotonicMs()) !== true) return false;
    instance.choice = choice;
    this.#parts.open.touch(instance);
    return true;
  }
}

const timeIsUp = 'the time to vote is up at this node, so no ballot was cast; if the vote expires, open a new one';

/** The interval between checks of open votes on the members. */
const lookAgainMs = 1000;

/** If `*` included the guarded kinds, a single request could change the members, release secrets and end tasks. */
const isApprovedBy = (policy: readonly string[], kind: string): boolean =>
  policy.includes(kind) || (policy.includes('*') && !guardedKinds.has(kind));
