import { versionWith } from '../core/state-rules.ts';
import { dropRevokedWaiters } from './locking.ts';
import type { ApplyContext } from './apply-context.ts';

// A right names the machine that it comes from, so that it can end with that machine.

/** The field `madeOn` of a token or join token that the present command creates. */
export function originOf({ tokens, by, version }: ApplyContext): { readonly madeOn?: string } {
  const madeOn = version < versionWith.rightsEndWithMachine ? undefined : tokens.machineBehind(by);
  return madeOn === undefined ? {} : { madeOn };
}

/** Revokes tokens. A machine that is left without one also loses the join token of its admission. */
export function revokeTokens(context: ApplyContext, ids: readonly string[]): void {
  const { tokens, members } = context;
  for (const id of ids) tokens.retire(id);
  members.endTokens(({ holder }) => holder !== undefined && tokens.ofMachine(holder).length === 0);
  dropRevokedWaiters(context);
}
