import { randomBytes } from 'node:crypto';
import * as z from 'zod';
import { agentAnswer, registeredAnswer } from '../../contract/answers/agents.ts';
import { taskAnswer } from '../../contract/answers/tasks.ts';
import { pageWith, pickFields } from '../../contract/lenient.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import { isName, namePattern } from '../../core/ids.ts';
import { instructionCapabilities } from '../../core/instructions.ts';
import { stepsCapability } from '../../core/steps.ts';
import { counted } from '../../core/text.ts';
import { type Asker, hasCode, unless } from '../cluster.ts';
import { agentPath, heldView, holdingsOf, type Me, workPath } from '../standing.ts';
import { maxToolIds, type McpRegistration, mcpTool, type ToolCall, toolFields } from '../tool.ts';
import { noteAt } from './notes.ts';
import { savedWorkOf } from './steps.ts';

const { id, ids, limit } = toolFields;

const agentsSchema = pageWith(
  pickFields(agentAnswer, 'id', 'status', 'capabilities', 'load', 'labels', 'lastSeenMs').extend({
    load: z.number(),
    labels: z.object({ note: z.string().optional() }),
  }),
);
const progressSchema = pickFields(taskAnswer, 'id', 'title', 'progress');
export const generationSchema = pickFields(registeredAnswer, 'generation');

/** A valid name of an agent, made of any words. */
export function nameFrom(words: readonly string[], isUnique = false): string {
  const parts = words.map((word) => (word.toLowerCase().match(/[a-z\d]+/g) ?? ['agent']).join('-').slice(0, 48));
  return [...parts, ...(isUnique ? [randomBytes(3).toString('hex')] : [])].join('-');
}

export const reservationsEnded = 'Any reservations that you had have ended: reserve again before you edit.';

export const joinTool = mcpTool({
  name: 'join',
  description: 'Join the swarm, before taking work. Says what you can do, and returns `me` and work that you still hold.',
  effect: 'idempotent',
  input: z.strictObject({
    name: id.optional(),
    capabilities: ids,
    swarm: id.optional(),
    note: z.string().max(1024).optional().describe('about you, for colleagues'),
  }),
  async run({ name: given, capabilities: skills, swarm, note }, call) {
    const { ask, identity } = call;
    const before = (other: string) => holdingsOf(ask, other).catch(unless('unknown_agent', 'forbidden'));
    // The agent of another token can't be read.
    const isTaken = (other: string): Promise<boolean> =>
      holdingsOf(ask, other).then(
        ({ state }) => state !== 'down',
        (error: unknown) => hasCode(error, 'forbidden') || (unless('unknown_agent')(error) ?? false),
      );
    const own = await identity.find(undefined);
    const name = given ?? own?.name ?? (await identity.nameFor(call.client, isTaken));
    if (!isName(name)) throw new QuorateError(failure('invalid_argument', `name: must match ${namePattern.source}`));
    const labels = { 'quorate.lease': 'ttl', ...(note === undefined ? {} : { note }) };
    const capabilities = [...new Set([...skills, stepsCapability, ...instructionCapabilities])].slice(0, maxToolIds);
    const registration = { capabilities, swarms: swarm === undefined ? [] : [swarm], labels, soft: true, ttlMs: identity.ttlMs };
    const known = await before(name);
    const isOwn = own?.name === name && own.generation === known?.generation && known.state === 'up';
    const isSame = isOwn && JSON.stringify(identity.registration) === JSON.stringify(registration);
    const work = known?.items[0]?.taskId;
    // A new registration would offer the work to others while this session does it.
    if (isOwn && !isSame && work !== undefined) {
      const joined = await welcome(call, own, name, known.swarms[0]);
      return { ...joined, text: `You are ${name} as before: nothing changes while you hold work ${work}. Finish it, then join again.` };
    }
    const me = isSame ? own : await register(ask, name, registration, known?.items ?? []);
    const joined = await welcome(call, me, await identity.onJoined(me, registration, call.client), swarm);
    const lost = work === undefined || joined.data.holding.length > 0 ? '' : ` Work ${work} is no longer yours: stop working on it.`;
    return { ...joined, text: `${joined.text}${lost}${isSame || known === undefined ? '' : ` ${reservationsEnded}`}` };
  },
});

/** A new registration loses all tasks, at the cost of an attempt. So they are released before it, and taken again. */
async function register(
  ask: Asker,
  name: string,
  registration: McpRegistration,
  held: readonly { readonly taskId: string; readonly fence: number }[],
): Promise<Me> {
  const lost = unless('stale_fence', 'wrong_state', 'unknown_task', 'forbidden');
  const [task] = held;
  if (task !== undefined) await ask.write(z.unknown(), 'POST', `${workPath(task.taskId)}/release`, { fence: task.fence }).catch(lost);
  const { generation } = await ask.write(generationSchema, 'PUT', agentPath(name), registration);
  if (task !== undefined) await ask.send(z.unknown(), 'POST', `${agentPath(name)}/claims`, { generation, task: task.taskId }).catch(lost);
  return { name, generation };
}

async function rulesOf(ask: Asker, swarm: string | undefined) {
  const noteOf = (name: string) => noteAt(ask, `rules/${name}`).catch(unless('forbidden'));
  return (swarm === undefined ? undefined : await noteOf(swarm)) ?? noteOf('default');
}

async function welcome(call: ToolCall, me: Me, handle: string, swarm: string | undefined) {
  const { name } = me;
  // Only the number is kept: hundreds of lists would fill the client's room, and agents would get no handle.
  const others = agentsSchema.transform(({ items }) => items.filter((agent) => agent.id !== name && agent.status !== 'down').length);
  const [{ held }, rules, colleagues] = await Promise.all([
    call.renew(me),
    rulesOf(call.ask, swarm),
    call.ask.get(others, '/v1/agents', { swarm, limit: 1000 }).catch(unless('forbidden')),
  ]);
  const holding = held === undefined ? [] : [{ ...heldView(held), ...(await savedWorkOf(held, call.ask)) }];
  const company = colleagues === undefined ? '' : `, with ${counted(colleagues, 'colleague')}`;
  return {
    text: `You joined as ${name}${company}.${call.identity.usesHandles ? ' Pass `me` to every other tool.' : ''}`,
    data: { name, me: handle, holding, rules: rules?.text, colleagues },
    rest: { call: [held && 'take_work', rules && `notes with key: ${rules.key}`].filter(Boolean).join(', and ') },
  };
}

/** Limit of the tasks that are shown of one colleague. */
const maxHolds = 3;

export const colleaguesTool = mcpTool({
  name: 'colleagues',
  description: 'List the other agents, and what each works on.',
  effect: 'read',
  input: z.strictObject({
    capabilities: ids.optional().describe('has all of these'),
    swarm: id.optional(),
    status: z.enum(['available', 'busy', 'draining', 'suspect', 'down']).optional(),
    limit,
  }),
  async run({ capabilities, swarm, status, limit: most = 20 }, { ask, agent }) {
    const query = { all: capabilities?.join(), swarm, status, limit: most + 1 };
    const confirmed = await ask.get(agentsSchema, '/v1/agents', query).catch(unless('no_quorum', 'no_leader'));
    const consistency = confirmed === undefined ? 'local' : undefined;
    const page = confirmed ?? (await ask.get(agentsSchema, '/v1/agents', { ...query, consistency }));
    const others = page.items.filter((each) => each.id !== agent?.name);
    const items = [];
    for (const each of others.slice(0, most))
      items.push({
        name: each.id,
        status: each.status,
        capabilities: each.capabilities,
        holds: each.load === 0 ? [] : await holdsOf(ask, each.id, consistency),
        note: each.labels.note,
        heardSecondsAgo: each.lastSeenMs === null ? undefined : Math.round(each.lastSeenMs / 1000),
      });
    const more = others.length > most || page.cursor !== undefined ? ' There are more: narrow the query.' : '';
    const stale = confirmed === undefined ? ' No leader answers, so this is what one node knows.' : '';
    return {
      text: `${counted(items.length, 'colleague')}.${more}${stale}`,
      data: { items },
      rest: { call: 'colleagues with a narrower query' },
    };
  },
});

async function holdsOf(ask: Asker, agent: string, consistency: 'local' | undefined): Promise<readonly z.infer<typeof progressSchema>[]> {
  const { items } = await ask.get(z.object({ items: z.array(progressSchema) }), '/v1/tasks', {
    agent,
    state: 'running',
    limit: maxHolds,
    consistency,
  });
  // A list has no progress.
  return Promise.all(
    items.map(async (task) => (await ask.get(progressSchema, workPath(task.id), { consistency }).catch(unless('unknown_task'))) ?? task),
  );
}
