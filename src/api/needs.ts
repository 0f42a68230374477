import type { Command } from '../state/commands.ts';
import type { Scope } from '../state/tokens.ts';

/**
 * The right that a request needs: a scope of the client's token, any valid `token`, the token of this node's
 * `operator`, or `nothing`.
 */
export type Need = Scope | 'token' | 'operator' | 'nothing';

/** The kinds of requests of a stream, but for writes. */
export const streamNeeds: ReadonlyMap<string, Scope | 'token'> = new Map<string, Scope | 'token'>([
  ['open', 'token'],
  ['cancel', 'token'],
  ['unsub', 'token'],
  ['status', 'token'],
  ['get', 'read'],
  ['touch', 'keys'],
  ['sub', 'read'],
  ['beat', 'work'],
  ['beats', 'work'],
  ['tbeat', 'work'],
  ['claim', 'work'],
]);

/**
 * Commands that clients may send over a stream, as listed in docs/reference/stream.md. The HTTP routes of all others
 * check more than the fields.
 */
export const writeNeeds: ReadonlyMap<Command['op'], Scope> = new Map<Command['op'], Scope>([
  ['PutKey', 'keys'],
  ['DeleteKey', 'keys'],
  ['TransactKeys', 'keys'],
  ['RegisterAgent', 'work'],
  ['DrainAgent', 'work'],
  ['DeregisterAgent', 'work'],
  ['SubmitTask', 'submit'],
  ['CancelTask', 'submit'],
  ['RetryTask', 'submit'],
  ['ReceiveTasks', 'work'],
  ['CompleteTask', 'work'],
  ['FailTask', 'work'],
  ['ReleaseTask', 'work'],
]);
