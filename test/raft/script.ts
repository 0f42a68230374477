// Messages with which a test plays all peers of one node.

import type { NodeId } from '../../src/core/ids.ts';
import type { RaftOptions } from '../../src/raft/config.ts';
import { configurationOf } from '../../src/raft/configuration.ts';
import { encodeConfigurationChange, type MemberChange } from '../../src/raft/configuration-change.ts';
import type {
  AppendEntries,
  AppendEntriesResponse,
  Entry,
  HardState,
  Heartbeat,
  HeartbeatResponse,
  RequestVoteResponse,
  SnapshotMeta,
} from '../../src/raft/messages.ts';
import type { Raft } from '../../src/raft/raft.ts';
import { type Disk, drain, makeRaft, n1, n2, n3 } from '../support/raft/network.ts';

export const three = [n1, n2, n3];

export const hardState = (fields: Partial<HardState> = {}): HardState => ({
  currentTerm: 0,
  votedFor: undefined,
  commitIndex: 0,
  rejoining: 0,
  ...fields,
});

export const vote = (fields: Partial<RequestVoteResponse> = {}): RequestVoteResponse => ({
  type: 'RequestVoteResponse',
  term: 1,
  preVote: false,
  voteGranted: true,
  commitIndex: 0,
  commitTerm: 0,
  ...fields,
});

export const append = (fields: Partial<AppendEntries> = {}): AppendEntries => ({
  type: 'AppendEntries',
  term: 1,
  prevLogIndex: 0,
  prevLogTerm: 0,
  leaderCommit: 0,
  entries: [],
  ...fields,
});

export const ack = (index: number, fields: Partial<AppendEntriesResponse> = {}): AppendEntriesResponse => ({
  type: 'AppendEntriesResponse',
  term: 1,
  success: true,
  index,
  conflictIndex: 0,
  conflictTerm: 0,
  rejoining: 0,
  ...fields,
});

export const heartbeat = (fields: Partial<Heartbeat> = {}): Heartbeat => ({
  type: 'Heartbeat',
  term: 1,
  leaderCommit: 0,
  context: 0,
  ...fields,
});

export const heartbeatAnswer = (context: number, fields: Partial<HeartbeatResponse> = {}): HeartbeatResponse => ({
  type: 'HeartbeatResponse',
  term: 1,
  context,
  rejoining: 0,
  leaseMs: 0,
  ...fields,
});

export const snapshotAt = (index: number, term = 1): SnapshotMeta => ({
  index,
  term,
  configuration: configurationOf(three),
  chain: new Uint8Array(32),
});

/** An entry of term 1 that changes the members. */
export const changeEntry = (index: number, ...changes: MemberChange[]): Entry => ({
  index,
  term: 1,
  count: 1,
  kind: 'configuration',
  data: encodeConfigurationChange({ transition: 'auto', changes, context: '' }),
});

/** n1, just elected by all voters. It has sent its first entry, which no follower has answered. */
export function elected(options: Partial<RaftOptions> = {}, disk: Partial<Disk> = {}, voters: readonly NodeId[] = three): Raft {
  const raft = makeRaft(n1, voters, disk, options);
  raft.campaign();
  for (const preVote of options.preVote === true ? [true, false] : [false]) {
    drain(raft);
    const term = raft.term + Number(preVote);
    for (const voter of voters.slice(1)) raft.step(voter, vote({ term, preVote }));
  }
  drain(raft);
  return raft;
}

/** n1 as leader of term 1, whose entry 1 all voters have acknowledged. */
export function settled(options: Partial<RaftOptions> = {}, voters: readonly NodeId[] = three): Raft {
  const raft = elected(options, {}, voters);
  for (const voter of voters.slice(1)) raft.step(voter, ack(1));
  drain(raft);
  return raft;
}
