import * as z from 'zod';
import { agentAnswer } from '../../contract/answers/agents.ts';
import { taskAnswer } from '../../contract/answers/tasks.ts';
import { pageWith, pickFields } from '../../contract/lenient.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import { parseJson } from '../../core/parse-json.ts';
import { isTemporary } from '../../core/retry.ts';
import { pickTraceHeaders } from '../../core/trace-headers.ts';
import { type Asker, hasCode, rest, segment, unless } from '../cluster.ts';
import { agentPath, type AgentStanding, dateAfter, heldView, type HeldWork, holdingsOf, leaseSchema, workPath } from '../standing.ts';
import { mcpTool, type ToolCall, toolFields, type ToolOutcome, waitingTool } from '../tool.ts';
import { noteAt, notePath } from './notes.ts';
import { beginWait, checkWait, hasSavedWork, savedWorkOf, saveWork, waitFields } from './steps.ts';
import { recordOfWork, whyNoWork } from './work.ts';

const { id, part, seconds, usage } = toolFields;
const types = z.array(id).min(1).max(16).optional();
const claimSchema = z.object({ items: z.array(z.object({ taskId: z.string() })) });
const stateSchema = pickFields(taskAnswer, 'state');

/** The leader takes work from a silent holder only while a claim is open, so every claim lasts for some ticks. */
const minClaimMs = 300;
/** Limit of the successors that `finish` looks at. */
const maxSuccessors = 100;

/** The note in which `finish` leaves the reason of a hand-over for the next holder. */
const handOverKey = (work: string): string => `hand-over/${work}`;

export const takeWorkTool = waitingTool({
  name: 'take_work',
  description: 'Take the next piece of work that you can do; no other agent gets it. Waits if there is none. You hold one at a time.',
  effect: 'write',
  needsAgent: true,
  input: z.strictObject({ types, work: id.optional().describe('this very one'), waitSeconds: seconds, part }),
  ticket: z.object({ types, after: z.number() }),
  async run({ types: wanted, work, waitSeconds, part: asked = 0 }, call) {
    const { held, index } = call.joined();
    if (asked !== 0 && held === undefined) throw new QuorateError(failure('stale_fence', 'you hold no work, so there is no part to read'));
    if (work !== undefined) return takeThis(work, call);
    if (held !== undefined) return taken(held, call, 'You still hold');
    return { ticket: { types: wanted, after: index }, seconds: waitSeconds };
  },
  async look({ types: wanted, after }, call, waitMs) {
    const { ask } = call;
    const { name, generation, held, state, index } = call.joined();
    if (held !== undefined) return taken(held, call);
    if (state === 'draining') return { text: 'You were drained, and get no more work.', data: { why: 'drained' }, next: 'stop' };
    // A client may poll a task again that has completed. That must not take more work. The renewal has just
    // brought this node up to date.
    const began = index === after ? undefined : (await holdingsOf(ask, name, { after, consistency: 'local' })).news?.began;
    if (began !== undefined) return { text: `This wait brought work ${began}, which you no longer hold.`, data: { why: 'ended' } };
    const body = { generation, types: wanted, waitMs: Math.ceil(Math.max(minClaimMs, waitMs)) };
    // It is not repeated here: after a lost answer the agent may hold the work, and the renewal finds it.
    const claim = ask.cluster.request('POST', `${agentPath(name)}/claims`, { body, timeoutMs: body.waitMs + 10_000, signal: ask.signal });
    const answer = await claim.catch(async (error: unknown) => {
      if (!isTemporary(error, 'election') && !hasCode(error, 'stale_generation')) throw error;
      await rest(minClaimMs, ask.signal);
    });
    const claimed = claimSchema.safeParse(answer).data?.items;
    if (claimed?.length === 0) return undefined;
    const work = claimed?.[0]?.taskId;
    const [now, left] = await Promise.all([call.renew(), work === undefined ? undefined : handOverOf(work, ask)]);
    return now.held && (now.held.taskId === work ? shown(now.held, left, ask) : taken(now.held, call));
  },
  glance: ({ after }) => ({ after, work: true, messages: false }),
  async nothing({ types: wanted }, call) {
    const why = (await whyNoWork(call.ask, call.joined(), wanted).catch(unless('forbidden'))) ?? 'none is ready for you';
    return { text: `No work: ${why}.`, data: { why }, next: 'take_work again, or end your turn' };
  },
});

async function takeThis(work: string, call: ToolCall): Promise<ToolOutcome> {
  const { name, generation, held } = call.joined();
  if (held?.taskId === work) return taken(held, call, 'You still hold');
  if (held !== undefined) throw new QuorateError(failure('wrong_state', `you hold work ${held.taskId}; finish that first`));
  // A repeat of a claim that has succeeded is refused too, so the renewal decides.
  await call.ask.send(z.unknown(), 'POST', `${agentPath(name)}/claims`, { generation, task: work }).catch(unless('wrong_state'));
  const now = await call.renew();
  if (now.held?.taskId === work) return taken(now.held, call);
  const { why, holder } = await whereIs(work, call.ask);
  return { text: `You can't take it: ${why}.`, data: { why, holder }, next: 'take_work without `work`' };
}

async function whereIs(work: string, ask: Asker): Promise<{ readonly why: string; readonly holder?: string | undefined }> {
  const task = await recordOfWork(ask, work).catch(unless('forbidden'));
  if (task === undefined) return { why: `work ${work} is not open to you` };
  const { state, agent, requires, waitsFor = [] } = task;
  if (['assigned', 'running', 'cancelling'].includes(state)) return { why: `${agent} holds work ${work}`, holder: agent };
  const needs = state === 'pending' && requires.length > 0 ? [`needs ${requires.join(' and ')}`] : [];
  return { why: [`work ${work} is ${state}`, ...needs, ...waitsFor.map(({ detail }) => detail)].join('; ') };
}

const handOverOf = async (work: string, ask: Asker): Promise<string | undefined> =>
  (await noteAt(ask, handOverKey(work)).catch(unless('forbidden')))?.text;

const taken = async (held: HeldWork, { ask }: ToolCall, lead?: string): Promise<ToolOutcome> =>
  await shown(held, await handOverOf(held.taskId, ask), ask, lead);

/** `left` is the note of its last hand-over. */
async function shown(held: HeldWork, left: string | undefined, ask: Asker, lead = 'You hold'): Promise<ToolOutcome> {
  const { taskId, type, title, error } = held;
  const notes = [...(error === undefined ? [] : [`an earlier attempt failed: ${error}`]), ...(left === undefined ? [] : [left])];
  const lack = held.after.some(({ omitted }) => omitted) ? ' Long results in `after` are omitted: see `read` there.' : '';
  const begun = hasSavedWork(held) ? ' It was begun: go on from `saved` and `steps`.' : '';
  return {
    text: `${lead} work ${taskId} (${type})${title === undefined ? '' : `: ${title}`}.${lack}${begun}`,
    data: { work: { ...heldView(held), ...(await savedWorkOf(held, ask)), notes: notes.length === 0 ? undefined : notes } },
    next: 'do it, then finish',
    rest: 'parts',
    trace: pickTraceHeaders(held),
  };
}

async function notYours(work: string, ask: Asker): Promise<QuorateError> {
  const { why, holder } = await whereIs(work, ask);
  return new QuorateError(failure('stale_fence', `you don't hold it: ${why}`, { holder }));
}

const budgetSchema = z.object({
  budget: z.record(z.string(), z.unknown()).optional(),
  spent: z.record(z.string(), z.number()).default({}),
});

export const reportTool = mcpTool({
  name: 'report',
  description: 'Report progress on work that you hold. Tells you if it was cancelled.',
  effect: 'idempotent',
  needsAgent: true,
  input: z.strictObject({
    work: id,
    progress: z.number().min(0).max(1).optional(),
    note: z.string().max(4096).optional(),
    saved: z.unknown().optional().describe('checkpoint for its next holder'),
    usage,
  }),
  async run({ work, progress: given, saved, ...report }, call) {
    const { ask } = call;
    const { held } = call.joined();
    if (held?.taskId !== work) throw await notYours(work, ask);
    // A note counts only with a fraction.
    const progress = given ?? (report.note === undefined ? undefined : (held.progress ?? 0));
    const body = { fence: held.fence, progress, ...report };
    const { leaseMs, cancelRequested } = await ask.send(leaseSchema, 'POST', `${workPath(work)}/heartbeat`, body);
    if ((await saveWork(held, { saved, usage: report.usage }, call)) === 'release') return leaveOverBudget(held, ask);
    const { budget, spent } = (await ask.get(budgetSchema, `/v1/queues/${segment(held.queue)}`).catch(unless('forbidden'))) ?? {};
    const used = new Map(Object.entries(spent ?? {}));
    const left = Object.entries(budget ?? {}).flatMap(([unit, amounts]) => {
      const { data } = z.object({ limit: z.number() }).safeParse(amounts);
      return data === undefined ? [] : [[unit, Math.max(0, data.limit - (used.get(unit) ?? 0))]];
    });
    return {
      text: cancelRequested ? `Work ${work} was cancelled. Stop working on it.` : `Noted. Work ${work} is still yours.`,
      data: { leaseUntil: dateAfter(leaseMs), cancelRequested, budgetLeft: budget && Object.fromEntries(left) },
      next: cancelRequested ? 'finish with outcome failed' : 'go on, then finish',
    };
  },
});

async function leaveOverBudget({ taskId, fence }: HeldWork, ask: Asker): Promise<ToolOutcome> {
  await ask.write(z.unknown(), 'POST', `${workPath(taskId)}/release`, { fence, usage: {} });
  const text = `Saved. The budget of work ${taskId} is used up, so it waits for a person, and is no longer yours. Stop working on it.`;
  return { text, data: { released: true }, next: 'take_work' };
}

const finishInput = z.strictObject({
  work: id,
  outcome: z.enum(['done', 'failed', 'hand_over', 'wait']),
  result: z.unknown().optional(),
  files: z.record(z.string(), z.string()).optional().describe('texts to attach, by name'),
  reason: z.string().max(4096).optional(),
  to: id.optional().describe('hand_over: an agent or capability; absent: anyone'),
  ...waitFields,
  saved: z.unknown().optional(),
  usage,
});

export const finishTool = mcpTool({
  name: 'finish',
  description: 'Finish work that you hold. wait puts it aside for seconds, a signal, a question to a person, or new items.',
  effect: 'idempotent',
  needsAgent: true,
  input: finishInput,
  async run(input, call) {
    const { ask } = call;
    const { work, outcome } = input;
    checkWait(input);
    const agent = call.joined();
    // The fence of an attempt that has ended, so that a repeat gets the first answer.
    const { fence } = agent.held?.taskId === work ? agent.held : await holdingsOf(ask, agent.name, { task: work });
    if (fence === undefined) throw await notYours(work, ask);
    // A repeat finds them attached.
    if (agent.held?.taskId === work) {
      for (const [name, text] of Object.entries(input.files ?? {}))
        await ask.send(z.unknown(), 'PUT', `${workPath(work)}/files/${segment(name)}`, new TextEncoder().encode(text), { fence });
      await saveWork(agent.held, input, call);
    }
    const explained = async (error: unknown): Promise<never> => {
      throw hasCode(error, 'stale_fence') ? await notYours(work, ask) : error;
    };
    if (outcome === 'wait') return beginWait(input, fence, call).catch(explained);
    const { blocks = [] } = (outcome === 'done' ? await recordOfWork(ask, work).catch(unless('forbidden')) : undefined) ?? {};
    const { state, misfit }: AttemptEnd = await endAttempt(input, fence, agent, ask).catch(explained);
    if (misfit !== undefined) throw new QuorateError(failure('wrong_state', `work ${work} is now ${state}, because ${misfit}`));
    const unblocked = [];
    for (const next of blocks.slice(0, maxSuccessors))
      if (((await recordOfWork(ask, next).catch(unless('unknown_task')))?.state ?? 'blocked') !== 'blocked') unblocked.push(next);
    const opened = unblocked.length === 0 ? '' : ` That unblocked ${unblocked.join(', ')}.`;
    const isOffered = outcome === 'hand_over' && input.to === undefined && state === 'pending';
    const warning = isOffered ? ' If no colleague takes it, it comes back to you: then finish it as done or failed.' : '';
    return { text: `Work ${work} is now ${state}.${opened}${warning}`, data: { state, unblocked }, next: 'take_work' };
  },
});

type AttemptEnd = z.infer<typeof stateSchema> & { readonly misfit?: string };

/** A result that doesn't fit the schema of its work ends that work as dead, as it does for every other worker. */
async function complete(path: string, report: { readonly fence: number }, result: unknown, ask: Asker): Promise<AttemptEnd> {
  try {
    return await ask.send(stateSchema, 'POST', `${path}/complete`, { ...report, result });
  } catch (error) {
    if (!(error instanceof QuorateError) || error.failure.data?.['in'] !== 'schema') throw error;
    // Models often give JSON as text.
    const meant = typeof result === 'string' ? exactJsonIn(result) : undefined;
    if (meant !== undefined) return await complete(path, report, meant, ask);
    const misfit = error.failure.detail;
    const failed = { ...report, error: `the result was rejected: ${misfit}`.slice(0, 4096).toWellFormed(), retryable: false };
    return { ...(await ask.write(stateSchema, 'POST', `${path}/fail`, failed, `mcp misfit ${path} ${report.fence}`)), misfit };
  }
}

function exactJsonIn(text: string): unknown {
  try {
    return parseJson(text);
  } catch {
    return undefined;
  }
}

async function endAttempt(input: z.infer<typeof finishInput>, fence: number, { name, held }: AgentStanding, ask: Asker) {
  const { work, outcome, result, reason, to } = input;
  const path = workPath(work);
  const key = `mcp ${outcome} ${work} ${fence}`;
  const report = { fence, usage: input.usage };
  if (outcome === 'done') return complete(path, report, result, ask);
  if (outcome === 'failed') return ask.write(stateSchema, 'POST', `${path}/fail`, { ...report, error: reason ?? 'failed' }, key);
  const target = to === undefined ? undefined : await targetOf(to, ask);
  // A repeat gets the first answer, even if the heir has left since.
  if (target !== undefined && held?.taskId === work)
    await checkHeir(target, { ...held, ...(input.saved !== undefined && { hasCheckpoint: true }) }, ask).catch(unless('forbidden'));
  // Before the release, because the next holder may have the work a moment after it.
  if (reason !== undefined && held?.taskId === work)
    await ask
      .write(z.unknown(), 'PUT', notePath(handOverKey(work)), { value: `${name} handed it over: ${reason}` })
      .catch(unless('forbidden'));
  return ask.write(stateSchema, 'POST', `${path}/release`, { ...report, to: target }, key);
}

/** The `to` of a release: the agent of this name if the caller can see one, and else the capability. */
async function targetOf(to: string, ask: Asker): Promise<string> {
  if (to.startsWith('agent:')) return to;
  const found = await ask.get(z.object({}), agentPath(to)).catch(unless('unknown_agent', 'invalid_argument', 'forbidden'));
  return found === undefined ? to : `agent:${to}`;
}

const heirSchema = pickFields(agentAnswer, 'status', 'capabilities', 'swarms', 'steps');
/** Limit of the agents with a capability among which an heir is looked for. */
const maxHeirs = 1000;

/** @throws QuorateError if no agent that is meant could take the work. Its giver couldn't take it back. */
async function checkHeir(target: string, held: HeldWork, ask: Asker): Promise<void> {
  const { needs, swarm } = held;
  // People take work without being registered.
  if (target === 'person') return;
  const name = target.replace(/^agent:/, '');
  const page = pageWith(heirSchema);
  const { items, cursor } =
    name === target
      ? await ask.get(page, '/v1/agents', { all: name, limit: maxHeirs })
      : { items: [await ask.get(heirSchema, agentPath(name)).catch(unless('unknown_agent'))].filter((agent) => agent !== undefined) };
  if (items.length === 0)
    throw new QuorateError(failure('not_found', `no agent has the name or capability ${name}, so you still hold the work`));
  const hindrances = items.map(({ status, capabilities, swarms, steps }) => {
    if (status === 'down' || status === 'draining') return `is ${status}`;
    if (swarm !== undefined && !swarms.includes(swarm)) return `is not in the swarm ${swarm}`;
    if (hasSavedWork(held) && steps !== true) return "can't read what the work has saved";
    return needs.filter((need) => !capabilities.includes(need)).map((need) => `lacks ${need}`)[0];
  });
  if (cursor !== undefined || hindrances.includes(undefined)) return;
  const who = name === target ? `no agent with ${name} can take it: the first` : name;
  throw new QuorateError(failure('not_found', `${who} ${hindrances[0]}, so you still hold the work`));
}
