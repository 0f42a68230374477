// The rules of the protocol that one node keeps by itself. A breach of one shows a bug many steps before its harm does.

import type { NodeId, Term } from '../../src/core/ids.ts';
import type { HardState, Outgoing } from '../../src/raft/messages.ts';
import type { Raft } from '../../src/raft/raft.ts';
import type { TranscriptNode } from '../../test/support/raft/transcript-node.ts';
import type { Member, View } from './view.ts';

/** The candidate for which the message votes or pre-votes. A request carries its sender's own vote. */
export function votesFor(id: NodeId, { to, message }: Outgoing): NodeId | undefined {
  if (message.type === 'RequestVote') return id;
  return message.type === 'RequestVoteResponse' && message.voteGranted ? to : undefined;
}

/** Checks a message at the moment when it leaves. */
export function breachBySending({ node, recovery }: Member, outgoing: Outgoing): string | undefined {
  const { id } = node.raft;
  const { message } = outgoing;
  if (message.type === 'AppendEntriesResponse' && message.success && !hasSaved(node, message.term, message.index)) {
    return `an acknowledgement before the save: ${id} acknowledges index ${message.index}, which is not on its disk`;
  }
  const candidate = votesFor(id, outgoing);
  if (candidate === undefined) return undefined;
  if (recovery.is === 'lost') return `a vote after a lost disk: ${id} supports ${candidate} before it has applied its rejoin entry`;
  const { currentTerm, votedFor } = node.disk.hardState;
  if (('preVote' in message && message.preVote) || currentTerm > message.term) return undefined;
  if (currentTerm < message.term || votedFor === undefined) {
    return `a vote before the save: ${id} votes for ${candidate} in term ${message.term}, which is not on its disk`;
  }
  return votedFor === candidate ? undefined : secondVote(id, currentTerm, votedFor, candidate);
}

function hasSaved({ raft, disk }: TranscriptNode, term: Term, index: number): boolean {
  const { hardState, compacted, entries } = disk;
  // A later leader may have replaced the entry in the same turn.
  if (hardState.currentTerm !== term) return hardState.currentTerm > term;
  return index <= compacted.index || entries.some((entry) => entry.index === index && entry.term === raft.termAt(index));
}

const secondVote = (id: NodeId, term: Term, first: NodeId, second: NodeId): string =>
  `a second vote in one term: ${id} has voted for ${first} in term ${term}, and now votes for ${second}`;

/** Compares what a disk held before and after a turn. */
export function breachBySaving(id: NodeId, before: HardState, { currentTerm, votedFor }: HardState): string | undefined {
  if (currentTerm < before.currentTerm) return `a term goes back: ${id} saves term ${currentTerm} after term ${before.currentTerm}`;
  if (currentTerm > before.currentTerm || before.votedFor === undefined || votedFor === before.votedFor) return undefined;
  if (votedFor !== undefined) return secondVote(id, currentTerm, before.votedFor, votedFor);
  return `a second vote in one term becomes possible: ${id} forgets its vote for ${before.votedFor} in term ${currentTerm}`;
}

/** Compares a leader before and after a turn (§5.4.2). */
export function breachByCommitting(before: View, raft: Raft): string | undefined {
  const { id, role, term, commitIndex } = raft;
  const hasCounted = before.role === 'leader' && role === 'leader' && before.term === term && commitIndex > before.commitIndex;
  if (!hasCounted || raft.termAt(commitIndex) === term) return undefined;
  return `a commit of an earlier term's entry by counting: ${id} leads term ${term}, and commits ${commitIndex}/${raft.termAt(commitIndex)}`;
}
