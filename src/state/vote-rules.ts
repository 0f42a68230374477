import { isDigest } from '../byzantine/digest.ts';
import { proposalLimits } from '../byzantine/proposal.ts';
import { dayMs } from '../core/time.ts';
import { approvalPayload } from '../tasks/gates/approval.ts';
import { waitNamed } from '../tasks/logbook.ts';
import { logbookOf } from '../tasks/task.ts';
import { type ApplyContext, type CommandOutcome, refused } from './apply-context.ts';
import { type Field, group, optional, plain, text, where, whole } from './field.ts';
import { arrayOf } from './json-field.ts';
import { type LoggedVote, openVoteRoom, type LoggedTerms } from './logged-votes.ts';

// The fields and rules that the commands of logged votes share.

const encoder = new TextEncoder();

/** A text that a proposal can hold unchanged. */
const utf8 = (min: number, maxBytes: number): Field<string> =>
  where(
    text(min, maxBytes),
    (given) => given.isWellFormed() && encoder.encode(given).length <= maxBytes,
    `expected at most ${maxBytes} bytes of well-formed text`,
  );

export const termsFields = {
  kind: utf8(1, proposalLimits.kindBytes),
  subject: utf8(1, proposalLimits.subjectBytes),
  payload: utf8(0, proposalLimits.payloadBytes),
  options: where(
    arrayOf(proposalLimits.options.min, proposalLimits.options.max, utf8(1, proposalLimits.optionBytes)),
    (options) => new Set(options).size === options.length,
    'options must be distinct',
  ),
  minSupport: optional(whole(1, 128)),
  timeoutMs: whole(proposalLimits.timeoutMs.min, proposalLimits.timeoutMs.max),
  validMs: optional(whole(1000, 365 * dayMs)),
};

export const termsField: Field<LoggedTerms> = group(termsFields);

/** Longer than the key of any question. */
export const voteKeyField = text(1, 512);

/** A proposal with one item has less than 1,200 bytes. */
export const proposalFields = { id: plain(isDigest, 'the id of a vote'), epoch: whole(0), signed: text(1, 2048) };

export const voteFacts = {
  since: 10,
  cell: 'any',
  subject: 'none',
  sender: 'voter',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
} as const;

export function lackOfVoteRoom({ votes, by }: ApplyContext, added: readonly LoggedTerms[]): CommandOutcome | undefined {
  if (added.length === 0 || votes.hasRoomFor(added, by)) return undefined;
  return refused('overloaded', `too many votes are open; the limit is ${openVoteRoom.count}, and half of that for one token`);
}

/** False once the vote's task has stopped waiting for it. It never becomes true again. */
export function isAwaited({ tasks }: Pick<ApplyContext, 'tasks'>, { asker, terms }: Pick<LoggedVote, 'asker' | 'terms'>): boolean {
  if (asker.is === 'client') return true;
  const task = tasks.get(asker.task);
  if (task === undefined) return false;
  if (asker.is === 'step') return waitNamed(logbookOf(task), asker.step)?.fence === asker.fence;
  return task.state === 'blocked' && task.extras?.asked !== undefined && approvalPayload(task) === terms.payload;
}

/**
 * Removes an open vote. If it has outlasted the erasure of its task, the snapshot after that erasure may still have its
 * payload. So this counts as a further erasure.
 */
export function closeVote(context: ApplyContext, vote: LoggedVote): void {
  const { votes, history, index } = context;
  const { asker } = vote;
  votes.delete(vote);
  if (asker.is !== 'client' && history.erasures.has(asker.task) && !isAwaited(context, vote)) history.erasedIndex = index;
}

/** Whether the members can vote on it now. Otherwise it needs a proposal of this epoch first. */
export const isProposed = ({ epochs }: Pick<ApplyContext, 'epochs'>, { proposal }: LoggedVote): boolean =>
  proposal?.epoch === epochs.current;
