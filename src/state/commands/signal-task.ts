import { stepLimits } from '../../core/steps.ts';
import { amended } from '../../tasks/logbook.ts';
import { isTerminal, logbookOf } from '../../tasks/task.ts';
import { endDueWaits } from '../../tasks/transitions.ts';
import { waitForSignal } from '../../tasks/wait-ends.ts';
import { command } from '../command.ts';
import { stepName, taskName, text } from '../field.ts';
import { refused, taskAccepted, unknownTask, wrongState } from '../apply-context.ts';
import { lackInLogbook } from '../saving.ts';

/** Puts a signal into the inbox of an unfinished task. It stays there until a wait takes it. */
export const signalTask = command({
  op: 'SignalTask',
  number: 92,
  since: 6,
  /** `value` is JSON text. */
  fields: { task: taskName, name: stepName, value: text(1, stepLimits.signalLength) },
  growth: 'work',
  subject: ({ task }) => ({ tasks: [task] }),
  cell: ({ task }) => ({ name: task }),
  sender: 'member',
  streamScope: 'submit',
  steps: 'usual',
  check: 'none',
  json: ({ value }) => ({ field: 'value', text: value }),
  apply(context, signal) {
    const { tasks, ts } = context;
    const task = tasks.record(signal.task);
    if (task === undefined) return unknownTask(signal.task);
    if (isTerminal(task.state)) return wrongState(task);
    if (task.extras?.race !== undefined) return refused('invalid_argument', `task ${task.id} is a race; send the signal to its runners`);
    const before = logbookOf(task);
    const logbook = amended(before, { inbox: [...before.inbox, { name: signal.name, value: signal.value, ts }] });
    // The awaited signal always gets through, whatever others have filled the inbox.
    const wait = waitForSignal(logbook, signal.name);
    const staysUnread = wait === undefined;
    if (
      staysUnread &&
      (logbook.inbox.length > stepLimits.unreadSignals || lackInLogbook(context, task, logbook, 'the signal') !== undefined)
    )
      return refused(
        'overloaded',
        `task ${task.id} has no room for more unread signals: it has ${before.inbox.length} of at most ${stepLimits.unreadSignals}`,
      );
    tasks.move(task, { extras: { ...task.extras, logbook } });
    endDueWaits(context, task, staysUnread ? [] : [wait]);
    return taskAccepted(task);
  },
});
