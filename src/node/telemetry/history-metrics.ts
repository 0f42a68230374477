import type { HistoryStatus } from '../../history/history.ts';
import { positionsIn } from '../../history/stretches.ts';
import { family } from './work-metrics.ts';

const gauge = (name: string, help: string, value: number, labels = {}): string =>
  family(`history_${name}`, 'gauge', help, [[labels, value]]);

/** This node's history as Prometheus text. */
export const historyMetrics = ({ bytes, maxBytes, covered, gaps, cutTs, largestQueue = '', trouble }: HistoryStatus): string =>
  [
    gauge('bytes', 'Size of the history on this node', bytes),
    gauge('max_bytes', 'The setting history-bytes', maxBytes),
    gauge('records', 'Records that this node covers', positionsIn(covered)),
    gauge('missing_records', 'Records in the gaps of this node', positionsIn(gaps)),
    gauge('cut', '1 if records were deleted early for lack of room; queue writes most', Number(cutTs !== undefined), {
      queue: largestQueue,
    }),
    gauge('write_failing', "1 while this node can't write its history", Number(trouble !== undefined)),
  ].join('');
