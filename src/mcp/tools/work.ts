import * as z from 'zod';
import { closedGateAnswer, refusalAnswer, taskAnswer, taskChangeAnswer } from '../../contract/answers/tasks.ts';
import { pageWith, pickFields } from '../../contract/lenient.ts';
import { rerunOf } from '../../contract/rerun.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import { withoutBuiltIn } from '../../core/steps.ts';
import { counted } from '../../core/text.ts';
import { type Asker, hasCode } from '../cluster.ts';
import { type AgentStanding, workPath } from '../standing.ts';
import { mcpTool, type ToolCall, toolFields } from '../tool.ts';
import { batchWork, endedWork, workStats } from './past-work.ts';

const { id, ids, limit, part } = toolFields;

/** A model needn't know the capability for steps, because `join` adds it. */
export const needsField = z.array(z.string()).transform(withoutBuiltIn);

const summarySchema = pickFields(taskAnswer, 'id', 'type', 'title', 'state', 'agent', 'requires', 'swarm', 'to', 'waitsFor').extend({
  requires: needsField,
  waitsFor: z.array(pickFields(closedGateAnswer, 'gate', 'detail', 'next')).optional(),
});
const listSchema = pageWith(summarySchema);
const recordSchema = summarySchema.extend(pickFields(taskAnswer, 'result', 'blocks').shape).loose();

export const recordOfWork = (ask: Asker, work: string): Promise<z.infer<typeof recordSchema>> => ask.get(recordSchema, workPath(work));

export const hasEnded = ({ state }: { readonly state?: string | undefined }): boolean =>
  ['succeeded', 'dead', 'cancelled', 'expired'].includes(state ?? '');

/** Limit of the waiting tasks of one state that an explanation looks at. */
const maxLooked = 100;

const waitingIn = async (ask: Asker, state: string) => (await ask.get(listSchema, '/v1/tasks', { state, limit: maxLooked })).items;

/** The reason why the agent can't take a waiting task; undefined if none is known. */
function hindranceOf(task: z.infer<typeof summarySchema>, agent: AgentStanding, types?: readonly string[]): string | undefined {
  if ((task.to ?? agent.name) !== agent.name) return `is for ${task.to} alone`;
  const lacks = task.requires.filter((name) => !agent.capabilities.includes(name));
  if (lacks.length > 0) return `needs ${lacks.join(' and ')}`;
  if (task.swarm !== undefined && !agent.swarms.includes(task.swarm)) return `is for the swarm ${task.swarm}`;
  return types?.includes(task.type) === false ? `has the type ${task.type}` : task.waitsFor?.[0]?.detail;
}

export async function whyNoWork(ask: Asker, agent: AgentStanding, types: readonly string[] | undefined): Promise<string> {
  const lists = await Promise.all(['pending', 'blocked', 'retry_wait'].map((state) => waitingIn(ask, state)));
  const counts = new Map<string, number>();
  for (const task of lists.flat()) {
    const why = hindranceOf(task, agent, types) ?? 'is not open to you now';
    counts.set(why, (counts.get(why) ?? 0) + 1);
  }
  const commonest = [...counts].toSorted((a, b) => b[1] - a[1]).slice(0, 5);
  return commonest.map(([why, count]) => `${count} × ${why}`).join('; ') || 'nothing waits';
}

/** An item that its cell has refused may have no id. */
const submittedSchema = z.object({
  items: z.array(
    pickFields(taskChangeAnswer, 'id', 'state')
      .extend(pickFields(refusalAnswer, 'code', 'detail').shape)
      .partial(),
  ),
});

/** Submits tasks for any agent, or for the caller's swarm if its token is only for that. */
export async function submitAll(tasks: readonly object[], { ask, agent, trace }: ToolCall) {
  const { traceparent, tracestate, baggage } = trace;
  // As a field, the state would be refused while an upgrade is unfinished.
  const headers = traceparent === undefined || tracestate === undefined ? {} : { traceparent, tracestate };
  const submit = async (swarm?: string) => {
    const body = tasks.map((task) => ({ swarm, traceparent, baggage, ...task }));
    return (await ask.write(submittedSchema, 'POST', '/v1/tasks', body, undefined, headers)).items;
  };
  const [own] = agent?.swarms ?? [];
  return submit().catch((error: unknown) => {
    if (own === undefined || !hasCode(error, 'forbidden')) throw error;
    return submit(own);
  });
}

export const workItem = z.strictObject({
  id: id.optional(),
  type: id,
  title: z.string().max(256).optional(),
  payload: z.unknown().optional(),
  requires: ids.optional().describe('capabilities'),
  swarm: id.optional(),
  to: id.optional(),
  after: z.array(id).max(256).optional().describe('work that must succeed first: existing, or earlier items'),
  key: id.optional().describe('of the work with one key, one piece runs at a time'),
  priority: z.int().min(0).max(9).optional(),
  approval: z.enum(['person', 'vote']).optional(),
  budget: z.record(z.string(), z.number()).optional().describe('as usd'),
});

const newOrCopiedItem = workItem
  .extend({ type: id.optional(), rerun: id.optional().describe('ended work to copy') })
  .refine(({ type, rerun }) => (type ?? rerun) !== undefined, { path: ['type'], error: 'required, unless rerun is given' });

async function copyOf(ask: Asker, work: string): Promise<object> {
  const task = await recordOfWork(ask, work);
  if (!hasEnded(task)) throw new QuorateError(failure('wrong_state', `work ${work} is still ${task.state}`));
  return rerunOf(task);
}

export const submitWorkTool = mcpTool({
  name: 'submit_work',
  description: 'Add work for any agent, or `to` one. Ids make repeats safe.',
  effect: 'idempotent',
  input: z.strictObject({ items: z.array(newOrCopiedItem).min(1).max(100) }),
  async run({ items: given }, call) {
    const tasks: object[] = [];
    for (const { rerun, ...fields } of given) tasks.push(rerun === undefined ? fields : { ...(await copyOf(call.ask, rerun)), ...fields });
    const items = await submitAll(tasks, call);
    const refused = items.filter(({ state }) => state === undefined);
    const [first] = refused;
    const flaw = first ? ` ${refused.length} refused, such as ${first.id ?? `item ${items.indexOf(first) + 1}`}: ${first.detail}.` : '';
    const text = `Submitted ${counted(items.length - refused.length, 'piece')} of work.${flaw}`;
    return { text, data: { items }, next: 'wait for a result, or take_work' };
  },
});

export const workTool = mcpTool({
  name: 'work',
  description: 'Show one piece of work with its result, its history and what it waits for; or list work.',
  effect: 'read',
  input: z.strictObject({
    work: id.optional(),
    state: z
      .enum(['blocked', 'pending', 'assigned', 'running', 'retry_wait', 'cancelling', 'succeeded', 'dead', 'cancelled', 'expired'])
      .optional(),
    mine: z.boolean().optional(),
    batch: id.optional(),
    history: z.record(z.string(), z.string()).optional().describe('list ended work by search, queue, type, label, since, until'),
    stats_by: z.enum(['queue', 'type', 'agent']).optional(),
    cursor: z.string().optional(),
    limit,
    part,
  }),
  async run({ work, state, mine, batch, history, stats_by: by, cursor: after, limit: most = 20 }, call) {
    if (work !== undefined) {
      const task = await recordOfWork(call.ask, work);
      return {
        text: `${[`Work ${work} is ${task.state}`, ...(task.waitsFor ?? []).map(({ detail }) => detail)].join('; ')}.`,
        data: { work: task },
        rest: 'parts',
      };
    }
    const agent = mine === true ? call.joined().name : undefined;
    if (by !== undefined) return await workStats(call.ask, { state, agent, batch, ...history, by });
    const page = { state, limit: most, cursor: after || undefined };
    if (history !== undefined) return await endedWork(call.ask, { ...page, agent, batch, ...history });
    if (batch !== undefined) return await batchWork(call.ask, batch, page);
    const { items, cursor } = await call.ask.get(listSchema, '/v1/tasks', { ...page, agent });
    const more = cursor === undefined ? '' : ' There may be more: narrow the query.';
    return { text: `${counted(items.length, 'piece')} of work, the oldest first.${more}`, data: { items, cursor }, rest: 'parts' };
  },
});
