import type { NodeId } from '../core/ids.ts';
import { bootOf, maxBoot, numberOf, type VersionVector, vectorOf } from './dot.ts';
import type { GossipEntry, WriterRole } from './entry.ts';
import { gossipLimits } from './limits.ts';

/** A write as its node sends it. The writer is always the batch's origin. */
export interface Update {
  readonly key: string;
  readonly counter: number;
  /** The other nodes' writes that the writer had seen. Its own counter is in the dot. */
  readonly vector: VersionVector;
  readonly stamp: number;
  readonly generation: number;
  readonly role: WriterRole;
  readonly value: Uint8Array | undefined;
}

export interface BatchHeader {
  readonly origin: NodeId;
  /** The log index of the configuration that the origin has applied. */
  readonly epoch: number;
  /** The first and last counter, both of one boot. The batch has the newest write of each key in this range. */
  readonly low: number;
  readonly high: number;
  /** The time of creation, by the origin's hybrid clock. */
  readonly stamp: number;
  readonly count: number;
}

/** A batch as it is sent. The origin signs the bytes, and nodes forward them unchanged. */
export interface SealedBatch {
  readonly header: BatchHeader;
  /** The signed bytes: the header and the encoded updates. */
  readonly bytes: Uint8Array;
  readonly signature: Uint8Array;
}

/** The encoding and signatures that gossip needs. This folder is pure, so it receives them. */
export interface Sealer {
  seal(header: BatchHeader, updates: readonly Update[]): SealedBatch;
  /** True if the origin in the header signed the bytes. */
  isGenuine(batch: SealedBatch): boolean;
  /** Decodes the updates and checks `gossipLimits`; `undefined` if the bytes are malformed. */
  open(batch: SealedBatch): readonly Update[] | undefined;
}

/** True if the numbers in the header are possible. The content may still be wrong. */
export const isPlausible = ({ low, high, count }: BatchHeader): boolean =>
  numberOf(low) > 0 &&
  low <= high &&
  bootOf(low) === bootOf(high) &&
  bootOf(high) >= 1 &&
  bootOf(high) <= maxBoot &&
  count >= 1 &&
  count <= gossipLimits.batchEntries;

/**
 * True if the header describes these updates, and no vector names a node twice. Peers reject an entry with such a
 * vector, and blame the honest node that passes it on.
 */
export function isOfHeader(updates: readonly Update[], { origin, low, high, count }: BatchHeader): boolean {
  let last = low - 1;
  for (const { counter, vector } of updates) {
    if (counter <= last || !namesOnce(vector, origin)) return false;
    last = counter;
  }
  return updates.length === count && last === high;
}

const namesOnce = (vector: VersionVector, origin: NodeId): boolean =>
  vector.length === 0 || new Set([origin, ...vector.map(({ node }) => node)]).size === vector.length + 1;

/** The entry that an update of this node makes. */
export function entryOf(node: NodeId, { counter, vector, stamp, generation, role, value }: Update): GossipEntry {
  const dot = { node, counter };
  return { vector: vector.length === 0 ? [dot] : vectorOf([...vector, dot]), siblings: [{ dot, stamp, generation, role, value }] };
}
