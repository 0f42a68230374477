import { taskId } from '../../core/ids.ts';
import { stepKinds } from '../../core/steps.ts';
import { amended, emptyLogbook, type Logbook } from '../../tasks/logbook.ts';
import { asNumber, asText, RecordFields, type SnapshotRecord } from './snapshot-fields.ts';

/** One record for each entry, so that chunks stay small. In a snapshot they stand before the record of their task. */
export function* logbookRecords({ steps, inbox, children, ends, wait, checkpoint, rewinds }: Logbook): Generator<SnapshotRecord> {
  yield ['logbook', 'rewinds', rewinds];
  for (const { name, kind, value, error, fence, startedTs, endedTs } of steps)
    yield ['logbook', 'step', name, kind, value, error ?? null, fence, startedTs, endedTs];
  for (const { name, value, ts } of inbox) yield ['logbook', 'signal', name, value, ts];
  for (const { id, spawn } of children) yield ['logbook', 'child', id, spawn];
  for (const { id, state, result, error } of ends) yield ['logbook', 'end', id, state, result ?? null, error ?? null];
  if (wait !== undefined) yield ['logbook', 'wait', wait.name, wait.kind, wait.names, wait.fence, wait.startedTs, wait.untilTs ?? null];
  if (checkpoint !== undefined)
    yield ['logbook', 'checkpoint', checkpoint.value, checkpoint.fence, checkpoint.seq, checkpoint.steps, checkpoint.stay];
}

/** @throws RangeError if a record is malformed. */
export function readLogbook(records: readonly SnapshotRecord[]): Logbook {
  const all = <Entry>(part: string, read: (fields: RecordFields) => Entry): readonly Entry[] =>
    records.filter((record) => record[1] === part).map((record) => read(new RecordFields(record.slice(2))));
  const [rewinds = 0] = all('rewinds', asNumber);
  const [wait] = all('wait', (fields) => ({
    name: fields.text(),
    kind: fields.word(['sleep', 'signal', 'join', 'race']),
    names: fields.texts(),
    fence: fields.number(),
    startedTs: fields.number(),
    untilTs: fields.maybe(asNumber),
  }));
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
  }));
  const inbox = all('signal', (fields) => ({ name: fields.text(), value: fields.text(), ts: fields.number() }));
  const children = all('child', (fields) => ({ id: taskId(fields.text()), spawn: fields.text() }));
  const ends = all('end', (fields) => ({
    id: taskId(fields.text()),
    state: fields.taskState(),
    result: fields.maybe(asText),
    error: fields.maybe(asText),
  }));
  return amended(emptyLogbook, { steps, inbox, children, ends, wait, checkpoint, rewinds });
}
