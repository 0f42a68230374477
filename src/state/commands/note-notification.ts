import { done } from '../apply-context.ts';
import { maxNameLength } from '../bounds.ts';
import { command } from '../command.ts';
import { optional, taskName, text, whole } from '../field.ts';
import { notifierLimits } from '../notifier.ts';

/** Records that the receiver has accepted a summary, so that no leader sends it again, or why it has not. */
export const noteNotification = command({
  op: 'NoteNotification',
  number: 142,
  since: 7,
  fields: {
    setupIndex: whole(0),
    /** Absent for the test message. */
    batch: optional(taskName),
    occasion: text(1, maxNameLength),
    failure: optional(text(1, notifierLimits.failureLength)),
  },
  growth: 'little',
  subject: 'none',
  cell: 'any',
  sender: 'voter',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply({ notifier, batches, ts }, { setupIndex, batch: id, occasion, failure }) {
    const { setup } = notifier;
    const batch = batches.get(id);
    if (batch !== undefined && failure === undefined) batches.put({ ...batch, notified: occasion });
    if (setup?.index !== setupIndex) return done;
    const delivery = failure === undefined && { deliveredTs: ts, owesTest: setup.owesTest && id !== undefined };
    notifier.setup = { ...setup, ...delivery, failure };
    return done;
  },
});
