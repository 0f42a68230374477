import type { LogIndex } from '../../core/ids.ts';
import { permitMs } from '../../core/permit.ts';
import type { SnapshotRecord } from '../../state/snapshot/snapshot-fields.ts';
import type { ClusterState, Restoring } from '../../state/state.ts';
import type { Reply } from '../../wire/questions.ts';
import { decodeSnapshot } from '../../wire/snapshot.ts';
import type { Applier } from '../applier.ts';
import type { Divergence } from '../audit/divergence.ts';
import type { Context } from '../context.ts';
import { restoringForeign } from '../liars/contradictions.ts';
import type { LeaderQuestions } from '../requests/leader-questions.ts';
import type { Requests } from '../requests/requests.ts';
import type { SnapshotKeeper } from './snapshots.ts';

export interface StateRepairParts {
  readonly divergence: Divergence;
  readonly applier: Applier;
  readonly questions: LeaderQuestions;
  readonly requests: Requests;
  readonly snapshots: SnapshotKeeper;
  readonly leader: { leave(nowMs: number): void };
}

/** The leader's state while this node downloads it. */
interface Taking {
  /** Index of the leader's snapshot. Before the first chunk, the lowest acceptable index. */
  index: LogIndex;
  /** Number of the next chunk. */
  chunk: number;
  state: Restoring | undefined;
  /** The complete state, while this node applies its log up to the same index. */
  done: ClusterState | undefined;
  /** True while a reply is expected or being read. */
  isBusy: boolean;
}

/** The way back to the previous release. */
interface WayBack {
  /** When the node stops waiting for its restart. */
  readonly untilMs: number;
  phase: 'taking' | 'saving' | 'saved';
  /** The nodes whose state may be taken; any if undefined. */
  from?: readonly string[] | undefined;
}

type GivenState = Extract<Reply, { readonly kind: 'state' }>;

/** Records read at a time: a few milliseconds. */
const recordsPerSlice = 500;

const reason = "this node's state differs from all others and is being replaced; ask another node";
const backReason = 'this node is going back to the previous release; ask another node';

/**
 * Replaces a node's state with the leader's, if an audit found that only this node's state differs. Meanwhile the node
 * hands over leadership and rejects all requests, but keeps its log and its vote. It applies its own log up to the
 * index of the leader's snapshot, and continues from the leader's state.
 *
 * A node that goes back to the previous release does the same, because its snapshot may hold a wrong state. It then
 * saves the leader's state and applies nothing more, so that the previous release applies the rest of the log.
 */
export class StateRepair {
  /** The newest audit that made this node replace its state. */
  auditIndex: LogIndex = 0;
  readonly #context: Context;
  readonly #parts: StateRepairParts;
  readonly #onExchanged: () => void;
  #taking: Taking | undefined;
  #back: WayBack | undefined;

  /** @param onExchanged called when another state has replaced this node's. */
  constructor(context: Context, parts: StateRepairParts, onExchanged: () => void) {
    this.#context = context;
    this.#parts = parts;
    this.#onExchanged = onExchanged;
  }

  get isGoingBack(): boolean {
    return this.#back !== undefined;
  }

  /**
   * Begins the way back. Returns true once the node may be stopped. It needs one more entry in the log, because a
   * snapshot replaces only an older one. If the node is still running when a permit would end, it serves again.
   */
  goBack(from?: readonly string[]): boolean {
    const back = (this.#back ??= { untilMs: this.#context.clock.monotonicMs() + permitMs, phase: 'taking' });
    back.from = from;
    // At once, because the caller's entry may be applied before the next maintenance run.
    if (back.phase === 'taking' && !this.#parts.snapshots.isInstalling) this.#followBack(back);
    return back.phase === 'saved';
  }

  /** Called once per heartbeat interval. */
  maintain(): void {
    const { raft, clock } = this.#context;
    const { divergence, applier, snapshots, leader } = this.#parts;
    // A leader's snapshot is about to replace the state.
    if (snapshots.isInstalling) return;
    if (this.#back !== undefined) this.#followBack(this.#back);
    else if (this.#taking === undefined && divergence.audit.isOdd) this.#begin();
    const taking = this.#taking;
    if (taking === undefined) return;
    // It can't ask itself: it may have been elected meanwhile, and answers nothing before it has applied its whole log.
    if (raft.role === 'leader') leader.leave(clock.monotonicMs());
    else if (taking.done !== undefined && applier.index === taking.index) this.#end(taking, taking.done);
    else if (!taking.isBusy) this.#ask(taking);
  }

  /** Ends the repair, because a leader's snapshot has replaced the state. */
  onInstalled(): void {
    if (this.#back !== undefined) {
      this.#back.phase = 'taking';
      this.#taking = undefined;
    } else if (this.#taking !== undefined || this.#parts.divergence.audit.isOdd) {
      this.#context.history?.onWrongState();
      this.#resume();
    }
  }

  #followBack(back: WayBack): void {
    const { raft, clock } = this.#context;
    const { applier, requests, snapshots, leader } = this.#parts;
    if (clock.monotonicMs() >= back.untilMs) {
      this.#back = undefined;
      applier.stopAt(Infinity);
      return this.#resume();
    }
    if (back.phase === 'saving' && !applier.hasChangeWaiting && snapshots.takeStopped()) back.phase = 'saved';
    else if (back.phase === 'saving' && applier.hasChangeWaiting) back.phase = 'taking';
    if (back.phase !== 'taking') return raft.role === 'leader' ? leader.leave(clock.monotonicMs()) : undefined;
    if (this.#taking !== undefined) return undefined;
    requests.suspend(backReason);
    this.#taking = { index: applier.index + 1, chunk: 0, state: undefined, done: undefined, isBusy: false };
    return applier.stopAt(applier.index);
  }

  #begin(): void {
    const { applier, requests } = this.#parts;
    this.#context.logger.error({}, `STATE_DIVERGENCE: ${reason}`);
    this.auditIndex = this.#parts.divergence.audit.own?.index ?? 0;
    requests.suspend(reason);
    this.#taking = { index: applier.index, chunk: 0, state: undefined, done: undefined, isBusy: false };
    applier.stopAt(applier.index);
  }

  #ask(taking: Taking): void {
    taking.isBusy = true;
    this.#parts.questions.ask({ kind: 'state', index: taking.index, chunk: taking.chunk }, (reply) => {
      if (this.#taking !== taking) return;
      // A question is sent again to a new leader, which may have the release that this node leaves.
      if (reply.kind === 'state' && this.#back?.from?.includes(this.#context.raft.leader ?? '') !== false) this.#take(taking, reply);
      else taking.isBusy = false;
    });
  }

  #take(taking: Taking, { index, chunk, chunks, data }: GivenState): void {
    const { applier } = this.#parts;
    if (index !== taking.index || taking.state === undefined) {
      // This is the first chunk, or the leader has a newer snapshot.
      if (index < applier.index) return this.#startOver(taking);
      Object.assign(taking, { index, chunk: 0, state: restoringForeign(this.#context.applier.state.limits) });
      applier.stopAt(index);
    }
    if (chunk !== taking.chunk) return this.#ask(taking);
    const records = decodeSnapshot([data]);
    const next = (): void => {
      if (this.#taking !== taking || taking.state === undefined) return;
      try {
        if (!takeSome(taking.state, records)) return this.#context.turns.defer(next);
        taking.chunk++;
        if (taking.chunk === chunks) taking.done = taking.state.finish();
      } catch (error) {
        this.#context.logger.error({ err: error }, "the leader's state can't be read");
        return this.#startOver(taking);
      }
      return taking.done === undefined ? this.#ask(taking) : undefined;
    };
    return next();
  }

  /** Restarts the download with the next heartbeat interval. */
  #startOver(taking: Taking): void {
    Object.assign(taking, { chunk: 0, state: undefined, done: undefined, isBusy: false });
  }

  #end(taking: Taking, state: ClusterState): void {
    const { applier, snapshots } = this.#parts;
    // The leader can't change the members' epochs, which this node has verified itself, nor go beyond the log.
    const isAhead = state.index > applier.index || state.ts > applier.state.ts;
    if (isAhead || epochsOf(state) !== epochsOf(applier.state)) return this.#startOver(taking);
    if (this.#back !== undefined) {
      this.#taking = undefined;
      this.#back.phase = 'saving';
      applier.exchange(state, applier.index);
      return this.#onExchanged();
    }
    this.#context.history?.onWrongState();
    applier.exchange(state);
    snapshots.renew();
    this.#resume();
    this.#context.logger.warn({ index: applier.index }, "this node has replaced its state with the leader's and serves requests again");
    return this.#onExchanged();
  }

  #resume(): void {
    this.#taking = undefined;
    this.#parts.divergence.audit.forget();
    this.#parts.requests.suspend(undefined);
  }
}

/** Returns true when all records are read. */
function takeSome(state: Restoring, records: Iterator<SnapshotRecord>): boolean {
  for (let taken = 0; taken < recordsPerSlice; taken++) {
    const record = records.next();
    if (record.done === true) return true;
    state.take(record.value);
  }
  return false;
}

const epochsOf = ({ epochs }: ClusterState): string => JSON.stringify([...epochs.all()]);
