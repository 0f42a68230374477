import { agentId, nodeId, taskId } from '../../../src/core/ids.ts';
import type { RaftMessage } from '../../../src/raft/messages.ts';
import type { Frame, SignedHead } from '../../../src/wire/frames.ts';

// One frame of each kind between replicas.

const task = taskId('t1');
const agent = agentId('a1');
const node = nodeId('n1');

export const messages: readonly RaftMessage[] = [
  { type: 'RequestVote', term: 2, preVote: true, lastLogIndex: 3, lastLogTerm: 1, transfer: false, commitIndex: 0, commitTerm: 0 },
  { type: 'RequestVoteResponse', term: 2, preVote: false, voteGranted: true, commitIndex: 0, commitTerm: 0 },
  {
    type: 'AppendEntries',
    term: 2,
    prevLogIndex: 3,
    prevLogTerm: 1,
    leaderCommit: 2,
    entries: [{ term: 2, index: 6, count: 3, kind: 'command', data: new Uint8Array([1, 2, 3]) }],
  },
  { type: 'AppendEntriesResponse', term: 2, success: false, index: 3, conflictIndex: 2, conflictTerm: 1, rejoining: 2 ** 47 },
  { type: 'Heartbeat', term: 2, leaderCommit: 2, context: 4 },
  { type: 'HeartbeatResponse', term: 2, context: 4, rejoining: 4711, leaseMs: 640 },
  { type: 'HeartbeatResponse', term: 2, context: 4, rejoining: -(2 ** 47), leaseMs: 640 },
  {
    type: 'InstallSnapshot',
    term: 2,
    snapshot: {
      index: 9,
      term: 2,
      configuration: { voters: [node], outgoing: [], learners: [], learnersNext: [], autoLeave: false },
      chain: new Uint8Array(32),
    },
    chunk: 0,
    chunks: 2,
    data: new Uint8Array([9]),
  },
  { type: 'InstallSnapshotResponse', term: 2, index: 9, nextChunk: 1 },
  { type: 'TimeoutNow', term: 2, leaderCommit: 7 },
  { type: 'ReadIndex', term: 2, context: 1 },
  { type: 'ReadIndexResponse', term: 2, context: 1, index: 6 },
];

export const head: SignedHead = { node, index: 1024, chain: new Uint8Array(32).fill(1), signature: new Uint8Array(64).fill(2) };

export const frames: readonly Frame[] = [
  { kind: 'heads', heads: [head, head] },
  { kind: 'heads', heads: [head], audited: { index: 7, hash: 'f'.repeat(64), knows: 2 } },
  { kind: 'raft', unixMs: 1_700_000_000_000, messages },
  { kind: 'raft', unixMs: 1_700_000_000_000, messages: [], shortage: 2 },
  {
    kind: 'raft',
    unixMs: 1_700_000_000_000,
    messages: [],
    election: {
      term: 3,
      leader: node,
      votes: [{ voter: node, signature: new Uint8Array(64).fill(3) }],
      epochs: [
        { configuration: 'AA==', certificate: undefined },
        { configuration: 'AQ==', certificate: 'Ag==' },
      ],
    },
  },
  { kind: 'unproven', epoch: 4 },
  { kind: 'forward', commands: [new Uint8Array([1]), new Uint8Array([2, 3])] },
  {
    kind: 'ask',
    questions: [
      {
        id: 1,
        question: { kind: 'beat', agent, generation: 1, report: { status: 'busy', load: 0.5, latencyMs: undefined, successRate: 1 } },
      },
      { id: 2, question: { kind: 'taskBeat', task, fence: 1, progress: undefined } },
      {
        id: 3,
        question: { kind: 'claim', agent, generation: 1, slots: 2, types: ['x'], waitMs: 30_000, applied: 7 },
      },
      { id: 4, question: { kind: 'members', change: { transition: 'auto', changes: [{ type: 'remove', node }], context: '' } } },
      { id: 5, question: { kind: 'transfer', from: node, to: undefined } },
      { id: 6, question: { kind: 'ttl', key: 'sessions/a', renews: true } },
      { id: 6, question: { kind: 'upgrade', knows: 3, holds: true, finish: true, without: [node] } },
      { id: 9, question: { kind: 'autopilot' } },
      { id: 7, question: { kind: 'state', index: 9, chunk: 1 } },
      { id: 8, question: { kind: 'enact', action: { kind: 'k', subject: 's', payload: 'p' }, certificate: new Uint8Array([1]) } },
    ],
  },
  {
    kind: 'reply',
    replies: [
      { id: 1, reply: { kind: 'beat', ttlMs: 10, cancelled: [task] } },
      { id: 2, reply: { kind: 'taskBeat', leaseMs: 10, cancelRequested: true } },
      { id: 3, reply: { kind: 'claim', index: 8 } },
      {
        id: 5,
        reply: {
          kind: 'members',
          configuration: { voters: [node], outgoing: [], learners: [], learnersNext: [], autoLeave: false },
        },
      },
      { id: 6, reply: { kind: 'transfer', leader: node } },
      { id: 7, reply: { kind: 'ttl', version: 9, expiresInMs: 1000 } },
      { id: 7, reply: { kind: 'upgrade', version: 2, known: [{ node, knows: 3, holds: false }] } },
      {
        id: 7,
        reply: {
          kind: 'upgrade',
          version: 5,
          known: [],
          replication: {
            leader: node,
            term: 2,
            commitIndex: 9,
            lastIndex: 11,
            members: [{ node, state: 'probe', match: 4, lagMs: 70, silentMs: 20 }],
          },
        },
      },
      { id: 10, reply: { kind: 'autopilot', reason: 'healthy', detail: 'd', members: [] } },
      {
        id: 11,
        reply: {
          kind: 'autopilot',
          reason: 'vote',
          detail: 'd',
          members: [{ id: node, missedMs: 9, healthyMs: 0 }],
          exchange: { old: node, new: node },
        },
      },
      { id: 8, reply: { kind: 'state', index: 9, chunk: 1, chunks: 2, data: new Uint8Array([9]) } },
      { id: 9, reply: { kind: 'enact', index: 8 } },
      { id: 4, reply: { kind: 'failure', failure: { code: 'stale_fence', detail: 'd', data: { fence: 3 } } } },
    ],
  },
  { kind: 'ping' },
  { kind: 'progress', tasks: [{ task, fence: 65_536, progress: 0.5 }] },
  { kind: 'alive', node, agents: [{ agent, generation: 7 }] },
];
