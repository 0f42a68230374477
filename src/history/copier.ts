import type { NodeId } from '../core/ids.ts';
import { type Routine, runRoutine } from '../storage/routine.ts';
import type { RecordStretch } from '../wire/history-block.ts';
import type { HistoryCoverage } from '../wire/history.ts';
import { gapsAt } from './coverage.ts';
import type { HistoryExchange } from './exchange.ts';
import type { HistoryWriter } from './history-writer.ts';
import type { HistoryContext } from './ports.ts';
import { overlapsOf } from './stretches.ts';

type Phase = { readonly is: 'idle' | 'copying' | 'stopped' } | { readonly is: 'resting'; readonly untilMs: number };

/**
 * Fills a node's gaps from its peers, the newest records first. The quota needs no care here: once it is reached, the
 * floor rises above the remaining gaps.
 */
export class Copier {
  readonly #context: HistoryContext;
  readonly #exchange: HistoryExchange;
  readonly #historyWriter: HistoryWriter;
  #phase: Phase = { is: 'idle' };

  constructor(context: HistoryContext, exchange: HistoryExchange, historyWriter: HistoryWriter) {
    this.#context = context;
    this.#exchange = exchange;
    this.#historyWriter = historyWriter;
  }

  look(): void {
    if (this.#phase.is !== 'resting' || this.#context.clock.monotonicMs() >= this.#phase.untilMs) this.begin();
  }

  /** Begins to copy if there is a gap, also if the last search was only a moment ago. */
  begin(): void {
    const { clock, limits, heard, logger } = this.#context;
    if (this.#phase.is === 'copying' || this.#phase.is === 'stopped' || !this.#hasGaps || heard().length === 0) return;
    this.#phase = { is: 'copying' };
    runRoutine(this.#copy(), (outcome) => {
      if (!('value' in outcome)) logger.warn({ err: outcome.error }, 'the history could not be copied');
      if (this.#phase.is === 'copying')
        this.#phase = this.#hasGaps ? { is: 'resting', untilMs: clock.monotonicMs() + limits.retryMs } : { is: 'idle' };
    });
  }

  stop(): void {
    this.#phase = { is: 'stopped' };
  }

  get #hasGaps(): boolean {
    return gapsAt(this.#context).length > 0;
  }

  *#copy(): Routine<void> {
    const { drafts, limits } = this.#context;
    yield* this.#historyWriter.opened();
    if (!this.#hasGaps) return;
    const all = yield* this.#exchange.survey();
    const willing = new Map(all);
    for (let next = this.#choose(willing); next !== undefined; next = this.#choose(willing)) {
      // The records of the log need the rest of the room.
      if (this.#phase.is === 'stopped' || drafts.bytes >= limits.maxWaitingBytes / 2) return;
      const block = yield* this.#exchange.fetch(next.peer, next);
      if (block === undefined) willing.delete(next.peer);
      else drafts.addCopy(block);
      if (drafts.bytes >= limits.flushBytes && this.#historyWriter.trouble === undefined)
        yield (resume) => this.#historyWriter.whenFlushed(resume);
    }
    const [highest] = [...all.values()].map(({ floor }) => floor).toSorted((a, b) => b.position - a.position);
    if (highest !== undefined && willing.size === all.size) this.#historyWriter.retention.offer(highest);
    this.#historyWriter.work();
    // The log can't make these records again, and their source may soon be removed.
    yield (resume) => this.#historyWriter.whenFlushed(resume);
  }

  /** The newest missing records that a peer has. */
  #choose(peers: ReadonlyMap<NodeId, HistoryCoverage>): (RecordStretch & { readonly peer: NodeId }) | undefined {
    const gaps = gapsAt(this.#context);
    const offers = [...peers].flatMap(([peer, { covered }]) => overlapsOf(gaps, covered).map(({ from, to }) => ({ from, to, peer })));
    return offers.toSorted((a, b) => b.to - a.to)[0];
  }
}
