import { command } from '../command.ts';
import { text } from '../field.ts';
import { done } from '../apply-context.ts';

/** Has no effect. It tells the audit which token asked to carry out a decision, because the members' entry doesn't. */
export const askDecision = command({
  op: 'AskDecision',
  number: 41,
  since: 2,
  fields: { subject: text(1, 256) },
  growth: 'little',
  subject: 'none',
  cell: 'any',
  sender: 'member',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply: () => done,
});
