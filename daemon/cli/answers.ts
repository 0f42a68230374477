import * as z from 'zod';
import { argumentSchema, gateStepSchema } from './suggestions.ts';

// Fields of the API's answers that tables show. Unknown fields of newer nodes pass through.

const memberSchema = z.object({
  nodeId: z.string(),
  name: z.string(),
  http: z.string(),
  peer: z.string(),
  voter: z.boolean(),
  spare: z.boolean().optional(),
  labels: z.record(z.string(), z.string()).optional(),
});
export const membersSchema = z.object({ items: z.array(memberSchema) });

export const statusSchema = z.object({
  nodeId: z.string(),
  name: z.string(),
  clusterId: z.string(),
  cell: z.object({ number: z.number(), of: z.number() }).optional(),
  version: z.string(),
  role: z.string(),
  term: z.number(),
  leader: z.object({ nodeId: z.string(), http: z.string() }).nullable(),
  commitIndex: z.number(),
  appliedIndex: z.number(),
  members: z.array(memberSchema),
  removed: z.boolean().default(false),
  isDraining: z.boolean().optional(),
  isCatchingUp: z.boolean().optional(),
  partition: z.object({ state: z.string(), reachable: z.array(z.string()) }),
  lost: z.enum(['store', 'log']).nullable().default(null),
  httpHost: z.string().optional(),
  isOperatorAdmin: z.boolean().optional(),
  chaos: z
    .object({ allowed: z.boolean(), faults: z.array(z.object({ kind: z.string(), detail: z.string(), leftMs: z.number().nullable() })) })
    .default({ allowed: false, faults: [] }),
  hasGuardLapsed: z.boolean().optional(),
  mayVote: z.boolean().optional(),
  logEnd: z.object({ index: z.number(), term: z.number() }).default({ index: 0, term: 0 }),
  disk: z
    .object({
      isShort: z.boolean(),
      freeBytes: z.number().nullish(),
      neededBytes: z.number().optional(),
      isHung: z.boolean().optional(),
      damage: z.string().nullish(),
      damagedStores: z.number().optional(),
    })
    .default({ isShort: false }),
  audit: z
    .object({ index: z.number(), differing: z.array(z.string()) })
    .nullable()
    .default(null),
  logChain: z.object({ divergence: z.object({ detail: z.string() }).nullable() }).default({ divergence: null }),
});
export type Status = z.infer<typeof statusSchema>;

export const keySchema = z.looseObject({ key: z.string(), value: z.string(), version: z.number() });
export const writtenSchema = z.object({ version: z.number().optional(), index: z.number() });

export const agentSchema = z.looseObject({
  id: z.string(),
  generation: z.number(),
  capabilities: z.array(z.string()),
  swarms: z.array(z.string()),
  status: z.string(),
  node: z.string().nullish(),
  load: z.number().nullish(),
  cells: z.array(z.number()).optional(),
  concurrency: z.number().optional(),
  lastSeenMs: z.number().nullish(),
  heardBy: z.string().nullish(),
  ttlMs: z.number().optional(),
  soft: z.boolean().optional(),
  role: z.string().optional(),
  group: z.string().optional(),
  breaker: z.object({ state: z.string(), failures: z.number(), trialAt: z.string().optional() }).optional(),
  queues: z.array(z.string()).optional(),
  rest: z.object({ reason: z.string(), until: z.string() }).optional(),
  drainEndsAt: z.string().optional(),
  learned: z.array(z.object({ type: z.string(), factor: z.number(), attempts: z.number() })).optional(),
  evidence: z
    .object({
      noticedBy: z.string().nullable(),
      measure: z.string(),
      silenceMs: z.number().nullable(),
      boundMs: z.number(),
      patience: z.number().nullable(),
      ageMs: z.number(),
    })
    .optional(),
});
export type AgentAnswer = z.infer<typeof agentSchema>;

export const registeredSchema = z.object({ id: z.string(), generation: z.number(), heartbeatMs: z.number() });

export const groupSchema = z.looseObject({
  name: z.string(),
  holder: z.string().nullable(),
  fence: z.number(),
  checkpoint: z.looseObject({ seq: z.number(), ref: z.string() }).optional(),
  members: z.array(z.object({ id: z.string(), role: z.string().optional() })),
});
export type GroupAnswer = z.infer<typeof groupSchema>;

export const closedGateSchema = z.object({
  gate: z.string(),
  detail: z.string(),
  next: gateStepSchema.optional(),
  or: gateStepSchema.optional(),
});
export type ClosedGate = z.infer<typeof closedGateSchema>;

export const taskSchema = z.object({
  id: z.string(),
  type: z.string(),
  state: z.string(),
  attempt: z.number(),
  fence: z.number().nullish(),
  agent: z.string().nullish(),
  progress: z.number().nullish(),
  note: z.string().nullish(),
  result: z.unknown().optional().optional(),
  error: z.unknown().optional().optional(),
  requires: z.array(z.string()),
  swarm: z.string().nullish(),
  priority: z.number(),
  stack: z.string().optional(),
  attemptTimeoutMs: z.number().optional(),
  maxAttempts: z.number().optional(),
  notBeforeAt: z.string().optional(),
  queue: z.string().optional(),
  title: z.string().optional(),
  labels: z.record(z.string(), z.string()).optional(),
  after: z.array(z.string()).optional(),
  afterFailure: z.string().optional(),
  approval: z.string().optional(),
  approvalPayload: argumentSchema.optional(),
  key: z.string().optional(),
  inOrder: z.boolean().optional(),
  correlation: z.string().optional(),
  traceparent: z.string().optional(),
  baggage: z.string().optional(),
  usage: z.record(z.string(), z.number()).optional(),
  waitsFor: z.array(closedGateSchema).optional(),
  blocks: z.array(z.string()).optional(),
  behind: z.number().optional(),
  history: z
    .array(
      z.object({
        index: z.number(),
        state: z.string(),
        agent: z.string().nullish(),
        reason: z.string().nullish(),
        by: z.string().nullish(),
        note: z.string().optional(),
      }),
    )
    .optional(),
});
export type TaskAnswer = z.infer<typeof taskSchema>;

/** `type` is absent for a task that is new, or whose record was deleted. */
export const submittedSchema = z.object({ id: z.string(), state: z.string(), type: z.string().optional() });

/** Schema of one page of a list. */
export const pageOf = <T extends z.ZodType>(item: T) => z.object({ items: z.array(item), cursor: z.string().nullish() });
