import { type HistoryLimits, usualHistoryLimits } from '../../src/history/limits.ts';

/** So small that a few hundred tasks fill many blocks and shelves. */
export const tinyHistoryLimits: HistoryLimits = {
  ...usualHistoryLimits,
  maxBytes: 1_000_000,
  sparedBytes: 10_000,
  blockBytes: 3000,
  blockRecords: 12,
  shelfBlocks: 3,
  buckets: 2,
  flushMs: 1000,
  flushBytes: 8000,
  maxWaitingBytes: 200_000,
  lookMs: 250,
  retryMs: 2000,
  fetchMs: 1000,
  checkMs: 30_000,
  maxExamined: 200,
};

/** Every third node has a quota that it soon reaches. */
export const historyLimitsOf = (node: number): HistoryLimits =>
  node % 3 === 2 ? { ...tinyHistoryLimits, maxBytes: 20_000 } : tinyHistoryLimits;
