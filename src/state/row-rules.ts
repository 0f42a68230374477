import type { StoredBatch } from '../tasks/batches.ts';
import { type CommandOutcome, type ApplyContext, refused } from './apply-context.ts';
import type { Submission } from './work-fields.ts';

// When a batch takes rows, and when it is removed.

type Tables = Pick<ApplyContext, 'batches' | 'limits' | 'history'>;

export const unknownBatch = (id: string): CommandOutcome => refused('not_found', `there is no batch ${id}`);

/** Why there is no room for so many new batches. Ended ones make room with the next `Tick`. */
export const lackOfBatchRoom = ({ batches, limits }: Tables, count: number): CommandOutcome | undefined =>
  batches.busy + count > limits.maxBatches
    ? refused('overloaded', `${limits.maxBatches} batches are unfinished, which is the limit`)
    : undefined;

/** Why a submission of payloads can't go on with this batch. `closings`: the batch's, when the submission began. */
export function inputConflict(batch: StoredBatch, terms: string, total: number, closings: number): CommandOutcome | undefined {
  const { id, input, submitted } = batch;
  if (input?.terms !== terms) return refused('id_conflict', `batch ${id} was submitted with another type or other options`);
  if (total < submitted) return refused('id_conflict', `batch ${id} already has ${submitted} rows, and this list has only ${total}`);
  return closings === batch.closings ? undefined : refused('wrong_state', `batch ${id} was cancelled`);
}

/** A row with its exact cells. The options of a submission become the extras of its task. */
export const withCells = <Row extends Submission>(row: Row, cells = ''): Row =>
  cells === '' ? row : { ...row, options: { ...row.options, cells } };

/** Numbers the whole tasks that one command adds to batches. */
export class RowNumbers {
  readonly #tables: Tables;
  readonly #last = new Map<string, number>();

  constructor(tables: Tables) {
    this.#tables = tables;
  }

  next(id: string): number | CommandOutcome {
    const batch = this.#tables.batches.get(id);
    if (batch?.input !== undefined) return refused('id_conflict', `batch ${id} was submitted as payloads of one type`);
    const row = (this.#last.get(id) ?? batch?.submitted ?? 0) + 1;
    this.#last.set(id, row);
    return (row === 1 ? lackOfBatchRoom(this.#tables, this.#last.size) : undefined) ?? row;
  }
}

/** When the batch that has been idle longest is removed; 0 if there are too many. */
export function batchDueTs({ batches, limits, history }: Tables): number | undefined {
  const batch = batches.longestIdle;
  return batch && (batches.size > limits.maxBatches ? 0 : batch.changedTs + Math.max(limits.batchMs, history.keepMs));
}

export function expireBatches(context: ApplyContext): void {
  const { batches, limits, ts } = context;
  for (let removed = 0; removed < limits.maxMovesPerTick; removed++) {
    if (batches.longestIdle === undefined || (batchDueTs(context) ?? Infinity) > ts) return;
    batches.remove(batches.longestIdle);
  }
}
