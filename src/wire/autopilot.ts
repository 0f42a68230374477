import type { NodeId } from '../core/ids.ts';
import { reasons, type Finding } from '../placement/finding.ts';
import { maxErrorLength } from '../state/bounds.ts';
import { maxFrameMembers } from './limits.ts';
import { type FieldReader, nodeNameIn } from './reader.ts';

/** The leader's latest finding, and the health of the voters and spares on which it rests. */
export interface AutopilotReport extends Finding {
  readonly members: readonly { readonly id: NodeId; readonly missedMs: number; readonly healthyMs: number }[];
}

export const autopilotFields = ({ reason, detail, members, exchange }: AutopilotReport): readonly unknown[] => [
  reason,
  detail.slice(0, maxErrorLength),
  members.map(({ id, missedMs, healthyMs }) => [id, missedMs, healthyMs]),
  ...(exchange === undefined ? [] : [exchange.old, exchange.new]),
];

export const readAutopilot = (r: FieldReader): AutopilotReport => ({
  reason: r.oneOf(reasons) ?? 'off',
  detail: r.text(maxErrorLength),
  members: r.list(maxFrameMembers, (i) => ({ id: nodeNameIn(i), missedMs: i.int(), healthyMs: i.int() })),
  ...r.optional(() => ({ exchange: { old: nodeNameIn(r), new: nodeNameIn(r) } })),
});
