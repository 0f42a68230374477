const kibibyte = 2 ** 10;
const mebibyte = 2 ** 20;

/** The sizes and times of a node's history. The simulator makes them small. */
export const usualHistoryLimits = {
  /** The setting `history-bytes`. */
  maxBytes: 2048 * mebibyte,
  /** So much stays when the history yields to the log. */
  sparedBytes: 256 * mebibyte,
  /** A block ends at either. Larger ones make a lookup slower; smaller ones need more heads in memory. */
  blockBytes: 128 * kibibyte,
  blockRecords: 1024,
  /** Blocks that enter the index together, at most 64. Until then their hashes are in memory. */
  shelfBlocks: 64,
  /** A lookup reads one of so many parts of the index, at most 256. Neither number may change for a database. */
  buckets: 256,
  /** Records are written when they have waited so long, or have this size together. */
  flushMs: 10_000,
  flushBytes: 4 * mebibyte,
  /** Further records are dropped, which makes a gap. */
  maxWaitingBytes: 64 * mebibyte,
  /** A snapshot waits so long for the records before it. */
  snapshotWaitMs: 5000,
  /** Pause between two looks for work. */
  lookMs: 1000,
  /** Pause after a failure of the disk, and between two searches for the same gap. */
  retryMs: 10_000,
  /** Time for a peer to tell its ranges, and to send a block. */
  surveyMs: 1000,
  fetchMs: 10_000,
  copiedBytesPerSecond: 8 * mebibyte,
  /** Records stay on the disk so much longer than `keepMs`, so that many go at once. Reads don't see them. */
  overdueMs: 600_000,
  /** Pause between two checks of all blocks. */
  checkMs: 86_400_000,
  /** Summaries that one page examines. */
  maxExamined: 20_000,
};

export type HistoryLimits = Readonly<typeof usualHistoryLimits>;
