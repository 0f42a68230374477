import * as z from 'zod';
import { answerParts } from '../answer-parts.ts';
import { seatCheckpoint } from './groups.ts';

const { index, text, ms, node, missingCells, named, pageOf } = answerParts;

const seat = named(
  'Seat',
  z.object({ holder: text.nullable(), fence: z.int(), isHolder: z.boolean(), checkpoint: seatCheckpoint.optional() }),
);

const publishedValues = z.record(text, text).optional().describe('its published values, as this node knows them; absent if there are none');

const dot = z.object({
  node,
  start: z.int().describe('rises with each start of the node'),
  counter: z.int().describe("the number of the write among all of the node's gossip since that start"),
});

export const gossipWrite = named(
  'GossipWrite',
  dot.extend({ value: text.nullable().optional().describe('null for a removal; absent if this node does not know the text') }),
);

const valueClock = z.object({
  name: text,
  clock: z.array(dot).describe('its vector clock: the newest write of each node that the value has seen'),
  writes: z.array(gossipWrite).describe('several if they are concurrent, the winner first'),
});

export const valuesAnswer = z.object({ id: text, generation: z.int(), values: z.record(text, text) });
export const registeredAnswer = z.object({ id: text, generation: z.int(), index, heartbeatMs: ms, seat: seat.optional() });
export const drainedAnswer = z.object({ agents: z.array(text), index });
export const agentChangeAnswer = z.object({ id: text, index });

export const agentAnswer = named(
  'Agent',
  z.object({
    id: text,
    generation: z.int(),
    capabilities: z.array(text),
    repository: z.string().optional().describe('the id of the git repository to which it makes changes'),
    steps: z.literal(true).optional().describe('it has the capability quorate.steps, which the list leaves out'),
    swarms: z.array(text),
    status: z.enum(['available', 'busy', 'draining', 'suspect', 'down']),
    node,
    load: z.number().optional().describe('number of tasks that it holds; `reported.load` is from its heartbeat'),
    lastSeenMs: ms.nullable(),
    heardBy: node.nullable(),
    role: z.enum(['primary', 'backup']).optional(),
    group: text.optional(),
    cells: z.array(z.int()).optional().describe('the cells from which it takes tasks, if there are several'),
    missingCells,
    concurrency: z.int(),
    weight: z.int(),
    labels: z.record(text, text),
    values: publishedValues,
    clocks: z.array(valueClock).optional().describe('of its published values, also of those removed lately; not in lists'),
    ttlMs: ms,
    reported: z.object({
      status: text.optional(),
      load: z.number().optional(),
      latencyMs: ms.optional(),
      successRate: z.number().optional(),
    }),
    reportedMs: ms.nullable(),
    breaker: z
      .object({ state: z.enum(['closed', 'open', 'half-open', 'ignored']), failures: z.int(), trialAt: z.iso.datetime().optional() })
      .optional()
      .describe('absent unless its last attempt failed; ignored while most agents that could take that task have an open one'),
    soft: z.boolean().optional(),
    holdMs: ms.optional(),
    queues: z.array(text).optional(),
    account: text.optional(),
    rest: z
      .object({ reason: text, until: z.iso.datetime(), account: text.optional().describe('set if the whole account rests') })
      .optional()
      .describe("it can't work for now, and gets no tasks"),
    drainEndsAt: z.iso.datetime().optional(),
    learned: z
      .array(z.object({ type: text, factor: z.number(), attempts: z.number() }))
      .optional()
      .describe('cost of its attempts relative to the mean of their type; not in lists'),
    evidence: z
      .object({
        noticedBy: node.nullable(),
        measure: text,
        silenceMs: ms.nullable(),
        boundMs: ms,
        patience: z.number().nullable(),
        ageMs: ms,
      })
      .optional(),
  }),
);

export const agentsAnswer = pageOf(agentAnswer);
export const voteQuestion = z.object({
  type: z.literal('vote'),
  id: text,
  kind: text,
  subject: text,
  payloadDigest: text,
  options: z.array(text),
});

const agentCommand = named(
  'AgentCommand',
  z.union([
    z.object({ type: z.literal('cancel'), taskId: text }),
    voteQuestion,
    z.object({ type: z.literal('message'), swarm: text, message: z.unknown() }),
    z.object({ type: z.literal('state'), group: text, fence: z.int(), seq: z.int(), data: z.unknown() }),
  ]),
);

export const heartbeatAnswer = z.object({
  ttlMs: ms,
  commands: z.array(agentCommand),
  seat: seat.optional(),
  drain: z.object({ withinMs: ms.optional() }).optional(),
  values: publishedValues,
});
