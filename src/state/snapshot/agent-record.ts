import { agentId } from '../../core/ids.ts';
import type { Agent } from '../../registry/agent.ts';
import { asLabels, asNumber, asText, type RecordFields, type SnapshotRecord } from './snapshot-fields.ts';

export function writeAgent(agent: Agent): SnapshotRecord {
  return [
    'agent',
    agent.id,
    agent.generation,
    agent.capabilities,
    agent.swarms,
    agent.concurrency,
    agent.weight,
    Object.entries(agent.labels),
    agent.ttlMs,
    agent.role ?? null,
    agent.group ?? null,
    agent.node,
    agent.state,
    agent.registeredIndex,
    ...(agent.by !== undefined ? [agent.ahead ?? null, agent.by] : agent.ahead === undefined ? [] : [agent.ahead]),
  ];
}

/** Object literals evaluate their fields in order, so the order below is the order in the record. */
export function readAgent(fields: RecordFields): Agent {
  return {
    id: agentId(fields.text()),
    generation: fields.number(),
    capabilities: fields.texts(),
    swarms: fields.texts(),
    concurrency: fields.number(),
    weight: fields.number(),
    labels: asLabels(fields),
    ttlMs: fields.number(),
    role: fields.maybe((each) => each.word(['primary', 'backup'])),
    group: fields.maybe(asText),
    node: fields.text(),
    state: fields.word(['up', 'draining', 'down']),
    registeredIndex: fields.number(),
    ahead: fields.maybe(asNumber),
    by: fields.maybe(asText),
    load: 0,
  };
}
