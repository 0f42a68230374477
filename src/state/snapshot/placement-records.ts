import { layoutField, type Placement } from '../placement.ts';
import type { RecordFields, SnapshotRecord } from './snapshot-fields.ts';

export const placementKinds = ['layout'] as const;

/** None before state version 5, which has the first command that writes one. */
export const placementRecords = ({ layout }: Placement): readonly SnapshotRecord[] =>
  layout === undefined ? [] : [['layout', layout.version, JSON.stringify(layout.value)]];

export function readLayout(placement: Placement, fields: RecordFields): void {
  placement.layout = { version: fields.number(), value: fields.field(layoutField) };
}
