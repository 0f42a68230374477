import { command } from '../command.ts';
import { done } from '../apply-context.ts';

/** Turns the summaries of batches off. */
export const deleteNotifier = command({
  op: 'DeleteNotifier',
  number: 141,
  since: 7,
  fields: {},
  growth: 'little',
  subject: 'none',
  cell: 'any',
  sender: 'voter',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply({ notifier }) {
    notifier.setup = undefined;
    return done;
  },
});
