import type { LogIndex, NodeId } from '../../src/core/ids.ts';
import type { Entry } from '../../src/raft/messages.ts';
import type { SaveBatch, StoredState } from '../../src/storage/store.ts';
import { hold } from '../violation.ts';
import type { Disk } from './disk.ts';
import type { Facts, Invariant, NodeView } from './invariant.ts';
import { isHeldByQuorum, namesOf } from './quorums.ts';

/**
 * The commit index never decreases: not while a node runs, not on its disk, and not across restarts as far as it was
 * durable (Raft figure 2; openraft: `committed` is monotonic).
 */
export class CommitNeverGoesBack implements Invariant {
  readonly name = 'commit-never-goes-back';
  readonly #seen = new Map<NodeId, LogIndex>();

  onStart(id: NodeId, disk: Disk, found: StoredState): void {
    const { commitIndex } = found.hardState;
    if (!disk.isLoss(found)) this.#check(id, disk.hardState.commitIndex, commitIndex);
    this.#seen.set(id, Math.min(commitIndex, found.entries.at(-1)?.index ?? found.compactedIndex));
  }

  onSaving({ id, disk }: NodeView, { hardState }: SaveBatch): void {
    if (hardState !== undefined) this.#check(id, disk.hardState.commitIndex, hardState.commitIndex);
  }

  onCommitted({ id }: NodeView, index: LogIndex): void {
    this.#check(id, this.#seen.get(id) ?? 0, index);
    this.#seen.set(id, index);
  }

  #check(id: NodeId, before: LogIndex, after: LogIndex): void {
    hold(after >= before, this.name, () => `the commit index of ${id} went back from ${before} to ${after}`);
  }
}

/**
 * A leader commits only entries of its own term by counting replicas; earlier ones are committed with them (Raft
 * §5.4.2, figure 8). So the entry at a new highest commit index is of the term of the leader that reports it.
 */
export class CommitsOwnTerm implements Invariant {
  readonly name = 'commits-own-term';
  #newest: LogIndex = 0;

  onCommitted({ id, replica: { raft } }: NodeView, index: LogIndex): void {
    if (index <= this.#newest) return;
    this.#newest = index;
    const term = raft.termAt(index);
    hold(
      raft.role !== 'leader' || term === raft.term,
      this.name,
      () => `${id} leads term ${raft.term} and commits ${index} of term ${term}`,
    );
  }
}

/**
 * A committed entry is on the disks of a quorum, and no disk drops it again (Raft §5.4.2, figure 8; openraft: a
 * committed entry is on a quorum). The quorum is that of a configuration in force on the node that reports the commit.
 */
export class CommittedIsDurable implements Invariant {
  readonly name = 'committed-is-durable';
  readonly #facts: Facts;
  #checked: LogIndex = 0;

  constructor(facts: Facts) {
    this.#facts = facts;
  }

  onCommitted({ id, replica, configurations }: NodeView, index: LogIndex): void {
    if (index <= this.#checked) return;
    this.#checked = index;
    const { disks } = this.#facts;
    const term = replica.raft.termAt(index);
    hold(
      term !== undefined && configurations.some((configuration) => isHeldByQuorum(configuration, disks, index, term)),
      this.name,
      () =>
        `${id} reports ${index} as committed, but only ${namesOf(disks, (disk) => term !== undefined && disk.holds(index, term))} hold it`,
    );
  }

  onSaving({ id, disk }: NodeView, { entries }: SaveBatch): void {
    const first = entries?.[0];
    if (first === undefined) return;
    const from = first.index - first.count;
    const { agreed } = this.#facts;
    if (from >= disk.lastIndex || from >= agreed.lastIndex) return;
    // The first entry to be replaced. If it was not committed, none after it was.
    const replaced = agreed.covering(from + 1);
    // A deposed leader may replace it at a node outside the quorum that has committed it in a later term.
    const isDeposed = replaced !== undefined && Math.max(disk.hardState.currentTerm, entries?.at(-1)?.term ?? 0) < replaced.appliedIn;
    hold(
      replaced === undefined || isDeposed || disk.termAt(replaced.index) !== replaced.term,
      this.name,
      () => `${id} drops its log after ${from}, but entry ${replaced?.index} is committed`,
    );
  }
}

/**
 * Only committed entries are applied: `lastApplied <= commitIndex` (Raft figure 2; openraft: `applied <= committed`).
 */
export class AppliedIsCommitted implements Invariant {
  readonly name = 'applied-is-committed';

  onApplied({ id, replica }: NodeView, { index }: Entry): void {
    const { commitIndex } = replica.raft;
    hold(commitIndex >= index, this.name, () => `${id} applies ${index}, but its commit index is ${commitIndex}`);
  }

  afterTurn({ id, replica }: NodeView): void {
    const { commitIndex } = replica.raft;
    hold(
      commitIndex >= replica.appliedIndex,
      this.name,
      () => `${id} has applied ${replica.appliedIndex}, but its commit index is ${commitIndex}`,
    );
  }
}
