import type { NodeId } from '../core/ids.ts';
import type { SealedBatch } from './batch.ts';
import type { OutgoingGossip } from './messages.ts';

/**
 * The reasons for not accepting a message. The first five are not faults. `flood` means that its sender or origin has
 * spent its budget.
 */
export const refusals = ['duplicate', 'ahead', 'full', 'other_version', 'stranger', 'flood', 'forged', 'malformed', 'spoofed'] as const;
export type GossipRefusal = (typeof refusals)[number];

/**
 * The result of handling a message. Only `taken` messages are forwarded. `rejected` means that a node is at fault,
 * which was counted.
 */
export type GossipVerdict =
  | { readonly type: 'taken' }
  | { readonly type: 'ignored'; readonly why: GossipRefusal }
  | { readonly type: 'rejected'; readonly why: GossipRefusal };

/** A node that sent what no honest node sends. */
export interface Suspect {
  readonly node: NodeId;
  readonly why: GossipRefusal;
}

/** The outstanding work. Nothing in it needs the disk; the driver stores the count of starts before the first write. */
export interface GossipReady {
  /** This node's batches, which the carrier sends to all members. */
  readonly batches: readonly SealedBatch[];
  readonly messages: readonly OutgoingGossip[];
  /** The keys whose values may have changed. */
  readonly changed: ReadonlySet<string>;
  /** Nodes that have misbehaved. Each node is reported at most once a second. */
  readonly suspects: readonly Suspect[];
}
