import type { Scope } from '../../src/state/tokens.ts';
import { Reading } from './reading.ts';
import { get, isReadOnly } from './request.ts';

/** A scope of the token, or the token of this node's operator. */
export type Right = Scope | 'operator';

export const rights = new Reading(() => get<{ scopes: readonly Scope[]; isOperator: boolean }>('/v1/rights'), { on: [] });

/** True if the node would take a change that needs all of these. */
export function may(...needs: readonly Right[]): boolean {
  const { scopes = [], isOperator = false } = rights.read.value.data ?? {};
  return needs.every((need) => !isReadOnly && (need === 'operator' ? isOperator : scopes.includes(need)));
}
