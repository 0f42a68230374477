import type { AgentId } from '../../core/ids.ts';
import { dayMs } from '../../core/time.ts';
import { fillSeat } from '../../tasks/seating.ts';
import { accepted, emitAgent, refused, staleGeneration, unknownAgent } from '../apply-context.ts';
import { command } from '../command.ts';
import { name, since, whole } from '../field.ts';

/** Stops new assignments to the agent, which may finish the tasks that it holds. */
export const drainAgent = command({
  op: 'DrainAgent',
  number: 5,
  fields: {
    agent: name<AgentId>(),
    /** Only that registration is drained: a later one belongs to another process. */
    generation: since(2, whole(0)),
    /** After this time the agent must return what it still holds. Of two such times the earlier one counts. */
    withinMs: since(3, whole(0, dayMs)),
  },
  growth: 'little',
  subject: ({ agent }) => ({ agent }),
  cell: 'any',
  sender: 'member',
  streamScope: 'work',
  steps: 'usual',
  check: 'none',
  unseats: ({ agent }) => [agent],
  apply(context, { agent: id, generation, withinMs }) {
    const agent = context.registry.get(id);
    if (agent === undefined) return unknownAgent(id);
    if (generation !== undefined && generation !== agent.generation) return staleGeneration(agent);
    if (agent.state === 'down') return refused('wrong_state', 'the agent is down', { state: agent.state });
    const endsTs = withinMs === undefined ? agent.drainEndsTs : Math.min(agent.drainEndsTs ?? Infinity, context.ts + withinMs);
    if (agent.state === 'up' || endsTs !== agent.drainEndsTs)
      emitAgent(context, context.registry.setState(agent.id, 'draining', endsTs), 'draining', undefined);
    fillSeat(context, agent.group);
    return accepted({ kind: 'agent', generation: agent.generation });
  },
});
