import { command } from '../command.ts';
import { whole } from '../field.ts';
import { done } from '../apply-context.ts';

/**
 * Begins a request of many commands, and changes nothing. With an idempotency key, each copy of the request gets the
 * index of the first. So a late copy can leave alone everything newer.
 */
export const beginRequest = command({
  op: 'BeginRequest',
  number: 73,
  since: 5,
  fields: {
    /** Tells the request from another one with the same key. */
    hash: whole(0),
  },
  growth: 'little',
  subject: 'none',
  cell: 'any',
  sender: 'member',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply: () => done,
});
