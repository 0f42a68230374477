import { versionWith } from '../../core/state-rules.ts';
import { awaitedBy } from '../../tasks/gates/after.ts';
import { isFailure } from '../../tasks/task.ts';
import { end } from '../../tasks/transitions.ts';
import { approve, onGateOpened } from '../../tasks/unblocking.ts';
import { maxNameLength, maxNoteLength } from '../bounds.ts';
import { command } from '../command.ts';
import { flag, taskName, oneOf, optional, text } from '../field.ts';
import { refused, taskAccepted, unknownTask, wrongState } from '../apply-context.ts';

/**
 * A person opens a gate of a blocked task, or refuses to, which cancels the task. If some predecessors have failed, the
 * task still waits for the others.
 */
export const openGate = command({
  op: 'OpenGate',
  number: 45,
  since: 3,
  fields: {
    task: taskName,
    gate: oneOf(['after', 'approval']),
    open: flag,
    who: optional(text(1, maxNameLength)),
    reason: optional(text(1, maxNoteLength)),
  },
  growth: ({ open }) => (open ? 'work' : 'little'),
  subject: ({ task }) => ({ tasks: [task] }),
  cell: ({ task }) => ({ name: task }),
  sender: 'member',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply(context, { task: id, gate, open, who, reason }) {
    const { tasks } = context;
    const task = tasks.record(id);
    if (task === undefined) return unknownTask(id);
    if (task.state !== 'blocked') return wrongState(task);
    const { after = [], waitsFor = [], asked, approval } = task.extras ?? {};
    if (gate === 'after' ? waitsFor.length === 0 : asked === undefined)
      return refused('wrong_state', `the gate ${gate} of the task is open`, { state: task.state });
    if (gate === 'approval' && open && approval === 'vote')
      return refused('certificate_required', 'only a vote of the members can approve this task');
    const note = [who, reason].filter((part) => part !== undefined).join(': ') || undefined;
    if (!open) end(context, task, 'cancelled', { cancelReason: 'client' }, 'rejected', note);
    else if (gate === 'approval') approve(context, task, note);
    else {
      const awaited = awaitedBy(context, task);
      // Those that are passed over already count too, so that a repeat changes nothing.
      const hasFailed =
        context.version >= versionWith.onlyFailedPassed && after.some((each) => isFailure(tasks.get(each)?.state ?? 'succeeded'));
      for (const before of hasFailed ? awaited.filter(({ state }) => isFailure(state)) : awaited) tasks.open({ before, task });
      onGateOpened(context, task, 'opened', note);
    }
    return taskAccepted(task);
  },
});
