import type { AgentId } from '../../core/ids.ts';
import { command } from '../command.ts';
import { name, whole } from '../field.ts';
import { done, unknownAgent } from '../apply-context.ts';

/** Removes an agent's messages up to a number. Later ones have higher numbers, so a repeat removes no more. */
export const readMessages = command({
  op: 'ReadMessages',
  number: 55,
  since: 4,
  fields: { agent: name<AgentId>(), upTo: whole(0) },
  growth: 'little',
  subject: ({ agent }) => ({ agent }),
  cell: 'any',
  sender: 'member',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply({ messages, registry }, { agent, upTo }) {
    if (registry.get(agent) === undefined) return unknownAgent(agent);
    messages.read(agent, upTo);
    return done;
  },
});
