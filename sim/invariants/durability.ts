import type { LogIndex, NodeId, Term } from '../../src/core/ids.ts';
import type { RaftMessage } from '../../src/raft/messages.ts';
import { isAsNew } from '../../src/raft/raft-log.ts';
import { isCertainLoss } from '../../src/raft/rejoin-state.ts';
import { decodeRejoin } from '../../src/raft/rejoin.ts';
import type { SaveBatch, StoredState } from '../../src/storage/store.ts';
import { hold } from '../violation.ts';
import type { Disk } from './disk.ts';
import type { Facts, Invariant, NodeView } from './invariant.ts';
import { isHeldByQuorum, namesOf } from './quorums.ts';

/**
 * A node restarts with all data that was durable (Raft figure 2, persistent state; etcd robustness tests; TigerBeetle's
 * storage checker).
 */
export class DurableSurvives implements Invariant {
  readonly name = 'durable-survives';

  onStart(id: NodeId, disk: Disk, found: StoredState): void {
    const before = disk.withInFlight().hardState.held;
    const { held } = found.hardState;
    // Its votes must go by the longest log that it has had.
    if (before !== undefined && held !== undefined)
      hold(isAsNew(held, before), this.name, () => `${id} remembers a lost log up to ${held.index}; it had one up to ${before.index}`);
    if (disk.isLoss(found)) return;
    const last = found.entries.at(-1);
    const lastIndex = last?.index ?? found.compactedIndex;
    const lastTerm = last?.term ?? found.compactedTerm;
    const isLog = (each: Disk): boolean => each.lastIndex === lastIndex && each.lastTerm === lastTerm;
    const had = `${disk.lastIndex} in term ${disk.lastTerm}`;
    hold(
      isLog(disk) || isLog(disk.withInFlight()),
      this.name,
      () => `${id} starts with a log up to ${lastIndex} in term ${lastTerm}; ${had} was durable`,
    );
    const snapshot = found.snapshot?.meta.index ?? 0;
    hold(snapshot >= disk.snapshotIndex, this.name, () => `${id} starts with a snapshot at ${snapshot}; ${disk.snapshotIndex} was durable`);
    const { hardState } = found;
    const isKept = [disk, disk.withInFlight()].some(
      (each) => each.hardState.currentTerm === hardState.currentTerm && each.hardState.votedFor === hardState.votedFor,
    );
    hold(
      isKept,
      this.name,
      () => `${id} starts in term ${hardState.currentTerm} with a vote for ${hardState.votedFor}, which was never saved`,
    );
  }
}

/**
 * Data is durable before it is acknowledged (Raft §5.3 and §8; TigerBeetle's VOPR). An entry that a follower
 * acknowledges is on its disk, and a write that a client is told of is on the disks of a quorum. Disks of crashed nodes
 * count; memory doesn't.
 */
export class DurableBeforeAcknowledged implements Invariant {
  readonly name = 'durable-before-acknowledged';
  readonly #facts: Facts;

  constructor(facts: Facts) {
    this.#facts = facts;
  }

  onStep({ id }: NodeView, from: NodeId, message: RaftMessage): void {
    if (message.type !== 'AppendEntriesResponse' || !message.success || message.rejoining !== 0) return;
    const disk = this.#facts.disks.get(from);
    // In a later term the follower may have replaced the entry. A late acknowledgement may be from before the disk was
    // lost.
    if (disk === undefined || disk.hardState.currentTerm !== message.term || disk.hardState.rejoining !== 0) return;
    hold(
      disk.lastIndex >= message.index,
      this.name,
      () => `${from} told ${id} that it holds ${message.index}, but its disk ends at ${disk.lastIndex}`,
    );
  }

  onAcknowledged(index: LogIndex): void {
    const { agreed, disks } = this.#facts;
    const entry = agreed.covering(index);
    hold(entry !== undefined, this.name, () => `index ${index} was acknowledged, but no node has applied it`);
    // Uses the configuration that committed the entry, or one that took effect with it: a later one may have other
    // disks.
    const configurations = [agreed.configurationAt(entry.index - 1), ...agreed.newestConfigurations];
    hold(
      configurations.some((configuration) => isHeldByQuorum(configuration, disks, entry.index, entry.term)),
      this.name,
      () => `index ${index} was acknowledged, but only ${namesOf(disks, (disk) => disk.holds(entry.index, entry.term))} hold it`,
    );
  }
}

/** A snapshot replaces only a log that lacks its last entry: the rest may be acknowledged (Raft figure 13, rule 6). */
export class SnapshotKeepsTheLog implements Invariant {
  readonly name = 'snapshot-keeps-the-log';

  onSaving({ id, disk }: NodeView, { snapshotChunk }: SaveBatch): void {
    if (snapshotChunk === undefined || snapshotChunk.chunk + 1 < snapshotChunk.chunks) return;
    const { index, term } = snapshotChunk.snapshot;
    hold(disk.termAt(index) !== term, this.name, () => `${id} replaces its log up to ${disk.lastIndex} by a snapshot of ${index}`);
  }
}

/**
 * A leader that has heard of a lost disk doesn't count that member before an entry ends the loss. An answer from before
 * the loss may still arrive. The member too waits for that entry, and not for an earlier one (docs/internals/raft.md).
 */
export class LostDisksStayOut implements Invariant {
  readonly name = 'lost-disks-stay-out';
  readonly #facts: Pick<Facts, 'disks' | 'attackers'>;
  /** By the number of each loss, the term whose leader has left the member out. */
  readonly #known = new Map<number, Term>();
  readonly #ended = new Set<number>();

  constructor(facts: Pick<Facts, 'disks' | 'attackers'>) {
    this.#facts = facts;
  }

  onSaving({ id, disk }: NodeView, batch: SaveBatch): void {
    const { entries = [], hardState } = batch;
    for (const { kind, data } of entries) if (kind === 'rejoin') this.#ended.add(decodeRejoin(data).code);
    const { rejoining: loss, held } = disk.hardState;
    if (hardState?.rejoining === 0 && isCertainLoss(loss) && held === undefined)
      hold(this.#ended.has(loss), this.name, () => `${id} takes its disk for whole, although no entry has ended its loss`);
    if (hardState?.rejoining !== 0 || held === undefined || this.#ended.has(loss)) return;
    const after = disk.withInFlight();
    after.saved(batch);
    const end = { index: after.lastIndex, term: after.lastTerm };
    hold(isAsNew(end, held), this.name, () => `${id} takes its log for refilled at ${end.index}; it had one up to ${held.index}`);
  }

  /** A member that is removed and added again is new to its leader. */
  onConfiguration(): void {
    this.#known.clear();
  }

  onMessage({ id, replica: { raft } }: NodeView, from: NodeId, message: RaftMessage): void {
    const loss = this.#facts.disks.get(from)?.hardState.rejoining ?? 0;
    if (loss <= 0 || raft.role !== 'leader' || this.#ended.has(loss) || this.#facts.attackers.has(from)) return;
    const isLeftOut = raft.status().progress?.get(from)?.isRejoining ?? true;
    if (isLeftOut && 'rejoining' in message && message.rejoining === loss) this.#known.set(loss, raft.term);
    if (this.#known.get(loss) === raft.term)
      hold(isLeftOut, this.name, () => `${id} counts ${from} again, although its disk is still lost`);
  }
}
