import type { Scope } from '../state/tokens.ts';

/**
 * The right that a request needs: a scope of the client's token, any valid `token`, the token of this node's
 * `operator`, or `nothing`.
 */
export type Need = Scope | 'token' | 'operator' | 'nothing';

/** The kinds of requests of a stream, but for writes: each command names its own `streamScope`. */
export const streamNeeds: ReadonlyMap<string, Scope | 'token'> = new Map<string, Scope | 'token'>([
  ['open', 'token'],
  ['cancel', 'token'],
  ['unsub', 'token'],
  ['status', 'token'],
  ['get', 'read'],
  ['result', 'read'],
  ['touch', 'keys'],
  ['sub', 'read'],
  ['beat', 'work'],
  ['beats', 'work'],
  ['tbeat', 'work'],
  ['claim', 'work'],
  ['steps', 'work'],
  ['tail', 'work'],
  ['renew', 'work'],
  ['turn', 'work'],
  ['loss', 'work'],
]);
