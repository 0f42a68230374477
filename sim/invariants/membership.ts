import type { LogIndex, NodeId } from '../../src/core/ids.ts';
import { isSameList } from '../../src/partition/advert.ts';
import { isJoint } from '../../src/raft/configuration.ts';
import type { Configuration, Entry, SnapshotMeta } from '../../src/raft/messages.ts';
import type { SaveBatch } from '../../src/storage/store.ts';
import { hold } from '../violation.ts';
import type { Facts, Invariant, NodeView } from './invariant.ts';
import { isQuorum } from './quorums.ts';

/**
 * Every quorum of a configuration shares a node with every quorum of the next one, so that one term can't have two
 * leaders (Raft §6; thesis §4.1, §4.3). Configurations change one at a time, and all nodes have the same one at the
 * same index.
 */
export class MembershipOverlap implements Invariant {
  readonly name = 'membership-overlap';
  readonly #facts: Facts;

  constructor(facts: Facts) {
    this.#facts = facts;
  }

  onConfiguration({ id }: NodeView, index: LogIndex, configuration: Configuration, isFirst: boolean): void {
    const { agreed } = this.#facts;
    const before = agreed.configurationAt(index - 1);
    const after = agreed.configurationAt(index);
    this.#same(id, index, configuration);
    if (!isFirst) return;
    hold(overlap(before, after), this.name, () => `quorums of ${named(before)} and ${named(after)} at ${index} need not overlap`);
    hold(
      !isJoint(before) || !isJoint(after),
      this.name,
      () => `${named(after)} at ${index} follows ${named(before)}, which is still joint`,
    );
  }

  /** A leader proposes a change only when the previous one has taken effect. */
  onSaving({ id, replica }: NodeView, { entries }: SaveBatch): void {
    if (entries === undefined || replica.raft.role !== 'leader') return;
    let changes = 0;
    for (const { kind, term } of entries) if (kind === 'configuration' && term === replica.raft.term) changes++;
    hold(changes < 2, this.name, () => `${id} proposes ${changes} changes at once`);
  }

  onSnapshotTaken({ id }: NodeView, { index, configuration }: SnapshotMeta): void {
    this.#same(id, index, configuration);
  }

  onSnapshotInstalled({ id }: NodeView, { index, configuration }: SnapshotMeta): void {
    this.#same(id, index, configuration);
  }

  #same(id: NodeId, index: LogIndex, configuration: Configuration): void {
    const known = this.#facts.agreed.configurationAt(index);
    hold(
      known === configuration || named(known) === named(configuration),
      this.name,
      () => `${id} has ${named(configuration)} at ${index}, where others have ${named(known)}`,
    );
  }
}

/**
 * A change of the members is saved with a commit index that covers the change before it. Otherwise a node that restarts
 * could be two configurations behind, and win an election among voters that have left (Raft §6; etcd #12359).
 */
export class OneChangeAhead implements Invariant {
  readonly name = 'one-change-ahead';
  readonly #saved = new Map<NodeId, Entry>();

  onSaving({ id, disk }: NodeView, { entries = [], hardState = disk.hardState }: SaveBatch): void {
    for (const change of entries) {
      if (change.kind !== 'configuration') continue;
      const before = this.#saved.get(id);
      this.#saved.set(id, change);
      if (before === undefined) continue;
      const isKept = before.index < (entries[0]?.index ?? 0) ? disk.termAt(before.index) === before.term : entries.includes(before);
      if (!isKept || before.index >= change.index) continue;
      const known = Math.max(hardState.commitIndex, disk.snapshotIndex);
      hold(known >= before.index, this.name, () => `${id} saves changes at ${before.index} and ${change.index} with commit index ${known}`);
    }
  }
}

/**
 * After every turn, a node's configuration is the agreed one at the last entry that its Raft has handed out to be
 * applied. That also holds after a start and after a snapshot, where no entry announces it (Raft §6, §7).
 */
export class OwnConfiguration implements Invariant {
  readonly name = 'own-configuration';
  readonly #facts: Pick<Facts, 'agreed'>;

  constructor(facts: Pick<Facts, 'agreed'>) {
    this.#facts = facts;
  }

  afterTurn({ id, replica: { raft } }: NodeView): void {
    const { configuration: own, appliedIndex } = raft;
    const agreed = this.#facts.agreed.configurationAt(appliedIndex);
    hold(
      own === agreed || isSame(own, agreed),
      this.name,
      () => `${id} has ${named(own)} at ${appliedIndex}, where the agreed log has ${named(agreed)}`,
    );
  }
}

const isSame = (a: Configuration, b: Configuration): boolean =>
  a.autoLeave === b.autoLeave &&
  isSameList(a.voters, b.voters) &&
  isSameList(a.outgoing, b.outgoing) &&
  isSameList(a.learners, b.learners) &&
  isSameList(a.learnersNext, b.learnersNext);

/**
 * True if any two quorums share a node. Tries every set of nodes against all others, because clusters in a run are
 * small.
 */
export function overlap(one: Configuration, other: Configuration): boolean {
  const ids = [...new Set([...one.voters, ...one.outgoing, ...other.voters, ...other.outgoing])];
  for (let set = 0; set < 2 ** ids.length; set++) {
    const isIn = (id: NodeId): boolean => ((set >>> ids.indexOf(id)) & 1) === 1;
    if (isQuorum(one, isIn) && isQuorum(other, (id) => !isIn(id))) return false;
  }
  return true;
}

const named = ({ voters, outgoing, learners, learnersNext }: Configuration): string =>
  `(${voters.join(' ')}${outgoing.length === 0 ? '' : ` | ${outgoing.join(' ')}`}${learners.length === 0 ? '' : `, learners ${learners.join(' ')}`}${learnersNext.length === 0 ? '' : `, next ${learnersNext.join(' ')}`})`;
