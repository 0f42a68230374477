import type { LogIndex, NodeId, Term } from '../core/ids.ts';
import type { ProgressState } from '../raft/progress.ts';
import { maxFrameMembers } from './limits.ts';
import { type FieldReader, nodeNameIn } from './reader.ts';

/** A leader's view of how far each member has come. */
export interface Replication {
  readonly leader: NodeId;
  readonly term: Term;
  readonly commitIndex: LogIndex;
  readonly lastIndex: LogIndex;
  readonly members: readonly {
    readonly node: NodeId;
    readonly state: ProgressState;
    readonly match: LogIndex;
    /** Time since the first entry that it lacks was committed. */
    readonly lagMs: number;
    readonly silentMs: number;
  }[];
}

export const replicationFields = ({ leader, term, commitIndex, lastIndex, members }: Replication): readonly unknown[] => [
  leader,
  term,
  commitIndex,
  lastIndex,
  members.map(({ node, state, match, lagMs, silentMs }) => [node, state, match, lagMs, silentMs]),
];

export const readReplication = (r: FieldReader): Replication => ({
  leader: nodeNameIn(r),
  term: r.int(),
  commitIndex: r.int(),
  lastIndex: r.int(),
  members: r.list(maxFrameMembers, (i) => ({
    node: nodeNameIn(i),
    state: i.oneOf(['probe', 'replicate', 'snapshot']) ?? 'probe',
    match: i.int(),
    lagMs: i.int(),
    silentMs: i.int(),
  })),
});
