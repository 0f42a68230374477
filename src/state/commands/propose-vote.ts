import { defined } from '../../core/assert.ts';
import type { TaskId } from '../../core/ids.ts';
import { amended } from '../../tasks/logbook.ts';
import { logbookOf } from '../../tasks/task.ts';
import { type ApplyContext, done, refused } from '../apply-context.ts';
import { command } from '../command.ts';
import { group } from '../field.ts';
import { isAwaited, isProposed, proposalFields, voteFacts, voteKeyField } from '../vote-rules.ts';

/** A node that has missed more epochs than these doesn't find the vote by its first id. */
const maxFormerIds = 8;

/** Gives a logged vote its proposal for this epoch: its first one, or its renewal. The first command wins. */
export const proposeVote = command({
  op: 'ProposeVote',
  number: 201,
  fields: { key: voteKeyField, proposal: group(proposalFields) },
  ...voteFacts,
  growth: 'little',
  audited: ({ proposal }) => ({ id: proposal.id }),
  apply(context, { key, proposal }) {
    const vote = context.votes.open.get(key);
    if (vote === undefined || !isAwaited(context, vote)) return refused('not_found', 'nothing waits for this vote');
    if (isProposed(context, vote)) return refused('wrong_state', 'the vote has a proposal already');
    if (proposal.epoch !== context.epochs.current) return refused('wrong_state', 'the members have changed');
    const formerIds = vote.proposal === undefined ? [] : [...vote.proposal.formerIds, vote.proposal.id].slice(-maxFormerIds);
    context.votes.put({ ...vote, proposal: { ...proposal, ts: context.ts, formerIds } });
    if (vote.asker.is === 'step') nameVoteInWait(context, vote.asker, proposal.id);
    return done;
  },
});

/** Readers of the task find the vote by this name. */
function nameVoteInWait({ tasks }: ApplyContext, asker: { readonly task: TaskId; readonly step: string }, id: string): void {
  const task = defined(tasks.record(asker.task), 'a task waits for the vote');
  const logbook = logbookOf(task);
  const waits = logbook.waits.map((wait) => (wait.name === asker.step ? { ...wait, names: [id] } : wait));
  tasks.move(task, { extras: { ...task.extras, logbook: amended(logbook, { waits }) } });
}
