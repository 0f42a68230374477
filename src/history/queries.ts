import type { HistoryRecord, RecordPosition, RecordOf } from '../tasks/history-records.ts';
import type { Task, TaskState } from '../tasks/task.ts';
import type { TimedStretch } from '../wire/history-block.ts';

/** Records that the log has made, and that a node lacks although it should keep them. */
export type Gap = TimedStretch;

/** The part of the history that a read looks at, and how. */
export interface Reach {
  readonly order: 'oldest' | 'newest';
  /** Times of records: `since <= ts < until`. */
  readonly since?: number | undefined;
  readonly until?: number | undefined;
  /** It begins after this position. */
  readonly cursor?: RecordPosition | undefined;
  /** Otherwise the reader may get summaries. */
  readonly full: boolean;
}

export interface EndFilter {
  readonly state?: readonly TaskState[] | undefined;
  readonly queue?: string | undefined;
  readonly type?: string | undefined;
  readonly agent?: string | undefined;
  readonly label?: readonly (readonly [name: string, value: string])[] | undefined;
  readonly correlation?: string | undefined;
  readonly batch?: string | undefined;
  readonly prefix?: string | undefined;
  readonly search?: string | undefined;
  readonly retried?: boolean | undefined;
}

export interface EndScan extends Reach, EndFilter {
  /** It ends with a cursor once it has examined about so many summaries. */
  readonly maxExamined?: number;
}

/** A read of the records with a key: the id of their task, or a group (`groupsOfRecord`). */
export interface Lookup extends Reach {
  readonly key: string;
  /** Chooses records. It may get their summaries, so that the large parts of others need not be read. */
  readonly where?: (summary: HistoryRecord) => boolean;
}

/** Takes one record after the other. With `stop`, this one was the last. */
export type RecordVisitor = (record: HistoryRecord) => 'next' | 'stop';
/** The same for ends. `sequel`: what became of a failure afterwards. */
export type EndVisitor = (end: RecordOf<'end'>, sequel: Sequel | undefined) => 'next' | 'stop';

/** A failed task was revived or replaced by a copy, or else a person has dismissed it. */
export type Sequel = 'retried' | 'dismissed';

/** A dismissed task may still be retried, and that counts, whichever record is read first. */
export const sequelOf = ({ settled }: RecordOf<'retried'>, known: Sequel | undefined): Sequel =>
  settled !== undefined && settled.copy === undefined && known !== 'retried' ? 'dismissed' : 'retried';

export interface ReadOutcome {
  /** For the next read; undefined if nothing is left. */
  readonly cursor: RecordPosition | undefined;
  /** Those that the read has passed, oldest first. */
  readonly gaps: readonly Gap[];
}

/** The test of a task for all fields of a filter but `retried`. */
export function testOf({
  state,
  queue,
  type,
  agent,
  label = [],
  correlation,
  batch,
  prefix = '',
  search,
}: EndFilter): (task: Task) => boolean {
  const part = search?.toLowerCase();
  return (task) =>
    (state === undefined || state.includes(task.state)) &&
    (queue === undefined || queue === task.queue) &&
    (type === undefined || type === task.type) &&
    (agent === undefined || agent === task.agent) &&
    (correlation === undefined || correlation === task.extras?.correlation) &&
    (batch === undefined || batch === task.extras?.batch) &&
    task.id.startsWith(prefix) &&
    label.every(([name, value]) => task.extras?.labels?.[name] === value) &&
    (part === undefined || task.id.toLowerCase().includes(part) || task.extras?.title?.toLowerCase().includes(part) === true);
}
