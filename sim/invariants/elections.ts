import type { NodeId, Term } from '../../src/core/ids.ts';
import { decodeConfigurationChange } from '../../src/raft/configuration-change.ts';
import { isVoter } from '../../src/raft/configuration.ts';
import type { HardState, RaftMessage } from '../../src/raft/messages.ts';
import type { SaveBatch, StoredState } from '../../src/storage/store.ts';
import { hold } from '../violation.ts';
import type { Disk } from './disk.ts';
import type { Facts, Invariant, NodeView } from './invariant.ts';

/**
 * A node's term on disk never decreases, not even across crashes (Raft figure 2, persistent state; hashicorp/raft
 * #661).
 */
export class MonotonicTerm implements Invariant {
  readonly name = 'monotonic-term';

  onSaving({ id, disk }: NodeView, { hardState }: SaveBatch): void {
    if (hardState !== undefined) this.#check(id, disk.hardState, hardState);
  }

  onStart(id: NodeId, disk: Disk, found: StoredState): void {
    if (!disk.hasLostVotes(found)) this.#check(id, disk.hardState, found.hardState);
  }

  #check(id: NodeId, before: HardState, after: HardState): void {
    hold(
      after.currentTerm >= before.currentTerm,
      this.name,
      () => `the term of ${id} went back from ${before.currentTerm} to ${after.currentTerm}`,
    );
  }
}

/**
 * A node votes for one candidate in a term, also across crashes, and a candidate counts only votes that are durable
 * (Raft §5.2 and figure 2).
 */
export class OneVotePerTerm implements Invariant {
  readonly name = 'one-vote-per-term';
  readonly #facts: Facts;
  /** The votes that were on disks which are lost. A copy of one may arrive after its node has been repaired. */
  readonly #lost = new Set<string>();

  constructor(facts: Facts) {
    this.#facts = facts;
  }

  onSaving({ id, disk }: NodeView, { hardState }: SaveBatch): void {
    if (hardState !== undefined) this.#check(id, disk.hardState, hardState);
  }

  onStart(id: NodeId, disk: Disk, found: StoredState): void {
    const { currentTerm, votedFor } = disk.hardState;
    if (disk.hasLostVotes(found)) this.#lost.add(`${id} ${currentTerm} ${votedFor}`);
    else this.#check(id, disk.hardState, found.hardState);
  }

  onStep({ id }: NodeView, from: NodeId, message: RaftMessage): void {
    if (message.type !== 'RequestVoteResponse' || message.preVote || !message.voteGranted) return;
    const disk = this.#facts.disks.get(from);
    // A node may have lost its disk after it sent its vote. The vote still counts. An attacker says what it likes.
    if (disk === undefined || disk.hardState.rejoining > 0 || this.#facts.attackers.has(from)) return;
    const { currentTerm, votedFor } = disk.hardState;
    hold(
      currentTerm > message.term || (currentTerm === message.term && votedFor === id) || this.#lost.has(`${from} ${message.term} ${id}`),
      this.name,
      () =>
        `${id} counts the vote of ${from} in term ${message.term}, whose disk has a vote for ${votedFor ?? 'no one'} in term ${currentTerm}`,
    );
  }

  #check(id: NodeId, before: HardState, after: HardState): void {
    const isSame = after.currentTerm !== before.currentTerm || before.votedFor === undefined || before.votedFor === after.votedFor;
    hold(isSame, this.name, () => `${id} voted for ${before.votedFor} and ${after.votedFor} in term ${after.currentTerm}`);
  }
}

/**
 * A signature for a candidate is a vote that is on the voter's disk, or the disk has a later term. So there is one in
 * each term, also across crashes.
 * Besides, nodes sign for leaders that were elected (docs/internals/raft.md, "Elections with proof").
 */
export class SignedVotesAreDurable implements Invariant {
  readonly name = 'signed-votes-are-durable';
  readonly #leaders = new Map<Term, NodeId>();

  onElected({ id, replica }: NodeView): void {
    this.#leaders.set(replica.raft.term, id);
  }

  onVoteSigned({ id, disk }: NodeView, term: Term, leader: NodeId): void {
    const { currentTerm, votedFor } = disk.hardState;
    hold(
      currentTerm > term || (currentTerm === term && votedFor === leader) || this.#leaders.get(term) === leader,
      this.name,
      () => `${id} signs for ${leader} in term ${term}, but its disk has a vote for ${votedFor ?? 'no one'} in term ${currentTerm}`,
    );
  }
}

/**
 * No node takes a term from one that never had a vote, nor gets one by an entry in a log (docs/internals/raft.md,
 * "Elections with proof"; hashicorp/raft #525).
 */
export class TermsComeFromVoters implements Invariant {
  readonly name = 'terms-come-from-voters';
  readonly #voters: Set<NodeId>;
  readonly #terms = new Map<NodeId, Term>();

  constructor({ agreed }: Facts) {
    this.#voters = new Set(agreed.newestConfigurations.flatMap(({ voters }) => voters));
  }

  onSaving(_node: NodeView, { entries = [] }: SaveBatch): void {
    for (const { kind, data } of entries)
      if (kind === 'configuration')
        for (const { type, node } of decodeConfigurationChange(data)?.changes ?? []) if (type === 'add-voter') this.#voters.add(node);
  }

  onMessage({ id, replica }: NodeView, from: NodeId, message: RaftMessage): void {
    const { term } = replica.raft;
    const isTaken = from !== id && message.term === term && term > (this.#terms.get(id) ?? term);
    hold(!isTaken || this.#voters.has(from), this.name, () => `${id} takes term ${term} from ${from}, which never had a vote`);
    this.#terms.set(id, term);
  }

  afterTurn({ id, replica }: NodeView): void {
    this.#terms.set(id, replica.raft.term);
  }
}

/**
 * An honest leader shows only votes whose signatures are right (docs/internals/raft.md, "Elections with proof").
 * Otherwise one liar could spoil its proof.
 */
export class ProofsAreSound implements Invariant {
  readonly name = 'proofs-are-sound';
  readonly #facts: Facts;

  constructor(facts: Facts) {
    this.#facts = facts;
  }

  onVoteChecked(node: NodeId, leader: NodeId, isValid: boolean): void {
    if (node === leader || this.#facts.attackers.has(leader)) return;
    hold(isValid, this.name, () => `${leader} shows ${node} a vote with a wrong signature`);
  }
}

/** Election Safety (Raft §5.2, figure 3): at most one leader in a term, and no node follows another. */
export class ElectionSafety implements Invariant {
  readonly name = 'election-safety';
  readonly #leaders = new Map<Term, NodeId>();

  onElected({ id, replica }: NodeView): void {
    const { term } = replica.raft;
    const known = this.#leaders.get(term);
    hold(known === undefined || known === id, this.name, () => `term ${term} has the leaders ${known} and ${id}`);
    this.#leaders.set(term, id);
  }

  afterTurn({ id, replica }: NodeView): void {
    const { term, leader } = replica.raft;
    if (leader === undefined) return;
    hold(this.#leaders.get(term) === leader, this.name, () => `${id} follows ${leader} in term ${term}, which no one elected`);
  }
}

/**
 * Leader Completeness (Raft §5.4, figure 3): a new leader's log has every entry that was committed in an earlier term.
 * Checking the newest of them is enough, because Log Matching makes the rest equal.
 */
export class LeaderCompleteness implements Invariant {
  readonly name = 'leader-completeness';
  readonly #facts: Facts;

  constructor(facts: Facts) {
    this.#facts = facts;
  }

  onElected({ id, replica: { raft } }: NodeView): void {
    const last = this.#facts.agreed.lastBelow(raft.term);
    if (last === undefined) return;
    const { lastIndex } = raft.status();
    hold(
      lastIndex >= last.index,
      this.name,
      () => `${id} leads term ${raft.term} with a log up to ${lastIndex}, but ${last.index} is committed`,
    );
    // Undefined if compacted.
    const own = raft.termAt(last.index);
    hold(own === undefined || own === last.term, this.name, () => `${id} leads term ${raft.term} with another entry at ${last.index}`);
  }
}

/**
 * A voter that hears its leader ignores candidates, unless the leader wants the election (Raft thesis §4.2.3). So a
 * node is believed to stand by a leader's wish only if it has led, or was told to stand.
 */
export class TransfersAreWanted implements Invariant {
  readonly name = 'transfers-are-wanted';
  readonly #entitled = new Set<NodeId>();

  onElected({ id }: NodeView): void {
    this.#entitled.add(id);
  }

  onMessage({ id }: NodeView, from: NodeId, message: RaftMessage): void {
    if (message.type === 'TimeoutNow') this.#entitled.add(id);
    if (message.type !== 'RequestVote' || !message.transfer) return;
    hold(this.#entitled.has(from), this.name, () => `${id} believes that a leader wants ${from} to stand, but none has asked it`);
  }
}

/** A leader that has applied its own removal has stepped down (Raft thesis §4.2.2). */
export class OnlyVotersLead implements Invariant {
  readonly name = 'only-voters-lead';

  afterTurn({ id, replica: { raft } }: NodeView): void {
    if (raft.role === 'leader') hold(isVoter(raft.configuration, id), this.name, () => `${id} leads term ${raft.term} without a vote`);
  }
}
