import type { NodeId } from '../core/ids.ts';
import type { SealedBatch } from './batch.ts';
import type { BucketHashes } from './buckets.ts';
import type { GossipEntry } from './entry.ts';
import type { StreamDigest } from './streams.ts';

/** New updates of one origin, sent by it or forwarded. */
export interface BatchMessage {
  readonly type: 'batch';
  readonly batch: SealedBatch;
  /** Set by the receiver's carrier if it won't forward the batch. It is not sent. */
  readonly isLastHop?: boolean;
}

/** The writes that the sender has. The receiver answers with what is missing. */
export interface DigestMessage {
  readonly type: 'digest';
  readonly have: StreamDigest;
  readonly buckets: BucketHashes;
  /** The log index of the configuration that the sender has applied. */
  readonly epoch: number;
  /** True if this digest is itself an answer. Then the receiver answers with a delta only. */
  readonly isAnswer: boolean;
}

/** Like a digest, but only for the streams it names. Sent when a batch reveals a gap. */
export interface NeedMessage {
  readonly type: 'need';
  readonly have: StreamDigest;
}

/** The current values among a node's writes of one boot, from the counter after `after` up to `upTo`. */
export interface Range {
  readonly node: NodeId;
  readonly after: number;
  readonly upTo: number;
}

export interface DeltaMessage {
  readonly type: 'delta';
  /**
   * The ranges of writes that this message covers completely. Each range has its start, because an answer may arrive
   * late: the receiver may have restarted and lost what it had when it asked.
   */
  readonly ranges: readonly Range[];
  readonly entries: readonly (readonly [key: string, entry: GossipEntry])[];
  /**
   * A bitmap of the buckets that are complete. The receiver removes other keys in them whose writes the sender has
   * seen.
   */
  readonly whole: number;
  /** True if there is more; the receiver asks again. */
  readonly isPart: boolean;
}

export type GossipMessage = BatchMessage | DigestMessage | NeedMessage | DeltaMessage;

/** A message to one member over a direct link. */
export interface OutgoingGossip {
  readonly to: NodeId;
  readonly message: Exclude<GossipMessage, BatchMessage>;
}
