import { type Copies, reportKinds } from '../copies.ts';
import type { RecordFields, SnapshotRecord } from './snapshot-fields.ts';

export const copyRecords = (copies: Copies): readonly SnapshotRecord[] =>
  reportKinds.flatMap((kind) => {
    const report = copies.get(kind);
    return report === undefined ? [] : [['copy', kind, report.ts, report.index, report.stateHash, report.tookMs, report.ageMs]];
  });

export function readCopy(copies: Copies, fields: RecordFields): void {
  const kind = fields.word(reportKinds);
  copies.set(kind, {
    ts: fields.number(),
    index: fields.number(),
    stateHash: fields.text(),
    tookMs: fields.number(),
    ageMs: fields.number(),
  });
}
