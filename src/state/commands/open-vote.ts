import { type ApplyContext, type CommandOutcome, done, refused } from '../apply-context.ts';
import { command } from '../command.ts';
import { group, optional, taskName } from '../field.ts';
import type { VoteAsker, LoggedTerms } from '../logged-votes.ts';
import { isAwaited, lackOfVoteRoom, proposalFields, termsField, voteFacts, voteKeyField } from '../vote-rules.ts';

/**
 * Opens the vote of an idempotency key, or the vote that `approves` a task. The first command for a key wins; no member
 * ever sees the proposals of the others.
 */
export const openVote = command({
  op: 'OpenVote',
  number: 200,
  fields: { key: voteKeyField, request: voteKeyField, approves: optional(taskName), terms: termsField, proposal: group(proposalFields) },
  ...voteFacts,
  growth: 'data',
  audited: ({ terms, proposal }) => ({ id: proposal.id, subject: terms.subject }),
  apply(context, { key, request, approves: task, terms, proposal }) {
    const asker: VoteAsker = task === undefined ? { is: 'client', request } : { is: 'approval', request, task };
    const answer = answerToRepeat(context, { key, asker, terms }) ?? lackOfVoteRoom(context, [terms]);
    if (answer !== undefined) return answer;
    if (proposal.epoch !== context.epochs.current) return refused('unavailable', 'the members have changed; try again');
    context.votes.put({ key, asker, terms, by: context.by, proposal: { ...proposal, ts: context.ts, formerIds: [] } });
    return done;
  },
});

export interface ClientQuestion {
  readonly key: string;
  readonly asker: Exclude<VoteAsker, { readonly is: 'step' }>;
  readonly terms: LoggedTerms;
}

/** Undefined unless the question has its vote. If a task still waits after its vote, a new request gets a new one. */
export function answerToRepeat(state: Pick<ApplyContext, 'votes' | 'tasks'>, question: ClientQuestion): CommandOutcome | undefined {
  const { key, asker } = question;
  const open = state.votes.open.get(key)?.asker;
  const request = open === undefined || open.is === 'step' ? state.votes.ended.get(key)?.request : open.request;
  if (request === undefined) return undefined;
  if (request === asker.request) return done;
  if (asker.is === 'client') return refused('idempotency_conflict', 'this idempotency key was used for another request');
  return open === undefined && isAwaited(state, question) ? undefined : done;
}
