import * as z from 'zod';
import { holdingsAnswer } from '../contract/answers/claims.ts';
import { taskHeartbeatAnswer } from '../contract/answers/tasks.ts';
import { itemOf, pickFields } from '../contract/lenient.ts';
import { renderTemplate } from '../contract/template.ts';
import { failure, QuorateError } from '../core/errors.ts';
import { type Asker, hasCode, segment, unless } from './cluster.ts';

/** One registration of an agent. */
export interface Me {
  readonly name: string;
  readonly generation: number;
}

const heldSchema = pickFields(
  itemOf(holdingsAnswer),
  'taskId',
  'type',
  'title',
  'payload',
  'prompt',
  'answerSchema',
  'attempt',
  'fence',
  'queue',
  'traceparent',
  'tracestate',
  'baggage',
  'after',
  'error',
  'progress',
  'needs',
  'swarm',
  'steps',
  'hasCheckpoint',
).extend({
  queue: z.string().default('default'),
  after: z.array(z.looseObject({ id: z.string(), omitted: z.boolean().optional() })).default([]),
  needs: z.array(z.string()).default([]),
});

const holdingsSchema = pickFields(
  holdingsAnswer,
  'generation',
  'state',
  'capabilities',
  'swarms',
  'index',
  'items',
  'fence',
  'ready',
  'hasMail',
  'news',
).extend({
  items: z.array(heldSchema),
  news: pickFields(holdingsAnswer.shape.news.unwrap(), 'began', 'message', 'unread', 'mayGetWork')
    .extend({ lastSeenMs: z.number().default(Infinity) })
    .optional(),
});
export type Holdings = z.infer<typeof holdingsSchema>;

export const leaseSchema = pickFields(taskHeartbeatAnswer, 'leaseMs', 'cancelRequested');
const beatSchema = z.object({ commands: z.array(z.looseObject({ type: z.string() })) });

export type HeldWork = z.infer<typeof heldSchema> & z.infer<typeof leaseSchema>;

/** An agent, just after its registration and its lease were renewed. */
export interface AgentStanding extends Me, Omit<Holdings, 'items' | 'generation'> {
  /** An agent holds one piece of work at a time. So a repeated `take_work` can never take a second one. */
  readonly held: HeldWork | undefined;
  /** Messages to its swarm that were waiting at the node. */
  readonly broadcasts: readonly Readonly<Record<string, unknown>>[];
}

export const agentPath = (name: string): string => `/v1/agents/${segment(name)}`;
export const workPath = (id: string): string => `/v1/tasks/${segment(id)}`;

export const holdingsOf = (
  ask: Asker,
  name: string,
  query: { task?: string; after?: number; ready?: 'true'; consistency?: 'local' } = {},
): Promise<Holdings> => ask.get(holdingsSchema, `${agentPath(name)}/tasks`, query);

/** Renews the agent's registration and its lease. @throws QuorateError if this registration has ended. */
export async function renew(ask: Asker, { name, generation }: Me): Promise<AgentStanding> {
  const { items, ...agent } = await holdingsOf(ask, name).catch(async (error: unknown) => {
    if (ask.cluster.keep !== undefined && hasCode(error, 'overloaded')) await renewLease(ask, { name, generation });
    throw error;
  });
  const { state } = agent;
  if (agent.generation !== generation)
    throw new QuorateError(failure('stale_generation', `another session joined as ${name}`, { state, isReplaced: true }));
  if (state === 'down') throw new QuorateError(failure('stale_generation', `${name} was silent for too long, and is down`, { state }));
  const [task] = items;
  const [broadcasts, lease] = await Promise.all([
    beatFor(ask, { name, generation }),
    task &&
      ask
        .send(leaseSchema, 'POST', `${workPath(task.taskId)}/heartbeat`, { fence: task.fence })
        .catch(unless('stale_fence', 'unknown_task')),
  ]);
  return { ...agent, name, held: task && lease && { ...task, ...lease }, broadcasts };
}

const fencesSchema = pickFields(holdingsAnswer, 'generation', 'items').extend({
  items: z.array(heldSchema.pick({ taskId: true, fence: true })),
});

/** Renews the lease alone, for a call that has no room for the payload. Other agents' calls may have taken the room. */
async function renewLease(ask: Asker, { name, generation }: Me): Promise<void> {
  const agent = await ask.get(fencesSchema, `${agentPath(name)}/tasks`);
  const [task] = agent.items;
  if (task === undefined || agent.generation !== generation) return;
  await ask
    .send(z.unknown(), 'POST', `${workPath(task.taskId)}/heartbeat`, { fence: task.fence })
    .catch(unless('stale_fence', 'unknown_task'));
}

/** Renews the registration alone. Returns the broadcasts that came with the answer. */
export async function beatFor(ask: Asker, { name, generation }: Me): Promise<AgentStanding['broadcasts']> {
  const { commands } = await ask.send(beatSchema, 'POST', `${agentPath(name)}/heartbeat`, { generation });
  return commands.filter(({ type }) => type === 'message');
}

export const dateAfter = (ms: number): string => new Date(Date.now() + ms).toISOString();

/** Work as the tools show it to its holder. */
export function heldView({
  taskId: id,
  type,
  title,
  payload,
  prompt: template,
  answerSchema,
  attempt,
  fence,
  leaseMs,
  after: given,
  traceparent,
  cancelRequested,
}: HeldWork) {
  const leaseUntil = dateAfter(leaseMs);
  const after = given.map((each) => (each.omitted === true ? { ...each, read: `call work or wait with work: ${each.id}` } : each));
  const prompt = template && renderTemplate(template, payload);
  return {
    id,
    type,
    title,
    payload,
    prompt,
    answerSchema,
    attempt,
    fence,
    leaseUntil,
    after,
    traceparent,
    cancelRequested: cancelRequested || undefined,
  };
}
