/**
 * Limits on what a node accepts and stores. Anything beyond them is dropped and counted; the node's own writes beyond
 * them are rejected.
 */
export const gossipLimits = {
  /** With 200,000 agents a node needs about 80 MB for them. */
  keys: 200_000,
  keyLength: 160,
  /** A status is about 100 bytes. */
  valueBytes: 512,
  /** Concurrent values of one key. Beyond this, the lowest-ranking ones are dropped. */
  siblings: 4,
  /** Nodes in one version vector; equals the maximum number of members. */
  vectorNodes: 1024,
  /** Former members whose replaced writes a key's vector remembers. Each makes every update of the key larger. */
  formerWriters: 8,
  /** A flush starts at once when this many entries wait. */
  flushEntries: 512,
  batchEntries: 512,
  /** The size of a batch's message. Larger messages would delay others on the same connection. */
  batchBytes: 48 * 1024,
  /**
   * This node's updates that wait for a flush. Beyond this, the oldest are dropped from the queue. They stay in the
   * store, and other nodes notice the gap and ask.
   */
  pendingBytes: 32 * 1024 * 1024,
  /** Entries in one answer of anti-entropy; the next answer continues. */
  deltaEntries: 2048,
  /** Entries in the buckets that are sent if the cross-check finds a difference. They are merged in one turn. */
  bucketEntries: 4096,
  /** Dots in the version vectors of one answer. Each costs the receiver time. */
  deltaDots: 65_536,
  /**
   * Boots of one node whose values anti-entropy may bring; all former members together have the same limit. Each boot
   * adds a dot to every digest, and a liar could invent boots.
   */
  starts: 64,
  /**
   * How far the counters of other nodes in a batch may be ahead of the known ones. Without this limit, a made-up
   * counter would silence its owner permanently.
   */
  countersAhead: 2 ** 20,
  /** How far a timestamp may be ahead of this node's clock and still advance it. */
  driftMs: 500,
  /**
   * A tombstone that every member has seen may be dropped after this time, because no copy of the removed value is in
   * flight any more.
   */
  tombstoneMinMs: 60_000,
  /**
   * The longest time that tombstones are kept. A node that received no message for longer discards the other nodes'
   * values.
   */
  tombstoneMs: 24 * 3600 * 1000,
} as const;
