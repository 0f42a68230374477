import type { HistoryFlaw } from '../storage/history-engine.ts';
import { call, type Routine, runRoutine } from '../storage/routine.ts';
import { Damage } from '../storage/storage-error.ts';
import type { HistoryRecord } from '../tasks/history-records.ts';
import type { Block } from '../wire/history-block.ts';
import { withoutErased } from './coverage.ts';
import type { HistoryContext } from './ports.ts';
import { HistoryRetention } from './retention.ts';
import { Sweeper } from './sweeper.ts';

/** The state of the database. Until the log has made a record, there is none. */
type Phase =
  | { readonly is: 'unopened' | 'open' }
  /** It is opened again at that time. If it has a flaw, it is moved aside first. */
  | { readonly is: 'failed' | HistoryFlaw; readonly why: string; readonly retryAtMs: number };

/** A caller that waits until this draft and those before it are written. */
interface FlushWait {
  readonly draft: Block;
  readonly end: () => void;
}

/**
 * The only writer of a node's history. It does one job at a time, the most urgent first. No failure here stops the
 * node: records that can't be written become a gap.
 */
export class HistoryWriter {
  readonly retention: HistoryRetention;
  readonly #context: HistoryContext;
  readonly #sweeper: Sweeper;
  #phase: Phase = { is: 'unopened' };
  #activity: 'idle' | 'busy' | 'stopped' = 'idle';
  /** When no record waited, or a flush began. */
  #flushedMs: number;
  /** A database that is damaged from its start must not be replaced without a pause. */
  #replacedMs = -Infinity;
  readonly #flushWaits = new Set<FlushWait>();
  readonly #openWaits: (() => void)[] = [];

  constructor(context: HistoryContext) {
    this.#context = context;
    this.retention = new HistoryRetention(context);
    this.#sweeper = new Sweeper(context);
    this.#flushedMs = context.clock.monotonicMs();
  }

  /** Why nothing is written at present. */
  get trouble(): string | undefined {
    return 'why' in this.#phase ? this.#phase.why : this.#context.space().isShort ? 'the disk is short of space' : undefined;
  }

  get isErasing(): boolean {
    return this.#phase.is !== 'unopened' && (this.#sweeper.isErasing || this.#context.store.hasLeftovers);
  }

  get #flaw(): HistoryFlaw | undefined {
    const { is } = this.#phase;
    return is === 'damaged' || is === 'wrong' ? is : undefined;
  }

  get #isOpening(): boolean {
    return this.#phase.is === 'unopened' || (this.#phase.is === 'damaged' && this.#phase.retryAtMs <= this.#context.clock.monotonicMs());
  }

  /** Waits until it is known which records the disk has. */
  *opened(): Routine<void> {
    if (!this.#isOpening || this.#context.state().history.to === 0) return;
    yield (resume) => {
      this.#openWaits.push(resume);
      this.work();
    };
  }

  /** Calls back once the records so far are durable, or when the disk has had its time for them. */
  whenFlushed(done: () => void): void {
    const { drafts, timers, limits } = this.#context;
    const draft = drafts.all.at(-1);
    if (draft === undefined || this.trouble !== undefined) return done();
    const end = (): void => {
      cancel();
      this.#flushWaits.delete(wait);
      done();
    };
    const wait = { draft, end };
    const cancel = timers.after(limits.snapshotWaitMs, end);
    this.#flushWaits.add(wait);
    return this.work();
  }

  /** Has the database moved aside. All its records become a gap, but for those that are salvaged. */
  markDamaged(why: string, flaw: HistoryFlaw = 'wrong'): void {
    if (flaw === 'damaged' && this.#flaw !== undefined) return;
    const { store, clock, limits, logger } = this.#context;
    logger.error(
      { why, flaw },
      'the history of this node is moved aside; the node salvages what it can, and copies the rest from other nodes',
    );
    this.#phase = { is: flaw, why, retryAtMs: flaw === 'wrong' ? clock.monotonicMs() : this.#replacedMs + limits.retryMs };
    store.forget();
  }

  stop(): void {
    this.#activity = 'stopped';
    for (const { end } of this.#flushWaits) end();
  }

  /** Does all jobs that are due. */
  work(): void {
    const job = this.#activity === 'idle' ? this.#nextJob() : undefined;
    if (job === undefined) return;
    this.#activity = 'busy';
    runRoutine(job, (outcome) => {
      if (this.#activity === 'stopped') return;
      this.#activity = 'idle';
      if (!('value' in outcome)) this.#onFailure(outcome.error);
      // The job may have brought back some of what `condemn` has forgotten.
      if (this.#flaw !== undefined) this.#context.store.forget();
      if (!this.#isOpening) for (const resume of this.#openWaits.splice(0)) resume();
      for (const { draft, end } of this.#flushWaits) if (!this.#context.drafts.all.includes(draft)) end();
      this.work();
    });
  }

  #onFailure(error: unknown): void {
    const { clock, limits, logger } = this.#context;
    const is = this.#flaw ?? 'failed';
    if (error instanceof Damage && is === 'failed') return this.markDamaged(error.message, 'damaged');
    this.#phase = { is, why: String(error), retryAtMs: clock.monotonicMs() + limits.retryMs };
    return logger.warn({ err: error }, "the history can't be written: check the disk");
  }

  #nextJob(): Routine<void> | undefined {
    const { store, drafts, clock, limits } = this.#context;
    const nowMs = clock.monotonicMs();
    if (drafts.all.length === 0) this.#flushedMs = nowMs;
    if (this.#phase.is === 'open' && drafts.all.some(({ records }) => this.#contradicts(records[0])))
      this.markDamaged('it belongs to another log');
    if ('retryAtMs' in this.#phase && nowMs < this.#phase.retryAtMs) return undefined;
    if (this.#phase.is !== 'open') return this.#flaw === undefined ? this.#open() : this.#moveAside(this.#flaw);
    const deletion = this.retention.nextJob();
    if (deletion !== undefined) return deletion;
    const isWanted = this.#flushWaits.size > 0 || drafts.bytes >= limits.flushBytes || nowMs >= this.#flushedMs + limits.flushMs;
    if (isWanted && drafts.all.length > 0 && this.trouble === undefined) return this.#flush();
    if (!store.isIndexed) return store.index();
    if (this.#sweeper.isErasing) return this.#sweeper.erase();
    if (store.hasLeftovers) return store.reclaim();
    return this.#sweeper.isCheckDue ? this.#sweeper.check() : undefined;
  }

  /** True if the store has another record at this position, as when a lone node's log was put back from a copy. */
  #contradicts(record: HistoryRecord | undefined): boolean {
    if (record === undefined) return false;
    const { store } = this.#context;
    const { floor } = store.control;
    return record.ts > (record.position < floor.position ? floor.ts : (store.headAt(record.position)?.lastTs ?? Infinity));
  }

  *#moveAside(flaw: HistoryFlaw): Routine<void> {
    const { engine, clock } = this.#context;
    const phase = this.#phase;
    yield* call<void>((done) => engine.moveAside(flaw, done));
    this.#replacedMs = clock.monotonicMs();
    if (this.#phase === phase) this.#phase = { is: 'unopened' };
  }

  *#open(): Routine<void> {
    const { store, clusterId, formerIds } = this.#context;
    const phase = this.#phase;
    yield* store.open(clusterId, formerIds);
    if (this.#phase === phase) this.#phase = { is: 'open' };
  }

  /** After a start, the log makes records again that the store has. They are skipped. */
  *#flush(): Routine<void> {
    const { store, drafts, state, clock } = this.#context;
    this.#flushedMs = clock.monotonicMs();
    const closed = drafts.close();
    const { history } = state();
    const blocks = store.newIn(closed).map((block) => withoutErased(block, history));
    if (blocks.length > 0) yield* store.add(blocks, history.erasedIndex);
    drafts.remove(closed);
  }
}
