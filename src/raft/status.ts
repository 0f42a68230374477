import type { LogIndex, NodeId, Term } from '../core/ids.ts';
import type { Configuration, Position } from './messages.ts';
import type { ProgressState } from './progress.ts';
import type { RejoinState } from './rejoin-state.ts';

export type Role = 'follower' | 'precandidate' | 'candidate' | 'leader';

export type ProposeResult =
  | { readonly ok: true; readonly index: LogIndex; readonly term: Term }
  | {
      readonly ok: false;
      readonly refused: 'not-leader' | 'busy' | 'transferring' | 'change-pending' | 'invalid-change';
      readonly reason?: string;
    };

/** The leader's view of one member. */
export interface MemberStatus {
  readonly match: LogIndex;
  readonly next: LogIndex;
  readonly state: ProgressState;
  readonly inflight: number;
  readonly pendingSnapshot: LogIndex;
  /** The next chunk of `pendingSnapshot` that the member needs. */
  readonly wantedChunk: number;
  /** Ticks since any bytes from the member arrived, or since this leader was elected. */
  readonly silentTicks: number;
  /** The member lost its disk and has not been readmitted: it neither votes nor counts. */
  readonly isRejoining: boolean;
}

export interface RaftStatus {
  readonly id: NodeId;
  readonly role: Role;
  readonly term: Term;
  readonly votedFor: NodeId | undefined;
  readonly leader: NodeId | undefined;
  readonly commitIndex: LogIndex;
  readonly appliedIndex: LogIndex;
  readonly firstIndex: LogIndex;
  readonly lastIndex: LogIndex;
  readonly configuration: Configuration;
  /** Whether this node has lost its disk or its log. */
  readonly rejoining: RejoinState;
  /** Index of the `rejoin` entry that readmitted this node, if that happened since its start. */
  readonly rejoinedAt: LogIndex | undefined;
  /** Where the log ends; on a node that lost its log, where the lost one ended. */
  readonly logEnd: Position;
  /** Each member, on a leader; otherwise empty. */
  readonly progress: ReadonlyMap<NodeId, MemberStatus>;
}
