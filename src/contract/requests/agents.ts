import * as z from 'zod';
import { flawOfValues } from '../../core/agent-values.ts';
import { dayMs } from '../../core/time.ts';
import {
  defaultTtlMs,
  holdMs,
  maxAhead,
  maxConcurrency,
  maxSoftTtlMs,
  maxTags,
  maxWeight,
  softTtlRule,
  ttlMs,
} from '../../state/bounds.ts';
import { requestParts } from '../request-parts.ts';

const { name, taskName, tag, pathTag, tags, labels, index, count, list, consistency, limit, cursor } = requestParts;

const withinMs = z.number().int().min(0).max(dayMs).optional().describe('after this time, the tasks that are still held go to others');

export const idParams = z.strictObject({ id: name });

export const agentBody = z
  .strictObject({
    capabilities: tags,
    swarms: z.array(pathTag).max(maxTags).default([]),
    concurrency: z.number().int().min(1).max(maxConcurrency).default(1),
    ahead: z.number().int().min(0).max(maxAhead).optional().describe('tasks that it may claim beyond its concurrency'),
    weight: z.number().int().min(1).max(maxWeight).default(1),
    labels: labels.default({}),
    ttlMs: z.number().int().min(ttlMs.min).max(maxSoftTtlMs).default(defaultTtlMs).describe(softTtlRule),
    role: z.enum(['primary', 'backup']).optional(),
    group: pathTag.optional(),
    holdMs: z
      .number()
      .int()
      .min(holdMs.min)
      .max(holdMs.max)
      .optional()
      .describe('makes it patient: a task that it has begun stays this long after a renewal, and then until another agent asks for it'),
    soft: z.boolean().optional().describe('it keeps a task beyond its lease for as long as nothing else could use it'),
    queues: z.array(name).min(1).max(maxTags).optional().describe('it gets only tasks of these queues'),
    account: tag.optional().describe('agents of one account share a usage limit, and rest together'),
    resumes: index.optional().describe('the last generation of this process: it then yields to a later process, and keeps its drain'),
  })
  .refine((agent) => agent.soft === true || agent.ttlMs <= ttlMs.max, { error: softTtlRule, path: ['ttlMs'] });
/** With a generation, only that registration is drained or removed. */
export const drainBody = z.strictObject({ generation: index.optional(), withinMs }).default({});
export const swarmDrainBody = z.strictObject({ withinMs }).default({});
export const deregisterQuery = z.strictObject({ generation: count(Number.MAX_SAFE_INTEGER).optional() });

export const heartbeatBody = z.strictObject({
  generation: index,
  status: z.enum(['available', 'busy', 'draining']).optional(),
  load: z.number().min(0).max(1e9).optional(),
  latencyMs: z.number().min(0).max(1e9).optional(),
  successRate: z.number().min(0).max(1).optional(),
  seq: index.optional().describe('number of the newest state of its group that the agent has'),
});

export const valuesBody = z.strictObject({
  generation: index.optional().describe('by default the latest that this node knows'),
  values: z
    .preprocess(
      (given, context) => {
        const flaw = flawOfValues(given);
        if (flaw !== undefined) context.addIssue(flaw);
        return given;
      },
      z.record(z.string(), z.string().nullable()),
    )
    .describe('null or an empty text removes a value; the values that are not named stay'),
});

const pair = z
  .string()
  .regex(/^[^=]+=/, 'must be NAME=VALUE')
  .transform((text) => [text.slice(0, text.indexOf('=')), text.slice(text.indexOf('=') + 1)] as const);

export const agentsQuery = z.strictObject({
  consistency: consistency.unwrap().optional().describe('by default linearizable; with `where`, local if that fails'),
  where: z
    .preprocess((given) => [given].flat(), z.array(pair).max(maxTags))
    .optional()
    .describe('NAME=VALUE: a label or a published value that the agent must have; may be repeated'),
  all: list.default([]),
  any: list.default([]),
  none: list.default([]),
  swarm: tag.optional(),
  status: z.enum(['available', 'busy', 'draining', 'suspect', 'down']).optional(),
  search: requestParts.search,
  limit,
  cursor,
});

export const claimBody = z.strictObject({
  generation: index,
  max: z.number().int().min(1).max(256).default(1),
  waitMs: z.number().int().min(0).max(30_000).default(0),
  types: tags.optional().describe('all types if it is absent, and none if it is empty'),
  task: taskName.optional().describe('takes this very task, at once or not at all'),
  start: z
    .boolean()
    .default(true)
    .describe("false: a task's attempt counts only from its first heartbeat, which a quick task doesn't need"),
});

export const holdingsQuery = z.strictObject({
  consistency,
  cursor: taskName.optional(),
  task: taskName.optional().describe('asks for `fence`'),
  ready: z.literal('true').optional().describe('asks for `ready`'),
  after: z
    .string()
    .regex(/^\d{1,15}$/, 'must be a log index')
    .transform(Number)
    .optional()
    .describe('a log index; asks for `news`'),
});
