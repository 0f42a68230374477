import { successionAction } from '../../src/byzantine/certificates/epoch-chain.ts';
import type { GuardedAction } from '../../src/byzantine/certificates/guard.ts';
import type { FrameRecord } from '../../src/byzantine/channel/records.ts';
import { digestOf } from '../../src/byzantine/digest.ts';
import { encodeSignedProposal, proposalId, proposalMessage } from '../../src/byzantine/encoding/encoding.ts';
import type { EpochConfiguration } from '../../src/byzantine/epoch.ts';
import type { Proposal } from '../../src/byzantine/proposal.ts';
import { byzantineQuorum } from '../../src/byzantine/quorum.ts';
import { emptyBytes } from '../../src/core/bytes.ts';
import type { LogIndex, NodeId, Term } from '../../src/core/ids.ts';
import { nodeHashes } from '../../src/crypto/node.ts';
import { configurationOf } from '../../src/raft/configuration.ts';
import type { InstallSnapshot, RaftMessage } from '../../src/raft/messages.ts';
import { permitMessage, voteMessage } from '../../src/replica/liars/election-proofs.ts';
import { encodeSessionCommand } from '../../src/wire/commands.ts';
import { type Election, encodeFrame } from '../../src/wire/frames.ts';
import { encodeGossip } from '../../src/wire/gossip.ts';
import type { Liar, Lie, VotingLiar } from './liar.ts';

// Well-formed messages that no honest node sends. Each did harm once, or would without a check.

export const raftFrame = ({ clusterTag, unixMs }: Liar, messages: readonly RaftMessage[], election?: Election): Uint8Array =>
  encodeFrame(clusterTag, { kind: 'raft', unixMs, messages, election });

export const heartbeat = (term: Term, leaderCommit: LogIndex = 0): RaftMessage => ({ type: 'Heartbeat', term, leaderCommit, context: 0 });

export const laterAnswer = (term: Term): RaftMessage => ({ type: 'HeartbeatResponse', term, context: 0, rejoining: 0, leaseMs: 0 });

/** An entry that follows the log of all nodes, and is committed at once. */
export function entryOf({ end }: Liar, term: Term): RaftMessage {
  const entry = { term, index: end.index + 1, count: 1, kind: 'noop', data: emptyBytes } as const;
  return { type: 'AppendEntries', term, prevLogIndex: end.index, prevLogTerm: end.term, leaderCommit: entry.index, entries: [entry] };
}

/** A snapshot beyond the log, with these voters. */
export function snapshotOf({ end }: Liar, term: Term, voters: readonly NodeId[], chunks = 1): InstallSnapshot {
  const snapshot = { index: end.index + 1000, term, configuration: configurationOf(voters), chain: new Uint8Array(32) };
  return { type: 'InstallSnapshot', term, snapshot, chunk: 0, chunks, data: new Uint8Array(100) };
}

/**
 * Claims to lead a later term, with a heartbeat, an entry, and a snapshot without the other members. It has only its
 * own vote to show. The term is far ahead, because the liar may soon win the next ones, and a leader is believed.
 */
export function usurpation(liar: Liar): readonly Uint8Array[] {
  const { id, clusterId, keys, end } = liar;
  const term = liar.term + 100;
  const vote = { voter: id, signature: keys.sign(voteMessage(clusterId, term, id, id)) };
  const election: Election = { term, leader: id, votes: [vote, vote, vote], epochs: [] };
  return [heartbeat(term, end.index), entryOf(liar, term), snapshotOf(liar, term, [id])].map((claim) => raftFrame(liar, [claim], election));
}

/**
 * Tries to end the leader's term, or to spoil an election: requests for votes with a forged permit of the leader and
 * the longest log of all, and an answer of a later term.
 */
export function disturbance(liar: Liar): readonly Uint8Array[] {
  const { id, clusterId, keys, end, leader = id } = liar;
  const term = liar.term + 1;
  const log = { lastLogIndex: end.index + 1000, lastLogTerm: liar.term, commitIndex: 0, commitTerm: 0 };
  const signature = keys.sign(permitMessage(clusterId, term, id, leader));
  const election: Election = { term, leader: id, votes: [{ voter: leader, signature }], epochs: [] };
  const claims: readonly RaftMessage[] = [
    { type: 'RequestVote', term, preVote: false, transfer: true, ...log },
    { type: 'RequestVote', term, preVote: false, transfer: false, ...log },
    laterAnswer(term + 1),
  ];
  return claims.map((claim) => raftFrame(liar, [claim], election));
}

/** Asks for votes, and never leads. If each repeat gave it more time to win, no other voter would stand. */
export function nagging(liar: Liar): readonly Uint8Array[] {
  const log = { lastLogIndex: liar.end.index + 1000, lastLogTerm: liar.term, commitIndex: 0, commitTerm: 0 };
  return [raftFrame(liar, [{ type: 'RequestVote', term: liar.term + 1, preVote: false, transfer: false, ...log }])];
}

/** Names terms after which there would be none to campaign in. */
export const lastTerms = (liar: Liar): readonly Uint8Array[] => [raftFrame(liar, [heartbeat(Number.MAX_SAFE_INTEGER), heartbeat(2 ** 52)])];

/** Sends a snapshot without the epochs, and one that never ends. */
export const falseSnapshots = (liar: Liar): readonly Uint8Array[] =>
  [1, 2 ** 20].map((chunks) => raftFrame(liar, [snapshotOf(liar, liar.term + 100, liar.others, chunks)]));

/** Says that the liar has passed on all that the others will write in gossip. */
export const falseRanges = ({ clusterTag, others }: Liar): readonly Uint8Array[] =>
  others.map((node) =>
    encodeGossip(clusterTag, { type: 'delta', ranges: [{ node, after: 0, upTo: 2 ** 20 }], entries: [], whole: 0, isPart: false }),
  );

/** A number that no honest session reaches in a run. */
export const forgedSeq = 2 ** 25;

/** Uses up the numbers of others' sessions, so that their next commands would fail. Session 0 is the leader's. */
function usedNumbers({ clusterTag, sessions }: Liar): readonly Uint8Array[] {
  const command = { op: 'DeleteKey', key: 'none', ifVersion: undefined } as const;
  const given = { seq: forgedSeq, acked: forgedSeq - 1, idempotencyKey: undefined, command };
  const commands = [...sessions, 0].map((session) => encodeSessionCommand({ session, ...given }));
  return [encodeFrame(clusterTag, { kind: 'forward', commands })];
}

export const lies: readonly Lie[] = [usurpation, disturbance, nagging, lastTerms, falseSnapshots, falseRanges, usedNumbers];

/** A change that adds and removes the same voters as `next`, and lists the liar so often that it alone is a quorum. */
export function moreSeats(liar: NodeId, current: EpochConfiguration, next: EpochConfiguration): GuardedAction {
  const members = next.members.flatMap((one) => Array.from({ length: one.nodeId === liar ? 2 * next.members.length : 1 }, () => one));
  return successionAction(current, { ...next, members });
}

/** A vote that the liar proposes. `seq` tells its proposals apart. */
export function proposalOf(liar: VotingLiar, seq: number, payloads: readonly Uint8Array[], timeoutMs = 600_000): FrameRecord {
  const { voters, id: self, keys, unixMs } = liar;
  const proposal: Proposal = {
    cluster: voters.cluster,
    epoch: 0,
    kind: 'no policy approves it',
    items: payloads.map((payload, i) => ({ subject: `${i}`.padEnd(256, 'x'), payloadDigest: digestOf(nodeHashes.sha256(payload)) })),
    options: ['approve', 'reject'],
    minSupport: byzantineQuorum(voters.members.length),
    proposer: voters.members.findIndex(({ nodeId }) => nodeId === self),
    // Above the numbers that the honest process gave its proposals.
    proposerSeq: 2 ** 48 + seq,
    timeoutMs,
    notAfterMs: unixMs + 600_000,
  };
  const id = proposalId(nodeHashes, proposal);
  return { type: 'proposal', bytes: encodeSignedProposal({ id, proposal, signature: keys.sign(proposalMessage(id)) }) };
}
