import { isTaskId } from '../core/ids.ts';
import type { Routine } from '../storage/routine.ts';
import { groupsOfRecord, type HistoryRecord, type RecordPosition } from '../tasks/history-records.ts';
import { isTerminal, taskStates } from '../tasks/task.ts';
import { type Block, type RunChoice, sortsOf, type TimedStretch } from '../wire/history-block.ts';
import { type BlockHead, mayHaveNames } from './block-head.ts';
import { gapsAt } from './coverage.ts';
import type { HistoryContext } from './ports.ts';
import {
  type EndScan,
  type EndVisitor,
  type Gap,
  type Lookup,
  type Reach,
  type ReadOutcome,
  type RecordVisitor,
  type Sequel,
  sequelOf,
  testOf,
} from './queries.ts';
import { byPosition } from './stretches.ts';

/** A block on the disk, or in memory. */
type Source = BlockHead | Block;

/** Reading a block counts as examining so many summaries, besides its own. */
const blockPrice = 50;

/** The history as it was when a read began, within that read's reach. */
class View {
  readonly heads: readonly BlockHead[];
  readonly drafts: readonly Block[];
  readonly #context: HistoryContext;
  readonly #isReversed: boolean;
  readonly #bounds: TimedStretch;
  readonly #gaps: Gap[];

  constructor(context: HistoryContext, { order, since = 0, until = Infinity, cursor }: Reach) {
    const { store, drafts, state, logTs } = context;
    const { history } = state();
    this.#context = context;
    this.#isReversed = order === 'newest';
    const [after = -1, before = Infinity] = this.#isReversed ? [undefined, cursor] : [cursor, undefined];
    const firstTs = Math.max(since, history.horizonAt(logTs()) + 1);
    this.#bounds = { from: Math.max(history.from, after + 1), to: Math.min(history.to, before), firstTs, lastTs: until - 1 };
    this.heads = store.heads.filter((head) => this.#reaches(head));
    this.drafts = store.newIn(drafts.all.filter((draft) => this.#reaches(draft)));
    this.#gaps = gapsAt(context).filter((gap) => this.#reaches(gap));
  }

  #reaches({ from, to, firstTs, lastTs }: TimedStretch): boolean {
    const bounds = this.#bounds;
    return to > bounds.from && from < bounds.to && lastTs >= bounds.firstTs && firstTs <= bounds.lastTs;
  }

  /** These blocks and the drafts, in the order of the read. */
  sources(heads: readonly BlockHead[]): readonly Source[] {
    const all = [...heads, ...this.drafts].toSorted(byPosition);
    return this.#isReversed ? all.toReversed() : all;
  }

  /** The visible records of a source, in the order of the read. A block that can't be read is a gap. */
  *recordsOf(source: Source, full: boolean, choice: RunChoice): Routine<readonly HistoryRecord[]> {
    const { store, state } = this.#context;
    const block = 'records' in source ? source : yield* store.read(source, full, choice);
    if (block === undefined && source.to > store.control.floor.position) this.#gaps.push(source);
    const { history } = state();
    const { from, to, firstTs, lastTs } = this.#bounds;
    const isWithin = ({ position, ts }: HistoryRecord): boolean => position >= from && position < to && ts >= firstTs && ts <= lastTs;
    const visible = block?.records.filter((record) => isWithin(record) && !history.isErased(record)) ?? [];
    return this.#isReversed ? visible.toReversed() : visible;
  }

  /** The outcome of a read that has ended with this position, or has seen everything. */
  endAt(cursor: RecordPosition | undefined): ReadOutcome {
    const gaps = this.#gaps.filter(({ from, to }) => cursor === undefined || (this.#isReversed ? to > cursor : from <= cursor));
    const isLast = cursor === (this.#isReversed ? this.#bounds.from : this.#bounds.to - 1);
    return { cursor: isLast ? undefined : cursor, gaps: gaps.toSorted(byPosition) };
  }

  endAfter({ from, to }: Source): ReadOutcome {
    return this.endAt(this.#isReversed ? from : to - 1);
  }
}

/** Visits the records with a key. */
export function* lookUp(context: HistoryContext, lookup: Lookup, visit: RecordVisitor): Routine<ReadOutcome> {
  const { key, full, where } = lookup;
  const view = new View(context, lookup);
  const isGroup = !isTaskId(key);
  const isWanted = (record: HistoryRecord): boolean =>
    (isGroup ? groupsOfRecord(record).includes(key) : record.id === key) && where?.(record) !== false;
  for (const source of view.sources(yield* context.store.withKeys(view.heads, [key]))) {
    // The pieces of one task may fill hundreds of blocks, of which a reader wants few.
    const hasPieces = 'sorts' in source && (source.sorts & sortsOf(['output', 'file'])) !== 0;
    if (full && hasPieces && where !== undefined && !(yield* view.recordsOf(source, false, { key })).some(isWanted)) continue;
    for (const record of yield* view.recordsOf(source, full, { key }))
      if (isWanted(record) && visit(record) === 'stop') return view.endAt(record.position);
  }
  return view.endAt(undefined);
}

/** Visits the ends that meet a filter. */
export function* scanEnds(context: HistoryContext, scan: EndScan, visit: EndVisitor): Routine<ReadOutcome> {
  const { state = taskStates.filter(isTerminal), maxExamined = context.limits.maxExamined } = scan;
  const view = new View(context, scan);
  const retries = new Retries(context);
  const sorts = sortsOf(state);
  const meets = testOf(scan);
  const sources = view.sources(view.heads.filter((head) => (head.sorts & sorts) !== 0 && mayHaveNames(head, scan)));
  let examined = 0;
  for (const source of sources) {
    const records = yield* view.recordsOf(source, scan.full, { sorts });
    for (const end of records) {
      if (end.kind !== 'end' || !meets(end.task)) continue;
      const sequel = end.task.state === 'succeeded' ? undefined : yield* retries.follow(end);
      const isRetried = sequel === 'retried';
      if ((scan.retried ?? isRetried) === isRetried && visit(end, sequel) === 'stop') return view.endAt(end.position);
    }
    examined += blockPrice + ('records' in source ? 0 : records.length);
    if (examined >= maxExamined && source !== sources.at(-1)) return view.endAfter(source);
  }
  return view.endAt(undefined);
}

/**
 * Tells which ends were followed by a retry or a dismissal. It reads only the blocks that may have one for the ends in
 * question.
 */
class Retries {
  readonly #view: View;
  #unread: readonly Source[];
  /** The sequels and the position of the last one, by the id and the time of the end. */
  readonly #sequels = new Map<string, { readonly sequel: Sequel; readonly position: RecordPosition }>();

  constructor(context: HistoryContext) {
    this.#view = new View(context, { order: 'oldest', full: false });
    this.#unread = this.#view.sources(this.#view.heads.filter(({ retriedTs }) => retriedTs < Infinity));
  }

  *follow({ id, ts, position }: HistoryRecord): Routine<Sequel | undefined> {
    const isDue = (source: Source): boolean => source.to > position && ('records' in source || source.retriedTs <= ts);
    const due = this.#unread.filter(isDue);
    if (due.length > 0) this.#unread = this.#unread.filter((source) => !isDue(source));
    for (const source of due)
      for (const record of yield* this.#view.recordsOf(source, false, { sorts: sortsOf(['retried']) })) {
        if (record.kind !== 'retried') continue;
        const key = `${record.id} ${record.endedTs}`;
        const known = this.#sequels.get(key);
        this.#sequels.set(key, { sequel: sequelOf(record, known?.sequel), position: Math.max(record.position, known?.position ?? 0) });
      }
    const found = this.#sequels.get(`${id} ${ts}`);
    return found !== undefined && found.position > position ? found.sequel : undefined;
  }
}
