import type { AgentId } from '../../core/ids.ts';
import { done } from '../apply-context.ts';
import { markDown } from '../lapses.ts';
import { maxItems } from '../bounds.ts';
import { command } from '../command.ts';
import { list, name, since, whole } from '../field.ts';

/**
 * The leader has not heard from these agents for longer than their time to live. An agent that has registered again
 * since is not affected.
 */
export const agentsDown = command({
  op: 'AgentsDown',
  number: 18,
  fields: {
    agents: list(maxItems, { agent: name<AgentId>(), generation: whole(0) }),
    /** For the seats of these agents: the members that have reported the newest state. */
    heirs: since(3, list(maxItems, { agent: name<AgentId>() })),
  },
  growth: 'little',
  subject: 'none',
  cell: 'any',
  sender: 'leader',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply(context, { agents, heirs = [] }) {
    markDown(context, agents, heirs);
    return done;
  },
});
