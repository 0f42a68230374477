import type { NodeId } from '../../src/core/ids.ts';
import type { RaftMessage } from '../../src/raft/messages.ts';
import type { Replica } from '../../src/replica/replica.ts';
import type { SaveBatch } from '../../src/storage/store.ts';
import type { AppliedCommand, Invariant, NodeView } from '../invariants/invariant.ts';
import type { Trigger } from '../plan/plan.ts';

/** Tells the steps of a plan of the events that they wait for. It listens like an invariant, and checks nothing. */
export class Triggers implements Invariant {
  readonly name = '';
  readonly #waiting = new Map<Trigger, ((node: NodeId) => void)[]>();
  readonly #certified = new Set<string>();

  /** Calls back once, in the middle of the turn in which the event next happens. */
  next(trigger: Trigger, job: (node: NodeId) => void): void {
    this.#waiting.set(trigger, [...(this.#waiting.get(trigger) ?? []), job]);
  }

  onElected({ id }: NodeView): void {
    this.#give('election', id);
  }

  onMessage({ id }: NodeView, _from: NodeId, { type }: RaftMessage): void {
    if (type === 'TimeoutNow') this.#give('hand-over', id);
  }

  onConfiguration({ id }: NodeView, _index: number, _configuration: unknown, isFirst: boolean): void {
    if (isFirst) this.#give('members', id);
  }

  onSaving({ id, disk }: NodeView, { hardState, snapshotChunk }: SaveBatch): void {
    this.#give('save', id);
    const { votedFor, currentTerm } = disk.hardState;
    if (hardState?.votedFor !== undefined && (hardState.votedFor !== votedFor || hardState.currentTerm !== currentTerm))
      this.#give('vote', id);
    if (snapshotChunk !== undefined && snapshotChunk.chunk === snapshotChunk.chunks - 1) this.#give('install', id);
  }

  onSnapshotTaken({ id }: NodeView): void {
    this.#give('snapshot', id);
  }

  onCommand({ id }: NodeView, { command: { command }, result, isFirst }: AppliedCommand): void {
    if (isFirst && result.ok && (command.op === 'OpenVote' || command.op === 'ProposeVote')) this.#give('proposal', id);
  }

  onProcess({ id, events }: Replica): void {
    events.subscribe((batch) => {
      for (const event of batch) {
        if (event.kind !== 'vote' || event.ended === undefined || this.#certified.has(event.proposal)) continue;
        this.#certified.add(event.proposal);
        this.#give('certificate', id);
      }
    });
  }

  #give(trigger: Trigger, node: NodeId): void {
    const jobs = this.#waiting.get(trigger);
    if (jobs === undefined) return;
    this.#waiting.delete(trigger);
    for (const job of jobs) job(node);
  }
}
