import type { AgentId } from '../../core/ids.ts';
import { forgetRests } from '../../tasks/resting.ts';
import { command } from '../command.ts';
import { name } from '../field.ts';
import { done, unknownAgent } from '../apply-context.ts';

/** Ends the rests of an agent and of its whole account at once, for example after a person has bought more usage. */
export const wakeAgent = command({
  op: 'WakeAgent',
  number: 101,
  since: 6,
  fields: { agent: name<AgentId>() },
  growth: 'little',
  subject: ({ agent }) => ({ agent }),
  cell: 'any',
  sender: 'member',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply(context, { agent: id }) {
    const agent = context.registry.get(id);
    if (agent === undefined) return unknownAgent(id);
    forgetRests(context, agent, Infinity);
    return done;
  },
});
