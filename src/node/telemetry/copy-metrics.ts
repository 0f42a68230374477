import type { Copies } from '../../state/copies.ts';
import { family } from './work-metrics.ts';

/** The last copy and the last drill as Prometheus text. They are in the log, so every node says the same. */
export function copyMetrics(copies: Copies): string {
  const copy = copies.get('copy');
  const drill = copies.get('drill');
  const seconds = (name: string, help: string, ms = 0): string => family(`dr_last_${name}_seconds`, 'gauge', help, [[{}, ms / 1000]]);
  return [
    seconds('copy_timestamp', 'Unix time at which a snapshot file was last saved; 0 if never', copy?.ts),
    seconds('drill_timestamp', 'Unix time at which a drill last passed; 0 if never', drill?.ts),
    seconds('drill_duration', 'Duration of the last drill that passed', drill?.tookMs),
    seconds('drill_copy_age', 'Age of the copy in the last drill that passed', drill?.ageMs),
    family('dr_last_drill_failed', 'gauge', '1 if the last drill failed', [[{}, Number(copies.has('failure'))]]),
  ].join('');
}
