import { copyBytes, emptyBytes } from '../core/bytes.ts';
import type { Streak } from '../core/collections.ts';
import type { TaskId } from '../core/ids.ts';
import { logbookRecords, readLogbook } from '../state/snapshot/logbook-records.ts';
import { asAgent, asAmounts, asText, RecordFields, type SnapshotRecord } from '../state/snapshot/snapshot-fields.ts';
import { noOwnFields, readExtras, readTask, writeExtras, writeTask } from '../state/snapshot/task-record.ts';
import { type HistoryRecord, judgements, type RecordContent, type RecordOf, shortError } from '../tasks/history-records.ts';
import { StoredTask } from '../tasks/stored-task.ts';
import type { TaskExtras } from '../tasks/task.ts';
import { pack, unpack } from './pack.ts';

// The fields of records. The ends of a run are written together, with their shared fields once. Any other record is a
// run of one.

/** A run without its ids, in two parts. Most reads need only the first. */
interface PackedRun<Large = Uint8Array> {
  readonly summary: Uint8Array;
  readonly large: Large;
}

export const continuesRun = (before: HistoryRecord, record: HistoryRecord): boolean =>
  before.kind === 'end' && record.kind === 'end' && before.task.shared === record.task.shared && before.position + 1 === record.position;

export function packRun(run: Streak<HistoryRecord>): PackedRun {
  const [record] = run;
  const stamp = [record.position, record.ts, record.createdIndex, record.queue];
  const packed = (fields: SnapshotRecord, large: Uint8Array = emptyBytes): PackedRun => ({ summary: pack([...stamp, ...fields]), large });
  switch (record.kind) {
    case 'end':
      return packEnds(record, run);
    case 'attempt': {
      const { attempt, fence, agent, startedTs, reason, error, stack, usage } = record;
      const fields = [attempt, fence, agent, startedTs, reason, usage === undefined ? null : [...usage], shortError(error) ?? null];
      return packed(fields, pack([error ?? null, stack ?? null]));
    }
    case 'output':
      return packed([record.fence, record.offset, record.length], record.bytes);
    case 'file':
      return packed([record.fence, record.offset, record.length, record.name, record.sha256 ?? null], record.bytes);
    case 'retried':
      return packed([record.endedTs, record.group ?? null, ...(record.settled === undefined ? [] : [record.settled.copy ?? null])]);
    case 'review': {
      const { commit, verdict, who = null, token = null, revision = null, reason = null } = record;
      return packed([commit, verdict, who, token, revision], pack([reason]));
    }
    case 'landing':
      return packed([record.commit, record.note]);
    case 'dropped':
      return packed([]);
  }
}

/** A task has extras of its own only if they are not those of the one before. One with a stack or steps is alone. */
function packEnds({ position, ts, task: first }: RecordOf<'end'>, run: readonly HistoryRecord[]): PackedRun {
  const shared = writeTask(new StoredTask(noOwnFields, first.shared).with({ error: shortError(first.error) }));
  const summary: unknown[] = [position, ts, first.fence, shared];
  const logbook = first.extras?.logbook && [...logbookRecords(first.extras.logbook)];
  const large = [first.error ?? null, first.extras?.stack ?? null, logbook ?? null];
  let before: TaskExtras | undefined;
  for (const record of run) {
    if (record.kind !== 'end') continue;
    const { place, fence, extras, payload, result } = record.task;
    summary.push(place, fence - first.fence, extras === before ? null : writeExtras(withStack(extras, undefined) ?? {}, 0));
    large.push(payload, result ?? null);
    before = extras;
  }
  return { summary: pack(summary), large: pack(large) };
}

const withStack = (extras: TaskExtras | undefined, stack: string | undefined): TaskExtras | undefined =>
  extras?.stack === stack ? extras : { ...extras, stack };

/** @throws RangeError unless the bytes are a list. */
export function unpackFields(bytes: Uint8Array): RecordFields {
  const list = unpack(bytes);
  if (!Array.isArray(list)) throw new RangeError('a value of the history is not a list');
  return new RecordFields(list);
}

/** The ends of a run, or `only` that of one id. Without the large part they are summaries. @throws RangeError */
export function unpackEnds(ids: readonly TaskId[], run: PackedRun<Uint8Array | undefined>, only: string | undefined): HistoryRecord[] {
  const fields = unpackFields(run.summary);
  const large = run.large && unpackFields(run.large);
  const position = fields.number();
  const ts = fields.number();
  const firstFence = fields.number();
  const first = readTask(new RecordFields(fields.list().slice(1)));
  const error = large?.maybe(asText) ?? first.error;
  const stack = large?.maybe(asText);
  const logbook = large?.maybe(() => readLogbook(large.list().filter((entry) => Array.isArray(entry))));
  const { shared, createdIndex, queue } = error === first.error ? first : first.with({ error });
  const records: HistoryRecord[] = [];
  let unread: SnapshotRecord | undefined;
  let extras: TaskExtras | undefined;
  for (const [at, id] of ids.entries()) {
    const place = fields.number();
    const fence = firstFence + fields.number();
    unread = fields.maybe(() => fields.list()) ?? unread;
    const payload = large?.text() ?? '';
    const result = large?.maybe(asText);
    if (only !== undefined && id !== only) continue;
    if (unread !== undefined) extras = withStack(readExtras(new RecordFields(unread)).extras, stack);
    unread = undefined;
    const task = new StoredTask(
      { id, place, payload, digest: '', extras: logbook === undefined ? extras : { ...extras, logbook }, fence, result },
      shared,
    );
    records.push({ position: position + at, ts, id, createdIndex, queue, kind: 'end', task });
  }
  return records;
}

type SingleKind = Exclude<HistoryRecord['kind'], 'end'>;

/** @throws RangeError */
export function unpackSingle(kind: SingleKind, id: TaskId, { summary, large }: PackedRun<Uint8Array | undefined>): HistoryRecord {
  const fields = unpackFields(summary);
  return {
    position: fields.number(),
    ts: fields.number(),
    id,
    createdIndex: fields.number(),
    queue: fields.text(),
    ...contentIn(kind, fields, large),
  };
}

function contentIn(kind: SingleKind, fields: RecordFields, large: Uint8Array | undefined): RecordContent {
  // A copy, because a view would keep its whole block in memory.
  const piece = () => ({ fence: fields.number(), offset: fields.number(), length: fields.number(), bytes: copyBytes(large ?? emptyBytes) });
  switch (kind) {
    case 'attempt': {
      const holder = { attempt: fields.number(), fence: fields.number(), agent: asAgent(fields), startedTs: fields.number() };
      const reason = fields.text();
      const usage = fields.maybe(asAmounts);
      const texts = large === undefined ? fields : unpackFields(large);
      return { kind, ...holder, reason, error: texts.maybe(asText), stack: texts.maybe(asText), usage };
    }
    case 'output':
      return { kind, ...piece() };
    case 'file':
      return { kind, ...piece(), name: fields.text(), sha256: fields.maybe(asText) };
    case 'retried': {
      const retry = { kind, endedTs: fields.number(), group: fields.maybe(asText) };
      return fields.isAtEnd ? retry : { ...retry, settled: { copy: fields.maybe(asText) } };
    }
    case 'review': {
      const commit = fields.text();
      const verdict = fields.word(judgements);
      const who = fields.maybe(asText);
      const token = fields.maybe(asText);
      const revision = fields.maybe(asText);
      return { kind, commit, verdict, who, token, revision, reason: large && unpackFields(large).maybe(asText) };
    }
    case 'landing':
      return { kind, commit: fields.text(), note: fields.text() };
    case 'dropped':
      return { kind };
  }
}
