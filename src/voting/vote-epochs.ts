import { isMembershipKind } from '../byzantine/certificates/epoch-chain.ts';
import type { Hashes } from '../byzantine/crypto.ts';
import { proposalId } from '../byzantine/encoding/encoding.ts';
import type { EpochConfiguration } from '../byzantine/epoch.ts';
import type { Proposal, SignedProposal } from '../byzantine/proposal.ts';
import { faultTolerance, supportAmong } from '../byzantine/quorum.ts';
import { NodeBackoff } from '../core/backoff.ts';
import type { LogIndex, NodeId } from '../core/ids.ts';
import type { VoteChange, VoteRecord } from '../storage/store.ts';
import { isLost, lostRecord } from './boot-counters.ts';
import type { VotePorts, VotesOptions } from './context.ts';
import { bootChange, forEpoch, forgetRenewal, type HeldVotes, openVoteStore, type Renewals, renewalChange } from './vote-records.ts';
import { Voting } from './voting.ts';

/** The most renewed votes that are followed into a further epoch although their proposals have not arrived. */
const maxAwaited = 1024;
/** A larger proposal counts as several of them. */
const itemsPerVote = 32;
/** The most missed epochs for which a vote's id is computed. Each costs a hash and a record for every open vote. */
const maxMissedEpochs = 4;

type Named = Pick<SignedProposal, 'id' | 'proposal'>;

/** An epoch and the log index at which it began; 0 if unknown. */
interface EpochPlace {
  readonly configuration: EpochConfiguration;
  readonly from: LogIndex;
}

interface VoteEpochsPorts extends Pick<VotesOptions, 'approvesExchange'> {
  readonly votes: VotePorts;
  readonly self: NodeId;
  /** The kinds that this node approves automatically; `*` means all kinds except those that the log carries out. */
  readonly autoApprove: readonly string[];
  /** True if, as far as this node knows, the other node is a learner that has caught up. */
  readonly mayBecomeVoter: (node: NodeId) => boolean;
  readonly learners: () => readonly NodeId[];
  /** The voters that lost their disks in this epoch, so that they vote again only in the next. */
  lostIn(epoch: number): readonly NodeId[];
  /** Returns the newest epoch that this node has verified. */
  current(): EpochPlace;
  configurationOf(epoch: number): EpochConfiguration | undefined;
  /** True if the node lost its disk and has not been readmitted. */
  isRejoining(): boolean;
  /** Once it has been readmitted: the index of the entry for that, or a later one. */
  readmittedBy(): LogIndex;
  /** `current` knows all epochs that began up to this index. */
  appliedIndex(): LogIndex;
  /** True while no client can cast a ballot here. Stored votes wait, and those without a deadline lose no time. */
  isBelowFloor(): boolean;
}

/**
 * Runs the votes of successive epochs. When the members change, open votes become void, because members that approved
 * them may have left. Their proposers open them again in the next epoch. Decided votes stay known.
 *
 * A node never returns to an earlier epoch. After a restart it takes no part until its log reaches the epoch in which
 * it last voted.
 */
export class VoteEpochs {
  readonly #ports: VoteEpochsPorts;
  #held: HeldVotes;
  #votes: Voting | undefined;
  /** The votes that other members have to open again in this epoch. It may end before they arrive. */
  #awaited: readonly Named[] = [];
  /** A liar can pretend to lose its disk all the time, and a cluster has 10,000 epochs. */
  readonly #losses = new NodeBackoff(10_000, 24 * 3_600_000);
  #dueEpoch: number | undefined;

  /** @throws Error if a stored record is malformed. */
  constructor(ports: VoteEpochsPorts, records: readonly VoteRecord[]) {
    const { store, held } = openVoteStore(ports.votes.hashes, ports.votes.store, records);
    this.#ports = { ...ports, votes: { ...ports.votes, store } };
    // A node that joined after the founding finds its epoch only later. By then the others may have taken it in.
    this.#held = held.boot === undefined && ports.isRejoining() ? { ...held, boot: lostRecord, changes: [bootChange(lostRecord)] } : held;
    this.follow();
  }

  /** Undefined if this node is not a member of the epoch, or if its log is behind the epoch in which it last voted. */
  get current(): Voting | undefined {
    return this.#votes;
  }

  /** Like `current`, but undefined from the moment that the node verifies a later epoch until `follow`. */
  get newest(): Voting | undefined {
    return this.#votes?.configuration.epoch === this.#ports.current().configuration.epoch ? this.#votes : undefined;
  }

  /** Call this when the members may have changed, or when this node may have been readmitted. */
  follow(): void {
    const ports = this.#ports;
    const place = ports.current();
    if (this.#votes !== undefined && place.configuration.epoch <= this.#votes.configuration.epoch) {
      if (this.#votes.isLost && !ports.isRejoining()) this.#votes.recovered(ports.readmittedBy());
      this.#votes.lastsUpTo(ports.appliedIndex());
      return;
    }
    this.#awaited = this.#awaited.filter(({ id }) => this.#votes?.view(id) === undefined);
    if (this.#votes !== undefined) this.#held = this.#votes.end();
    this.#votes = undefined;
    if (place.configuration.epoch < (this.#held.boot?.epoch ?? 0)) return;
    if (ports.isBelowFloor()) return;
    this.#enter(place);
  }

  stop(): void {
    this.#votes?.stop();
  }

  #enter({ configuration, from }: EpochPlace): void {
    const { votes, self, autoApprove, mayBecomeVoter, approvesExchange, learners } = this.#ports;
    const configurationOf = (epoch: number) => this.#ports.configurationOf(epoch);
    const successor = { self, hashes: votes.hashes, configuration, configurationOf };
    const { held, awaited } = renewAll(forEpoch(this.#readmitted(this.#held), configuration.epoch), this.#awaited, successor);
    this.#awaited = awaited;
    if (configuration.members.some(({ nodeId }) => nodeId === self)) {
      const hasLostStore = this.#ports.isRejoining();
      const awaitingRenewal = () => this.#awaitingRenewal(configuration.epoch);
      const options = { self, configuration, from, configurationOf, autoApprove, mayBecomeVoter, learners, awaitingRenewal, hasLostStore };
      this.#votes = new Voting({ ...options, approvesExchange }, votes, held);
      return;
    }
    // Its votes of the old epoch are deleted. So a start whose log is still in that epoch must not vote there.
    const next = held.boot && held.boot.epoch < configuration.epoch ? { ...held.boot, epoch: configuration.epoch } : undefined;
    const changes = next === undefined ? held.changes : [...held.changes, bootChange(next)];
    // Saves the pending changes and answers the requests that wait for them. The next epoch in which this node is a
    // member reads them.
    this.#held = { ...held, boot: next ?? held.boot, changes: [], afterSave: [] };
    // A learner gets here at each tick. Behind a stalled write, empty ones would fill the store's queue.
    if (changes.length + held.afterSave.length === 0) return;
    votes.store.saveVotes(changes, (error) => {
      if (error !== undefined) return votes.onFatal(error);
      for (const job of held.afterSave) job();
      return undefined;
    });
  }

  #awaitingRenewal(epoch: number): readonly NodeId[] {
    const lost = this.#ports.lostIn(epoch);
    const nowMs = this.#ports.votes.clock.monotonicMs();
    if (this.#dueEpoch !== epoch && lost.some((voter) => this.#losses.allows(voter, nowMs, 0))) this.#dueEpoch = epoch;
    return this.#dueEpoch === epoch ? lost : [];
  }

  /** Notes that the others have taken this node in again after it lost its disk, if they have. */
  #readmitted(held: HeldVotes): HeldVotes {
    if (held.boot === undefined || !isLost(held.boot) || this.#ports.isRejoining()) return held;
    const boot = { ...held.boot, lostUntil: this.#ports.readmittedBy() };
    return { ...held, boot, changes: [...held.changes, bootChange(boot)] };
  }
}

interface Successor {
  readonly self: NodeId;
  readonly hashes: Hashes;
  /** The current epoch's configuration. */
  readonly configuration: EpochConfiguration;
  readonly configurationOf: (epoch: number) => EpochConfiguration | undefined;
}

/**
 * Continues the votes that earlier epochs left undecided. It records which vote continues each, and returns this node's
 * own proposals to open again, and those that it awaits from others.
 */
function renewAll(held: HeldVotes, missing: readonly Named[], successor: Successor): { held: HeldVotes; awaited: readonly Named[] } {
  const changes = [...held.changes];
  const awaited = missing.flatMap((vote) => renewUntilNow(vote, successor, held.renewals, changes) ?? []);
  const again = held.ended.flatMap(({ proposal: vote, payloads }) => {
    const next = renewUntilNow(vote, successor, held.renewals, changes);
    if (next === undefined) return [];
    if (successor.configuration.members[next.proposal.proposer]?.nodeId === successor.self) return [{ proposal: next.proposal, payloads }];
    awaited.push(next);
    return [];
  });
  return { held: { ...held, ended: [], again, changes }, awaited: withinShares(awaited, successor.configuration) };
}

/** The newest votes of each proposer that fit its share, so that a liar's don't displace those of others. */
function withinShares(votes: readonly Named[], { members }: EpochConfiguration): readonly Named[] {
  const used = members.map(() => 0);
  const kept = votes.toReversed().filter(({ proposal: { proposer, items } }) => {
    const weight = (used[proposer] ?? 0) + Math.ceil(items.length / itemsPerVote);
    used[proposer] = weight;
    return weight <= maxAwaited / members.length;
  });
  return kept.toReversed();
}

/**
 * Records a renewal for the first epochs since, because the vote may have been decided in one that this node has
 * missed, and one that leads to the current epoch.
 */
function renewUntilNow(
  first: Named,
  { hashes, configuration, configurationOf }: Successor,
  renewals: Renewals,
  changes: VoteChange[],
): Named | undefined {
  let vote = first;
  let next: Proposal | undefined = first.proposal;
  for (let epoch = first.proposal.epoch + 1; epoch <= configuration.epoch; epoch++) {
    const before = configurationOf(epoch - 1);
    const after = configurationOf(epoch);
    next = before && after && renewed(next, before, after);
    if (next !== undefined && epoch > first.proposal.epoch + maxMissedEpochs && epoch < configuration.epoch) continue;
    const renewal = { id: vote.id, epoch: vote.proposal.epoch, next: next && proposalId(hashes, next) };
    const forgotten = renewals.add(renewal);
    changes.push(renewalChange(renewal), ...(forgotten === undefined ? [] : [forgetRenewal(forgotten)]));
    if (next === undefined || renewal.next === undefined) return undefined;
    vote = { id: renewal.next, proposal: next };
  }
  return vote;
}

/**
 * The proposal that continues an undecided vote in the next epoch. It is a new vote with new ballots. Any node that
 * knows the earlier proposal can compute its id.
 *
 * It is `undefined` if the vote can't continue: the proposer is no longer a member, fewer than 4 members are left, or
 * the vote was about the members themselves.
 */
export function renewed(proposal: Proposal, before: EpochConfiguration, after: EpochConfiguration): Proposal | undefined {
  const was = before.members.length;
  const n = after.members.length;
  const nodeId = before.members[proposal.proposer]?.nodeId;
  const proposer = after.members.findIndex((member) => member.nodeId === nodeId);
  if (isMembershipKind(proposal.kind) || proposer < 0 || faultTolerance(n) === 0) return undefined;
  return { ...proposal, epoch: after.epoch, proposer, minSupport: supportAmong(n, was, proposal.minSupport) };
}
