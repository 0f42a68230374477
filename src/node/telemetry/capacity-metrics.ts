import type { Replica } from '../../replica/replica.ts';
import type { TransportStats } from '../../transport/reports.ts';
import { stateMemory } from '../disk/disk-space.ts';
import { bucketsOf, family } from './work-metrics.ts';

/** The metrics from which `quorate plan` computes how much more load the cluster can take. */
export function capacityMetrics(replica: Replica, { bytesSent }: TransportStats): string {
  const memory = stateMemory(replica.state);
  const { keys, limits } = replica.state;
  const keysFill = Math.max(keys.size / limits.maxKeys, keys.text / limits.maxKeyText);
  const written = bucketsOf(replica.requests.writeDurations, {});
  return [
    family('write_duration_seconds', 'histogram', "Time from the arrival of a client's write until this node has applied it", written),
    family('peer_bytes_sent_total', 'counter', 'Bytes sent to peers', [[{}, bytesSent]]),
    family('state_bytes', 'gauge', 'Approximate memory of the replicated state', [[{}, memory.bytes]]),
    family('state_limit_bytes', 'gauge', 'Memory of the state above which new keys and tasks are rejected', [[{}, memory.limitBytes]]),
    family('keys_fill_ratio', 'gauge', 'Used part of the limit on the number of keys or on their text, whichever is more', [
      [{}, keysFill],
    ]),
    family('start_time_seconds', 'gauge', 'Unix time at which this process began', [[{}, performance.timeOrigin / 1000]]),
    family('uptime_seconds', 'gauge', 'Time since this process began', [[{}, performance.now() / 1000]]),
  ].join('');
}
