import { defined } from '../../core/assert.ts';
import type { AgentId } from '../../core/ids.ts';
import { versionWith } from '../../core/state-rules.ts';
import { type Agent, registrationLength } from '../../registry/agent.ts';
import type { Registry } from '../../registry/registry.ts';
import { flawOfTags } from '../input-rules.ts';
import { accepted, emitAgent, refused } from '../apply-context.ts';
import { fillSeat } from '../../tasks/seating.ts';
import { forgetAgent, loseAgent } from '../lapses.ts';
import {
  holdMs,
  isReachableKey,
  maxAhead,
  maxConcurrency,
  maxKeyLength,
  maxLabelLength,
  maxNameLength,
  maxSoftTtlMs,
  maxTags,
  maxWeight,
  softTtlRule,
  ttlMs,
} from '../bounds.ts';
import { command } from '../command.ts';
import { type Field, flag, labels, name, oneOf, optional, since, text, texts, whole } from '../field.ts';
import { arrayOf } from '../json-field.ts';
import { stepsOfLoss } from '../steps.ts';
import { swarmsOf } from '../subject.ts';

const timeToLive: Field<number> = { ...whole(ttlMs.min, maxSoftTtlMs), versionOf: (ms) => (ms > ttlMs.max ? 4 : 1) };

/**
 * Registers an agent, or replaces its registration. Then its generation rises, and the tasks of the old generation are
 * requeued.
 */
export const registerAgent = command({
  op: 'RegisterAgent',
  number: 4,
  fields: {
    agent: name<AgentId>(),
    capabilities: texts(maxTags, 1, maxNameLength),
    swarms: texts(maxTags, 1, maxNameLength),
    concurrency: whole(1, maxConcurrency),
    weight: whole(1, maxWeight),
    labels: labels(maxTags, maxLabelLength, maxKeyLength),
    ttlMs: timeToLive,
    role: optional(oneOf(['primary', 'backup'])),
    group: optional(text(1, maxNameLength)),
    /** Name of the node that accepted the registration. */
    node: text(0, maxNameLength),
    ahead: since(2, whole(0, maxAhead)),
    soft: since(3, flag),
    /** The generation of a process that registers again. It yields to a later process, and keeps drain and rest. */
    resumes: since(4, whole(0)),
    queues: since(6, arrayOf(1, maxTags, name())),
    account: since(6, text(1, maxNameLength)),
    holdMs: since(7, whole(holdMs.min, holdMs.max)),
  },
  growth: 'work',
  subject: ({ agent, swarms, capabilities, account }) => ({
    agent,
    account,
    isNew: true,
    swarms: swarmsOf({ swarms }),
    isPerson: capabilities.includes('person'),
  }),
  cell: ({ group }) => ({ name: group }),
  sender: 'member',
  streamScope: 'work',
  steps: ({ agent }, state) => stepsOfLoss(agent, state),
  check: ({ capabilities, swarms, group, account }) =>
    flawOfTags([...capabilities, ...swarms, group, account]) ??
    ([...swarms, group ?? ''].every(isReachableKey) ? undefined : 'no URL can name this swarm or group'),
  unseats: ({ agent }) => [agent],
  // Without `node`, because a repeat may go through another node.
  essence: ({ agent, capabilities, swarms, concurrency, weight, labels: given, ttlMs: ttl, role, group, account, holdMs: hold }) => [
    agent,
    capabilities,
    swarms,
    concurrency,
    weight,
    Object.entries(given).toSorted(([a], [b]) => (a < b ? -1 : 1)),
    ttl,
    role ?? null,
    group ?? null,
    ...(account === undefined ? [] : [account]),
    ...(hold === undefined ? [] : [hold]),
  ],
  apply(context, registration) {
    const { registry, limits, index, by, version } = context;
    if (registration.soft === true && registration.group !== undefined)
      return refused('invalid_argument', "a soft agent can't join a group: its silence would keep the seat");
    if (registration.holdMs !== undefined && (registration.soft === true || registration.group !== undefined))
      return refused('invalid_argument', "a patient agent can't be soft, or join a group");
    if (registration.soft !== true && registration.ttlMs > ttlMs.max) return refused('invalid_argument', `ttlMs: ${softTtlRule}`);
    const before = registry.get(registration.agent);
    const { resumes } = registration;
    if (before !== undefined && before.state !== 'down' && before.generation > (resumes ?? Infinity)) {
      const { id, generation, state } = before;
      return refused('stale_generation', `another process has registered agent ${id} since`, { generation, state });
    }
    const maxText = version < versionWith.allTextCounted ? Infinity : limits.maxAgentText;
    if (textOfUp(registry, before) + registrationLength(registration) > maxText)
      return refused('overloaded', 'capabilities, swarms and labels of agents fill the room they have');
    if (before !== undefined) {
      // The old generation's work can't be trusted any more.
      loseAgent(context, before.id, 'agent_replaced');
    } else if (registry.size >= limits.maxAgents) {
      const oldest = registry.oldestDown();
      if (oldest === undefined)
        return refused('overloaded', 'there are as many agents as this cluster keeps', { maxAgents: limits.maxAgents });
      forgetAgent(context, oldest);
    }
    // The entry's index serves as the generation, so it rises even if the agent had been forgotten.
    const agent = registry.register(registration, index, by);
    emitAgent(context, agent, 'up', before === undefined ? undefined : 'replaced');
    if (before !== undefined && before.generation === resumes && (before.state === 'draining' || before.drainEndsTs !== undefined))
      emitAgent(context, registry.setState(agent.id, 'draining'), 'draining', undefined);
    if (before?.rest !== undefined && before.generation === resumes) registry.setRest(agent.id, before.rest);
    for (const group of new Set([before?.group, agent.group])) fillSeat(context, group);
    while (registry.text.all > maxText)
      forgetAgent(context, defined(registry.oldestDown(), 'without the agents that are down, the text fits'));
    return accepted({ kind: 'agent', generation: agent.generation });
  },
});

/** Length of the text of all agents that are not down, other than this one. */
const textOfUp = (registry: Registry, except: Agent | undefined): number =>
  registry.text.all - registry.text.down - (except === undefined || except.state === 'down' ? 0 : registrationLength(except));
