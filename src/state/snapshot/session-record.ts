import { TransientMap } from '../../core/transient-map.ts';
import { weightOfResult } from '../results.ts';
import type { Answered, Session } from '../sessions.ts';
import { RecordFields, readStoredResult, type SnapshotRecord, type SnapshotValue, writeResult } from './snapshot-fields.ts';

/** A record ends once its results have this weight, to keep records small. */
const resultsPerRecord = 256;

export function* writeSession({ id, nonce, by, lastTs, acked, results }: Session): Generator<SnapshotRecord, void, undefined> {
  // Copied first, because the session may change before all its records are read.
  const all = [...results];
  yield ['session', id, nonce, lastTs, acked, ...(by === undefined ? [] : [by])];
  let some: SnapshotValue[] = [];
  let weight = 0;
  for (const numbered of all) {
    some.push(writeAnswered(numbered));
    weight += weightOfResult(numbered[1].result);
    if (weight < resultsPerRecord) continue;
    yield ['results', id, some];
    some = [];
    weight = 0;
  }
  if (some.length > 0) yield ['results', id, some];
}

export const readSession = (fields: RecordFields): Session => ({
  id: fields.number(),
  nonce: fields.text(),
  lastTs: fields.number(),
  acked: fields.number(),
  by: fields.maybe((each) => each.text()),
  results: new TransientMap<number, Answered>(),
  weight: 0,
});

export function readResults(fields: RecordFields, session: Session | undefined): void {
  if (session === undefined || fields.number() !== session.id) throw new RangeError('a results record must follow its session');
  fields.each((item) => {
    const seq = item.number();
    const result = readStoredResult(new RecordFields(item.list()));
    session.weight += weightOfResult(result);
    session.results.set(seq, { result, checksum: item.maybe((each) => each.number()) });
  });
}

const writeAnswered = ([seq, { result, checksum }]: readonly [number, Answered]): SnapshotValue => [
  seq,
  writeResult(result),
  ...(checksum === undefined ? [] : [checksum]),
];
