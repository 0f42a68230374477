import type { NodeId } from '../../core/ids.ts';
import { majority } from '../../core/quorum.ts';
import type { Replica } from '../../replica/replica.ts';
import { family, type Sample } from './work-metrics.ts';

/** Longer than a pause of a healthy node, and than a round trip. */
const missingAfterMs = 3000;

/** The node's region as a label, with which queries group its other metrics. */
export const regionMetric = (region: string | undefined): string =>
  family('region_info', 'gauge', 'Always 1, with the region of this node as a label', [[{ region: region ?? '(none)' }, 1]]);

/** How the members keep up. Only the leader knows that, so the other nodes have no such series. */
export function replicationMetrics({ leadership, raft }: Replica, nameOf: (node: NodeId) => string | undefined): string {
  if (raft.role !== 'leader') return '';
  const { members } = leadership.replication();
  const { voters } = raft.configuration;
  const heard = members.filter(({ node, silentMs }) => voters.includes(node) && silentMs < missingAfterMs).length;
  const lags = members.map(({ node, lagMs }): Sample => [{ member: nameOf(node) ?? node }, lagMs / 1000]);
  return [
    family('replication_lag_seconds', 'gauge', 'Time since the oldest entry that the member lacks was committed', lags),
    family('voters_missing', 'gauge', 'Voters that this leader has not heard for 3 s', [[{}, voters.length - heard]]),
    family('voters_margin', 'gauge', 'Further voters that may be lost before writes stop', [[{}, heard - majority(voters.length)]]),
  ].join('');
}
