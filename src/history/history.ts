import { addToCount } from '../core/collections.ts';
import type { NodeId } from '../core/ids.ts';
import { call, type Routine } from '../storage/routine.ts';
import { Damage } from '../storage/storage-error.ts';
import type { HistoryRecord } from '../tasks/history-records.ts';
import type { RecordStretch, TimedStretch } from '../wire/history-block.ts';
import type { HistoryCoverage } from '../wire/history.ts';
import { mostCounted } from './block-head.ts';
import { BlockStore } from './block-store.ts';
import { Copier } from './copier.ts';
import { coverageAt, coveredBy, gapsAt } from './coverage.ts';
import { Drafts } from './drafts.ts';
import { HistoryExchange } from './exchange.ts';
import { HistoryWriter } from './history-writer.ts';
import type { HistoryContext, HistoryPorts } from './ports.ts';
import type { Gap } from './queries.ts';
import { overlapsOf } from './stretches.ts';

export interface HistoryStatus {
  /** With the records that are not written yet. */
  readonly bytes: number;
  readonly maxBytes: number;
  readonly covered: readonly TimedStretch[];
  readonly gaps: readonly Gap[];
  /** For lack of room, the records up to this time are deleted although they are not too old. */
  readonly cutTs: number | undefined;
  readonly largestQueue: string | undefined;
  readonly isErasing: boolean;
  readonly trouble: string | undefined;
}

/**
 * One node's history of tasks (docs/decisions/0057-history-beside-the-state.md). It takes the records that `apply`
 * makes, writes them in blocks, and copies from its peers what it has missed. Nothing that it does or fails to do
 * changes the state, and `apply` never waits for it.
 */
export class TaskHistory {
  readonly #context: HistoryContext;
  readonly #historyWriter: HistoryWriter;
  readonly #exchange: HistoryExchange;
  readonly #copier: Copier;
  #lookAtMs = 0;

  constructor(ports: HistoryPorts) {
    this.#context = { ...ports, store: new BlockStore(ports), drafts: new Drafts(ports.limits) };
    this.#historyWriter = new HistoryWriter(this.#context);
    this.#exchange = new HistoryExchange(this.#context, this.#historyWriter);
    this.#copier = new Copier(this.#context, this.#exchange, this.#historyWriter);
  }

  /** Takes the records of commands that were just applied. */
  take(records: readonly HistoryRecord[]): void {
    const { drafts, limits, timers } = this.#context;
    const before = drafts.bytes;
    drafts.add(records);
    if (before < limits.flushBytes && drafts.bytes >= limits.flushBytes) timers.defer(() => this.#historyWriter.work());
  }

  tick(): void {
    const { state, clock, limits } = this.#context;
    if (state().history.to === 0 || clock.monotonicMs() < this.#lookAtMs) return;
    this.#lookAtMs = clock.monotonicMs() + limits.lookMs;
    this.#historyWriter.work();
    this.#copier.look();
  }

  onFrame(from: NodeId, frame: Uint8Array): void {
    this.#exchange.onFrame(from, frame);
  }

  whenFlushed(done: () => void): void {
    this.#historyWriter.whenFlushed(done);
  }

  /** Drops all records, because they came from a state that was wrong. */
  onWrongState(): void {
    const { drafts, state } = this.#context;
    drafts.remove(drafts.all);
    if (state().history.to > 0) this.#historyWriter.markDamaged('the state of this node was wrong');
  }

  /** It needs no flush: the next start applies the log again. */
  stop(): void {
    this.#copier.stop();
    this.#exchange.stop();
    this.#historyWriter.stop();
  }

  /** Runs one of the routines of `reads.ts` or `coverage.ts`. */
  *read<T>(routine: (context: HistoryContext) => Routine<T>): Routine<T> {
    yield* this.#historyWriter.opened();
    try {
      return yield* routine(this.#context);
    } catch (error) {
      if (error instanceof Damage) this.#historyWriter.markDamaged(error.message, 'damaged');
      throw error;
    }
  }

  /** A member that is heard and has records of these gaps. If there is one, this node copies them at once. */
  *holderOf(gaps: readonly RecordStretch[]): Routine<NodeId | undefined> {
    const [holder] = [...(yield* this.#exchange.survey())].find(([, { covered }]) => overlapsOf(gaps, covered).length > 0) ?? [];
    if (holder !== undefined) this.#copier.begin();
    return holder;
  }

  *coverage(): Routine<HistoryCoverage> {
    yield* this.#historyWriter.opened();
    return coverageAt(this.#context);
  }

  /** The databases that were moved aside, by their names in the data directory. */
  *movedAside(): Routine<readonly string[]> {
    return yield* call<readonly string[]>((done) => this.#context.engine.listAside(done));
  }

  /** One of the `staying` nodes that lacks records which the `leaving` one has, as far as both are heard. */
  *dependentOn(own: NodeId, leaving: NodeId, staying: readonly NodeId[]): Routine<NodeId | undefined> {
    if (this.#context.state().history.to === 0) return undefined;
    const all = (yield* this.#exchange.survey()).set(own, yield* this.coverage());
    const going = all.get(leaving)?.covered ?? [];
    return staying.find((node) => overlapsOf(all.get(node)?.gaps ?? [], going).length > 0);
  }

  /** Until the database is open, all its records count as a gap. */
  status(): HistoryStatus {
    const { store, drafts, state, logTs, limits } = this.#context;
    const { floor } = store.control;
    const queues = new Map<string, number>();
    for (const { mainQueue, bytes } of store.heads) if (mainQueue !== '') addToCount(queues, mainQueue, bytes);
    return {
      bytes: store.bytes + drafts.bytes,
      maxBytes: limits.maxBytes,
      covered: coveredBy(this.#context),
      gaps: gapsAt(this.#context),
      cutTs: floor.cause === 'room' && floor.ts > state().history.horizonAt(logTs()) ? floor.ts : undefined,
      largestQueue: mostCounted(queues),
      isErasing: this.#historyWriter.isErasing,
      trouble: this.#historyWriter.trouble,
    };
  }
}
