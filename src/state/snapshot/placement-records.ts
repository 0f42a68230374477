import { nodeId } from '../../core/ids.ts';
import { modes } from '../../placement/policy.ts';
import { layoutField, type Placement } from '../placement.ts';
import type { RecordFields, SnapshotRecord } from './snapshot-fields.ts';

export const placementKinds = ['layout', 'autopilot', 'exchange'] as const;

/** None before state version 5, which has the first command that writes one. */
export const placementRecords = ({ layout, autopilot, exchanges }: Placement): readonly SnapshotRecord[] => [
  ...(layout === undefined ? [] : [['layout', layout.version, JSON.stringify(layout.value)]]),
  ...(autopilot === undefined ? [] : [['autopilot', autopilot.mode, autopilot.replaceAfterMs, autopilot.stableForMs]]),
  ...exchanges.map((each) => ['exchange', each.old, each.new, each.ts]),
];

export function readPlacement(placement: Placement, kind: (typeof placementKinds)[number], fields: RecordFields): void {
  if (kind === 'layout') placement.layout = { version: fields.number(), value: fields.field(layoutField) };
  else if (kind === 'autopilot')
    placement.autopilot = { mode: fields.word(modes), replaceAfterMs: fields.number(), stableForMs: fields.number() };
  else placement.exchanges = [...placement.exchanges, { old: nodeId(fields.text()), new: nodeId(fields.text()), ts: fields.number() }];
}
