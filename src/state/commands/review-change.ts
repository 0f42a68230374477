import { judgements } from '../../tasks/history-records.ts';
import { keepRecord } from '../../tasks/keeping.ts';
import { passedToAgent } from '../../tasks/passing.ts';
import { admit } from '../admission.ts';
import { digestLength, maxNameLength, maxReviewLength } from '../bounds.ts';
import { command } from '../command.ts';
import { list, name, oneOf, optional, taskName, text, whole } from '../field.ts';
import { done, unknownTask } from '../apply-context.ts';
import { needsSteps } from '../steps.ts';
import { taskFields } from '../work-fields.ts';

/**
 * Adds a person's review of a change to the history, together with the task that revises it: both, or neither. The
 * reviewed task may have left the state, so the node that takes the request names all that a record needs.
 */
export const reviewChange = command({
  op: 'ReviewChange',
  number: 106,
  since: 6,
  fields: {
    task: taskName,
    createdIndex: whole(0),
    queue: name(),
    swarm: taskFields.swarm,
    commit: text(1, digestLength),
    verdict: oneOf(judgements),
    who: optional(text(1, maxNameLength)),
    reason: optional(text(1, maxReviewLength)),
    /** The agent that made the change. It has the worktree and the conversation, so the revision is passed to it. */
    author: optional(name()),
    revisions: list(1, taskFields),
  },
  growth: 'data',
  subject: ({ swarm, revisions }) => ({ swarms: [swarm], ...(revisions.length > 0 && { scope: 'submit' }) }),
  cell: ({ task }) => ({ name: task }),
  sender: 'member',
  streamScope: 'never',
  steps: () => needsSteps,
  check: 'none',
  submissions: ({ revisions }) => revisions,
  apply(context, { task: id, createdIndex, queue, commit, verdict, who, reason, author, revisions }) {
    // An erasure hides only earlier records, so a late review would outlast it.
    if ((context.history.erasures.get(id)?.index ?? 0) > createdIndex) return unknownTask(id);
    const added = admit(context, revisions);
    if ('ok' in added) return added;
    const isRepeat = added.length < revisions.length;
    if (isRepeat) return done;
    if (author !== undefined) for (const task of added) context.tasks.move(task, passedToAgent(task, author));
    const review = { commit, verdict, who, token: context.by, reason, revision: added[0]?.id };
    keepRecord(context, { id, createdIndex, queue }, { kind: 'review', ...review });
    return done;
  },
});
