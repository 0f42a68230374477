import { agreedText } from '../../contract/agreement.ts';
import type { rowAnswer, rowsAnswer } from '../../contract/answers/batches.ts';
import { exactCells } from '../../contract/exact-cells.ts';
import type { ViewOf } from '../../contract/view.ts';
import { jsonIn } from '../../core/parse-json.ts';
import type { Gap } from '../../history/queries.ts';
import type { NodeService } from '../../node/service.ts';
import { isRowOf, type StoredBatch } from '../../tasks/batches.ts';
import type { HistoryRecord } from '../../tasks/history-records.ts';
import { idOfRow, lastInGroup, reusedFromOf, rowGroup, rowOf } from '../../tasks/rows.ts';
import type { StoredTask } from '../../tasks/stored-task.ts';
import { durationMsOf, isDisputed, isFailure, type Task } from '../../tasks/task.ts';
import { costOfRow } from '../../tasks/usage.ts';
import { gapsView } from '../history-views.ts';
import type { ReadBounds } from '../past/task-records.ts';
import { shownJson } from '../text.ts';
import { amountsView, maxPageText, weightOfTask } from '../views.ts';

type Caller = Parameters<NodeService['history']['lookup']>[2];

interface FoundRow {
  readonly task: StoredTask;
  readonly isArchived: boolean;
  readonly weight: number;
}

/** The rows `first <= row <= last`, which arrive in any order. If they outgrow a page, `last` falls. */
class RowWindow {
  readonly rows = new Map<number, FoundRow>();
  readonly #first: number;
  #last: number;
  #weight = 0;

  constructor(first: number, last: number) {
    this.#first = first;
    this.#last = last;
  }

  get last(): number {
    return this.#last;
  }

  get isComplete(): boolean {
    return this.rows.size > this.#last - this.#first;
  }

  /** A later end replaces an earlier one, but nothing replaces a task of the state. */
  takes(task: Task): boolean {
    const row = rowOf(task) ?? 0;
    return row >= this.#first && row <= this.#last && this.rows.get(row)?.isArchived !== false;
  }

  put(task: StoredTask, isArchived: boolean): void {
    const row = rowOf(task) ?? 0;
    const weight = weightOfTask(task);
    this.#drop(row);
    this.rows.set(row, { task, isArchived, weight });
    this.#weight += weight;
    while (this.#weight > maxPageText && this.#last > this.#first) this.#drop(this.#last--);
  }

  /** The end of a task that was retried is not its outcome, even if the history has no later one. */
  onRetried(id: string): void {
    for (const [row, { task, isArchived }] of this.rows) if (isArchived && task.id === id) this.#drop(row);
  }

  #drop(row: number): void {
    this.#weight -= this.rows.get(row)?.weight ?? 0;
    this.rows.delete(row);
  }
}

interface RowRange {
  readonly after: number;
  readonly limit: number;
  /** Spares the history the large parts of other rows. */
  readonly isWanted?: (summary: Task) => boolean;
}

/** Reads rows up to the end of their group at most: from the state, and what that lacks from the history. */
export async function readRows(node: NodeService, batch: StoredBatch, { after, limit, isWanted }: RowRange, caller?: Caller) {
  const window = new RowWindow(after + 1, Math.min(after + limit, lastInGroup(after + 1), batch.submitted));
  const readState = (): void => {
    for (const task of node.state().tasks.rowsFrom(batch, after + 1)) {
      if ((rowOf(task) ?? 0) > window.last) return;
      window.put(task, false);
    }
  };
  readState();
  const where = (record: HistoryRecord): boolean =>
    record.kind === 'end'
      ? isRowOf(batch, record.task) && window.takes(record.task) && isWanted?.(record.task) !== false
      : record.kind === 'retried';
  const visit = (record: HistoryRecord): 'next' => {
    if (record.kind === 'retried') window.onRetried(record.id);
    else if (record.kind === 'end' && where(record)) window.put(record.task, true);
    return 'next';
  };
  const lookup = { key: rowGroup(batch.id, after + 1), order: 'oldest', full: true, since: batch.createdTs, where } as const;
  const gaps: readonly Gap[] = window.isComplete ? [] : (await node.history.lookup(lookup, visit, caller)).gaps;
  // A row may have been revived meanwhile.
  if (node.state().batches.get(batch.id)?.revivals !== batch.revivals) readState();
  return { rows: window.rows, last: window.last, gaps };
}

export const cursorAfter = (row: number, { submitted }: StoredBatch): string | undefined => (row < submitted ? String(row) : undefined);

interface RowsQuery extends RowFilter {
  readonly cursor: number;
  readonly changes?: boolean;
  readonly limit: number;
}

/** Finds the change that a row has ended with, if any. */
export type ChangeOfRow = (node: NodeService, row: StoredTask, bounds: ReadBounds) => Promise<ViewOf<typeof rowAnswer>['change']>;

export async function pageOfRows(
  node: NodeService,
  batch: StoredBatch,
  { state, search, cursor: after, limit, changes = false }: RowsQuery,
  caller: ReadBounds,
  changeOfRow: ChangeOfRow,
): Promise<ViewOf<typeof rowsAnswer>> {
  const { rows, last, gaps } = await readRows(node, batch, { after, limit: (state ?? search) === undefined ? limit : Infinity }, caller);
  const isWanted = rowTestOf({ state, search });
  const items: ViewOf<typeof rowAnswer>[] = [];
  let row = after;
  while (row < last && items.length < limit) {
    const task = rows.get(++row)?.task;
    if (!isWanted(task)) continue;
    if (task === undefined) items.push({ row, id: batch.input && idOfRow(batch.id, row), state: 'missing' });
    else items.push(changes ? { ...rowView(row, task), change: await changeOfRow(node, task, caller) } : rowView(row, task));
  }
  return { items, cursor: cursorAfter(row, batch), gaps: gapsView(gaps) };
}

function rowView(row: number, task: StoredTask): ViewOf<typeof rowAnswer> {
  const { id, state, attempt: attempts } = task;
  const spent = costOfRow(task);
  return {
    row,
    id,
    state,
    payload: shownJson(task.payload),
    cells: task.extras?.cells === undefined ? undefined : exactCells.safeParse(jsonIn(task.extras.cells)).data,
    model: task.extras?.model,
    result: task.result === undefined ? undefined : shownJson(task.result),
    error: task.error ?? (isFailure(state) && task.cancelReason !== 'client' ? task.history.at(-1)?.reason : undefined),
    agreed: task.extras?.agreed,
    pickedBy: task.extras?.pickedBy,
    disputed: isDisputed(task) || undefined,
    attempts,
    durationMs: durationMsOf(task),
    usage: spent && amountsView(spent),
    reusedFrom: reusedFromOf(task),
  };
}

interface RowFilter {
  readonly state?: string | undefined;
  readonly search?: string | undefined;
}

/** No one types a cell's line breaks, no-break spaces or decomposed accents. */
const folded = (text: string): string => text.normalize('NFKC').toLowerCase().replaceAll(/\s+/g, ' ');

/** Returns the test of a row, which gets undefined for a missing row. */
function rowTestOf({ state, search }: RowFilter): (task: Task | undefined) => boolean {
  const wanted = search === undefined ? undefined : folded(search).trim();
  return (task) => {
    if (task === undefined) return (state ?? 'missing') === 'missing' && wanted === undefined;
    if (state === 'disputed' ? !isDisputed(task) : (state ?? task.state) !== task.state) return false;
    return wanted === undefined || contains(cellsOf(task), wanted);
  };
}

const cellsOf = ({ payload, result = 'null', error, extras = {} }: Task): readonly unknown[] => [
  shownJson(payload),
  shownJson(result),
  error,
  agreedText(extras),
];

/** Looks only at values, because every row has the names of the columns. */
function contains(value: unknown, wanted: string): boolean {
  if (value === undefined || value === null) return false;
  if (typeof value === 'object') return Object.values(value).some((each) => contains(each, wanted));
  return folded(typeof value === 'string' ? value : JSON.stringify(value)).includes(wanted);
}
