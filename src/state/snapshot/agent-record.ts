import { agentId } from '../../core/ids.ts';
import type { Agent, Breaker, Rest } from '../../registry/agent.ts';
import { asLabels, asNumber, asText, type RecordFields, type SnapshotRecord, trimmed } from './snapshot-fields.ts';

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
    ...trimmed([
      agent.ahead ?? null,
      agent.by ?? null,
      agent.breaker === undefined ? null : writeBreaker(agent.breaker),
      agent.drainEndsTs ?? null,
      agent.soft ?? null,
      agent.queues ?? null,
      agent.rest === undefined ? null : writeRest(agent.rest),
      agent.account ?? null,
      agent.holdMs ?? null,
      agent.loss === undefined ? null : [agent.loss.forgetTs, agent.loss.downTs ?? null],
    ]),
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
    breaker: fields.within(readBreaker),
    drainEndsTs: fields.maybe(asNumber),
    soft: fields.maybe((each) => each.boolean()),
    queues: fields.maybe((each) => each.texts()),
    rest: fields.within(readRest),
    account: fields.maybe(asText),
    holdMs: fields.maybe(asNumber),
    loss: fields.within((each) => ({ forgetTs: each.number(), downTs: each.maybe(asNumber) })),
    load: 0,
  };
}

const writeBreaker = ({ failures, lastTask, lastIndex, trialTs }: Breaker): SnapshotRecord => [
  failures,
  lastTask,
  lastIndex,
  trialTs ?? null,
];

const readBreaker = (fields: RecordFields): Breaker => ({
  failures: fields.number(),
  lastTask: fields.text(),
  lastIndex: fields.number(),
  trialTs: fields.maybe(asNumber),
});

export const writeRest = ({ reason, untilTs, queue, count, spreadMs }: Rest): SnapshotRecord => [reason, untilTs, queue, count, spreadMs];

export const readRest = (fields: RecordFields): Rest => ({
  reason: fields.text(),
  untilTs: fields.number(),
  queue: fields.text(),
  count: fields.number(),
  spreadMs: fields.maybe(asNumber) ?? 0,
});
