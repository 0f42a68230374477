import { agentId, taskId } from '../../core/ids.ts';
import { stepKinds, waitKinds } from '../../core/steps.ts';
import { amended, emptyLogbook, type Logbook } from '../../tasks/logbook.ts';
import { readSubmissionText } from '../work-fields.ts';
import { asNumber, asText, RecordFields, type SnapshotRecord, trimmed } from './snapshot-fields.ts';

/** One record for each entry, so that chunks stay small. In a snapshot they stand before the record of their task. */
export function* logbookRecords({
  steps,
  inbox,
  children,
  ends,
  retries,
  cleanUps,
  waits,
  isSuspended,
  pausedAfter,
  checkpoint,
  rewinds,
}: Logbook): Generator<SnapshotRecord> {
  yield ['logbook', 'rewinds', rewinds];
  for (const { name, kind, value, error, fence, startedTs, endedTs, seen, note } of steps)
    yield ['logbook', 'step', name, kind, value, error ?? null, fence, startedTs, endedTs, ...trimmed([seen ?? null, note ?? null])];
  for (const { name, value, ts } of inbox) yield ['logbook', 'signal', name, value, ts];
  for (const { id, spawn, seen } of children) yield ['logbook', 'child', id, spawn, ...trimmed([seen ?? null])];
  for (const { id, state, result, error, agent } of ends)
    yield ['logbook', 'end', id, state, result ?? null, error ?? null, ...trimmed([agent ?? null])];
  for (const { name, attempts, error } of retries) yield ['logbook', 'retry', name, attempts, error];
  for (const { step, submission, isSubmitted } of cleanUps) yield ['logbook', 'cleanup', step, submission, isSubmitted];
  for (const wait of waits)
    yield [
      'logbook',
      'wait',
      wait.name,
      wait.kind,
      wait.names,
      wait.fence,
      wait.startedTs,
      wait.untilTs ?? null,
      ...trimmed([wait.seen ?? null]),
    ];
  if (waits.length > 0 && !isSuspended) yield ['logbook', 'awake'];
  if (pausedAfter !== undefined) yield ['logbook', 'paused', pausedAfter];
  if (checkpoint !== undefined)
    yield ['logbook', 'checkpoint', checkpoint.value, checkpoint.fence, checkpoint.seq, checkpoint.steps, checkpoint.stay];
}

/** @throws RangeError if a record is malformed. */
export function readLogbook(records: readonly SnapshotRecord[]): Logbook {
  const all = <Entry>(part: string, read: (fields: RecordFields) => Entry): readonly Entry[] =>
    records.filter((record) => record[1] === part).map((record) => read(new RecordFields(record.slice(2))));
  const [rewinds = 0] = all('rewinds', asNumber);
  const waits = all('wait', (fields) => ({
    name: fields.text(),
    kind: fields.word(waitKinds),
    names: fields.texts(),
    fence: fields.number(),
    startedTs: fields.number(),
    untilTs: fields.maybe(asNumber),
    seen: fields.maybe(asNumber),
  }));
  const isSuspended = waits.length > 0 && !records.some((record) => record[1] === 'awake');
  const [pausedAfter] = all('paused', asNumber);
  const [checkpoint] = all('checkpoint', (fields) => ({
    value: fields.text(),
    fence: fields.number(),
    seq: fields.number(),
    steps: fields.number(),
    stay: fields.boolean(),
  }));
  const steps = all('step', (fields) => ({
    name: fields.text(),
    kind: fields.word(stepKinds),
    value: fields.text(),
    error: fields.maybe(asText),
    fence: fields.number(),
    startedTs: fields.number(),
    endedTs: fields.number(),
    seen: fields.maybe(asNumber),
    note: fields.maybe(asText),
  }));
  const inbox = all('signal', (fields) => ({ name: fields.text(), value: fields.text(), ts: fields.number() }));
  const children = all('child', (fields) => ({ id: taskId(fields.text()), spawn: fields.text(), seen: fields.maybe(asNumber) }));
  const ends = all('end', (fields) => ({
    id: taskId(fields.text()),
    state: fields.taskState(),
    result: fields.maybe(asText),
    error: fields.maybe(asText),
    agent: fields.maybe(() => agentId(fields.text())),
  }));
  const retries = all('retry', (fields) => ({ name: fields.text(), attempts: fields.number(), error: fields.text() }));
  const cleanUps = all('cleanup', (fields) => ({ step: fields.text(), submission: fields.text(), isSubmitted: fields.boolean() }));
  // A malformed one must fail here, and not in the `Tick` that submits it.
  for (const { submission } of cleanUps) readSubmissionText(submission);
  return amended(emptyLogbook, { steps, inbox, children, ends, retries, cleanUps, waits, isSuspended, pausedAfter, checkpoint, rewinds });
}
