import type { FrameRecord } from '../../src/byzantine/channel/records.ts';
import type { EpochConfiguration } from '../../src/byzantine/epoch.ts';
import type { NodeId, Term } from '../../src/core/ids.ts';
import type { Random } from '../../src/core/random.ts';
import type { Position } from '../../src/raft/messages.ts';
import type { NodeKeys } from '../../src/replica/audit/log-head.ts';

/** A member's key in the wrong hands, and what that member knows: in a simulated world, or beside real daemons. */
export interface Liar {
  readonly id: NodeId;
  readonly clusterId: string;
  readonly clusterTag: number;
  readonly keys: Pick<NodeKeys, 'sign' | 'verify'>;
  /** The other members. */
  readonly others: readonly NodeId[];
  readonly term: Term;
  readonly leader: NodeId | undefined;
  /** An entry that the others have, at or near the end of the log. */
  readonly end: Position;
  /** Sessions that it has read in the log. A simulated liar has only those of other nodes, which it may not use. */
  readonly sessions: Iterable<number>;
  readonly unixMs: number;
  readonly random: Random;
  /** Limit of the things in a flood. */
  readonly most: number;
}

/** A liar beside real daemons. Simulated ones lie in votes by changing the frames of their nodes. */
export interface VotingLiar extends Liar {
  /** The voters at the founding. */
  readonly voters: EpochConfiguration;
  /** Speaks in votes, with valid MACs. */
  vote(...records: readonly FrameRecord[]): void;
}

/** Makes frames for all other nodes. `round` counts the calls. */
export type Lie<Teller extends Liar = Liar> = (liar: Teller, round: number) => readonly Uint8Array[];
