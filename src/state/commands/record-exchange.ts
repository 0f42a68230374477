import type { NodeId } from '../../core/ids.ts';
import { command } from '../command.ts';
import { name } from '../field.ts';
import { done } from '../apply-context.ts';

/** More than the exchanges of an hour, in which each of 99 voters may leave and return. */
const maxKept = 256;

/**
 * Precedes the configuration entry of an exchange by autopilot. So later leaders know how often it has changed the role
 * of each node.
 */
export const recordExchange = command({
  op: 'RecordExchange',
  number: 67,
  since: 5,
  fields: { old: name<NodeId>(), new: name<NodeId>() },
  growth: 'little',
  subject: 'none',
  cell: 'any',
  sender: { leaderSince: 5 },
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply({ placement, ts }, exchange) {
    placement.exchanges = [...placement.exchanges, { old: exchange.old, new: exchange.new, ts }].slice(-maxKept);
    return done;
  },
});
