import { nextConfiguration, successionAction } from '../../../src/byzantine/certificates/epoch-chain.ts';
import type { EpochConfiguration } from '../../../src/byzantine/epoch.ts';
import type { GuardedAction } from '../../../src/byzantine/certificates/guard.ts';
import { publicKeyOf } from '../../../src/byzantine/encoding/peer-id.ts';
import { defined } from '../../../src/core/assert.ts';
import type { NodeId } from '../../../src/core/ids.ts';
import { nodeHashes } from '../../../src/crypto/node.ts';
import { Electorate } from './electorate.ts';

const { configuration } = new Electorate(4);

/** Nodes with keys that are not members yet. */
export const newcomers: readonly NodeId[] = new Electorate(6).configuration.members.flatMap(({ nodeId }) =>
  configuration.members.some((member) => member.nodeId === nodeId) ? [] : [nodeId],
);

/** The change by which these voters follow the members of an epoch. */
export function changeTo(current: EpochConfiguration, voters: readonly NodeId[]): GuardedAction {
  const rules = { hashes: nodeHashes, keyOf: publicKeyOf };
  return successionAction(current, defined(nextConfiguration(rules, current, voters), 'they have keys'));
}

/** The change by which the first newcomer, or the second, joins the four founders. */
export const adding = (which: 5 | 6): GuardedAction =>
  changeTo(configuration, [...configuration.members.map(({ nodeId }) => nodeId), ...newcomers.slice(which - 5, which - 4)]);

/** An action in the form of a vote request. */
export const asked = ({ kind, subject, payload }: GuardedAction) => ({ kind, subject, payload: new TextEncoder().encode(payload) });
