import { done } from '../apply-context.ts';
import { command } from '../command.ts';
import { closeVote, isAwaited, isProposed, voteFacts, voteKeyField } from '../vote-rules.ts';

/** Removes a logged vote that nothing waits for, and that no member votes on. Any other ends by its certificate. */
export const dropVote = command({
  op: 'DropVote',
  number: 202,
  fields: { key: voteKeyField },
  ...voteFacts,
  growth: 'little',
  apply(context, { key }) {
    const vote = context.votes.open.get(key);
    if (vote !== undefined && !isAwaited(context, vote) && !isProposed(context, vote)) closeVote(context, vote);
    return done;
  },
});
