import { failure, type FailureCode, QuorateError } from '../../core/errors.ts';
import { maxPayloadLength } from '../../state/bounds.ts';
import type { BatchState, RowCounts } from '../../tasks/batches.ts';
import type { FailedState, TaskState } from '../../tasks/task.ts';
import { inPath, jsonOf } from '../arguments.ts';
import { pause, pauseAfterLooks } from '../timers.ts';
import type { CallOptions, ReadOptions, TaskRecord, TaskSubmission, Usage, WriteOptions } from '../types.ts';
import { patientReadMs, type Requester } from './requester.ts';
import { ColumnFinder, feedRows, roomWaitMs, type TakenRows } from './row-feed.ts';

export interface BatchRecord extends Pick<TaskSubmission, 'prompt' | 'answerSchema'> {
  readonly id: string;
  readonly state: BatchState;
  readonly paused: boolean;
  /** The git repository and the base commit of its rows, if they are changes. */
  readonly source?: { readonly repository: string; readonly name: string; readonly commit?: string | undefined } | undefined;
  readonly type: string;
  readonly queue: string;
  /** The fields of its payloads, in the input's order. */
  readonly columns: readonly string[];
  /** The number format of each column in its workbook; empty for a column of text. */
  readonly formats?: readonly string[];
  /** The succeeded rows that have their answers from another batch. */
  readonly reused?: number;
  /** Its rows were submitted with their own ids and types. */
  readonly wholeTasks?: true;
  /** Rows of the input, and those that have become tasks. */
  readonly total: number;
  readonly submitted: number;
  /** The rows of the whole file, if the batch has only its first rows as a trial. */
  readonly trialOf?: number;
  /** The first 8 models that have answered its rows. */
  readonly models?: readonly string[];
  readonly counts: RowCounts;
  /** The waiting rows whose agents don't agree. Absent unless a row was submitted with `agree`. */
  readonly disputed?: number;
  /** Of all attempts. */
  readonly usage: Usage;
  /** The limit of `usage`. */
  readonly budget?: Usage;
  /** The gates that keep all its rows from starting until a person acts, such as a spent budget. */
  readonly waitsFor?: readonly { readonly gate: string; readonly detail: string; readonly next?: string }[];
  /** Failed attempts of the rows and their descendants. Absent if no attempt has failed. */
  readonly failedAttempts?: number;
  /** An example of the commonest error among the tasks that have failed last. Similar errors have the same `cause`. */
  readonly commonestError?: { readonly task: string; readonly error: string; readonly cause: string };
  readonly createdAt: string;
  readonly startAt?: string;
  readonly endedAt?: string;
}

export interface RowRecord extends Pick<TaskRecord, 'agreed' | 'pickedBy' | 'model'> {
  /** From 1. */
  readonly row: number;
  readonly id?: string;
  /** `missing`: it has ended, and neither the state nor the history has it. */
  readonly state: TaskState | 'missing';
  readonly payload?: unknown;
  /** The cells of a workbook that hold other values than the payload shows. `at` is the position in `columns`. */
  readonly cells?: readonly { readonly at: number; readonly value: number | boolean; readonly format?: string | undefined }[];
  readonly result?: unknown;
  readonly error?: string;
  /** Its agents don't agree, so it waits for `tasks.pick`. */
  readonly disputed?: true;
  readonly attempts?: number;
  /** Of its last attempt. */
  readonly durationMs?: number;
  /** Of all its attempts, retries and descendants. */
  readonly usage?: Usage;
  /** The task whose answer the row has taken instead of running. */
  readonly reusedFrom?: string;
}

export interface ChangedRows {
  readonly changed: number;
  readonly refused: readonly { readonly id?: string; readonly code: FailureCode; readonly detail: string }[];
}

type SharedFields = Omit<TaskSubmission, 'id' | 'payload'>;
type Abortable = Pick<CallOptions, 'signal'>;

interface SubmitOptions extends Abortable {
  /** The limit for all rows together, such as `{ usd: 20 }`. The task's own `budget` is for each row. */
  readonly batchBudget?: Usage;
}

/** Longest time between two looks at a batch that is awaited. */
const maxLookMs = 500;

const pathOf = (id: string, rest = ''): string => `/v1/batches/${inPath(id)}${rest}`;

export const batchCalls = (via: Requester) => ({
  /**
   * Submits a task for each payload, with the ids `ID-1`, `ID-2` and so on. It waits while the queue is full or no node
   * answers. A repeat submits only what is missing. @throws QuorateError `id_conflict` if earlier rows differ.
   */
  submit: (id: string, task: SharedFields, payloads: Iterable<unknown>, options: SubmitOptions = {}): Promise<BatchRecord> =>
    submit(via, id, task, [...payloads], options),
  get: (id: string, options: ReadOptions = {}): Promise<BatchRecord> => via.get(pathOf(id), options),
  /** The newest first. */
  list: (options: ReadOptions = {}): AsyncGenerator<BatchRecord> => via.list('/v1/batches', options),
  /** Waits until all rows have ended, however long it takes and even if nodes fail meanwhile. */
  async wait(id: string, { signal }: Abortable = {}): Promise<BatchRecord> {
    for (let looks = 0; ; looks++) {
      const batch = await via.patiently(signal, () => via.get<BatchRecord>(pathOf(id), { signal, timeoutMs: patientReadMs }));
      if (batch.state === 'ended') return batch;
      await pause(via.surroundings, pauseAfterLooks(looks, maxLookMs), signal, via.closed);
    }
  },
  /** The rows in their order. @throws QuorateError `unavailable` after the last one, if the history has gaps. */
  results: (id: string, { state, ...options }: ReadOptions & { readonly state?: RowRecord['state'] } = {}): AsyncGenerator<RowRecord> =>
    via.list(pathOf(id, '/rows'), options, { state }),
  /**
   * Requeues the rows in these states, by default the dead and expired ones. With `from`, these rows and the waiting
   * rows forget that step and all later steps.
   */
  retry: (
    id: string,
    { states, from, ...options }: WriteOptions & { readonly states?: readonly FailedState[]; readonly from?: string } = {},
  ): Promise<ChangedRows> => changeAll(via, pathOf(id, '/retry'), { states, from }, options),
  /** Cancels the unfinished rows, and stops a submission that is under way. */
  cancel: (id: string, options: WriteOptions = {}): Promise<ChangedRows> => changeAll(via, pathOf(id, '/cancel'), {}, options),
  /** Sets the limit for all rows together. All that the batch has spent counts. */
  setBudget: (id: string, budget: Usage, options: WriteOptions = {}): Promise<BatchRecord> =>
    via.send('PUT', pathOf(id, '/budget'), { budget }, options),
  pause: (id: string, options: WriteOptions = {}): Promise<BatchRecord> => via.send('POST', pathOf(id, '/pause'), {}, options),
  resume: (id: string, options: WriteOptions = {}): Promise<BatchRecord> => via.send('POST', pathOf(id, '/resume'), {}, options),
});

async function submit(
  via: Requester,
  id: string,
  task: SharedFields,
  payloads: readonly unknown[],
  { signal, batchBudget: budget }: SubmitOptions,
): Promise<BatchRecord> {
  const found = new ColumnFinder();
  for (const [at, payload] of payloads.entries()) {
    jsonOf(`payload of row ${at + 1}`, payload, maxPayloadLength);
    found.add(payload);
  }
  const send = (part: object): Promise<TakenRows & { readonly batch: BatchRecord }> =>
    via.patiently(signal, () => via.send('POST', pathOf(id, '/rows'), { ...part, task, budget }, { signal }, { wait: roomWaitMs }));
  let last: BatchRecord | undefined;
  for await (const { batch } of feedRows({ columns: found.columns, total: payloads.length, payloads }, send)) last = batch;
  if (last === undefined) throw new QuorateError(failure('invalid_argument', 'a batch needs at least one payload'));
  return last;
}

async function changeAll(via: Requester, path: string, body: object, options: WriteOptions): Promise<ChangedRows> {
  const refused: ChangedRows['refused'][number][] = [];
  let changed = 0;
  let cursor: string | undefined;
  do {
    // Each page is a request of its own.
    const idempotencyKey = options.idempotencyKey && [options.idempotencyKey, cursor].filter(Boolean).join('/');
    const page: ChangedRows & { readonly cursor?: string } = await via.send(
      'POST',
      path,
      { ...body, cursor },
      { ...options, idempotencyKey },
    );
    changed += page.changed;
    refused.push(...page.refused);
    cursor = page.cursor;
  } while (cursor !== undefined);
  return { changed, refused };
}
