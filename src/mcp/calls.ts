import * as z from 'zod';
import { BoundedMap } from '../core/bounded-map.ts';
import { type Failure, failure, type FailureCode, QuorateError } from '../core/errors.ts';
import { isTemporary } from '../core/retry.ts';
import { counted } from '../core/text.ts';
import type { TraceHeaders } from '../core/trace-headers.ts';
import { Asker, hasCode, type McpCluster, unless } from './cluster.ts';
import { handleOf, textInHandle } from './handles.ts';
import type { Inboxes } from './inbox.ts';
import { meantArguments } from './meant-arguments.ts';
import { boundedOutcome, jsonBytesOf, maxToolResultBytes, partOfOutcome } from './parts.ts';
import { type AgentStanding, holdingsOf, type Me } from './standing.ts';
import type { Glance, McpIdentity, McpTool, ToolCall, ToolOutcome } from './tool.ts';
import { mcpTools } from './tools.ts';
import { joinTool } from './tools/agents.ts';

export type McpResult = Readonly<Record<string, unknown>>;

/** A way in: the bridge's session, or one request to a node. */
export interface McpDoor {
  readonly cluster: McpCluster;
  readonly identity: McpIdentity;
  readonly inboxes: Inboxes;
  readonly tools: readonly McpTool[];
  /** Quorate's version. */
  readonly version: string;
  readonly onCall?: (tool: string, outcome: 'ok' | 'error' | 'task') => void;
}

/** One request of a client, and its way back. */
export interface McpExchange {
  /** Aborted when the client cancels the request or leaves. */
  readonly signal: AbortSignal;
  /** Sends a notification before the response. */
  notify(method: string, params: McpResult): void;
  /** Calls back if the whole response was sent. */
  onSent(callback: () => void): void;
}

/** The parts of a request that say who asks, and how it can wait. */
export interface McpCaller extends McpExchange {
  readonly client: string;
  readonly hasTasks: boolean;
  readonly progressToken: string | number | undefined;
  readonly trace: TraceHeaders;
}

/** Some clients cut a silent call after 30 s. */
const maxSilentSeconds = 25;
/** Clients cut any call after 60 s. */
const maxHeldSeconds = 50;
/** Interval of progress notifications, and the longest look: after each one, the agent is renewed. */
const sliceMs = 10_000;
const pollIntervalMs = 5000;
const taskTtlMs = 24 * 3_600_000;

const advice: Partial<Record<FailureCode, string>> = {
  invalid_argument: 'correct the arguments, and call again',
  too_large: 'send less, and call again',
  unknown_agent: 'join',
  stale_generation: 'join',
  stale_fence: 'stop working on it, then take_work',
  already_completed: 'take_work',
  wrong_state: 'work, to see its state',
  unknown_task: 'work, to list what there is',
  not_found: 'check the name, and call again',
  version_mismatch: 'merge your change into this text, and write_note with this version',
  unauthorized: 'tell your person: the token is missing or no longer valid',
  forbidden: 'tell your person: the token does not permit this',
  byzantine_unavailable: 'ask_vote with by: person',
  upgrade_unfinished: 'tell your person: `quorate upgrade status` says what is missing',
  unavailable: 'call again later; if it stays so, tell your person to run `quorate status`',
};

class Call implements ToolCall {
  readonly ask: Asker;
  readonly identity: McpIdentity;
  readonly client: string;
  readonly trace: TraceHeaders;
  readonly #door: McpDoor;
  readonly #caller: McpCaller;
  agent: AgentStanding | undefined;

  constructor(door: McpDoor, caller: McpCaller) {
    this.#door = door;
    this.#caller = caller;
    this.ask = new Asker(door.cluster, caller.signal);
    this.identity = door.identity;
    this.client = caller.client;
    this.trace = caller.trace;
  }

  /** Finds the caller and renews its leases, so that every call is a sign of life. */
  async begin(handle: unknown): Promise<void> {
    if (handle !== undefined && typeof handle !== 'string')
      throw new QuorateError(failure('invalid_argument', 'me: must be the text from join'));
    const me = await this.identity.find(handle);
    if (me !== undefined) await this.renew(me);
  }

  joined(): AgentStanding {
    if (this.agent !== undefined) return this.agent;
    throw new QuorateError(
      failure('unknown_agent', this.identity.usesHandles ? 'this tool needs `me` from join' : 'you have not joined yet'),
    );
  }

  async renew(me: Me = this.joined()): Promise<AgentStanding> {
    // The inbox of a name that another session has taken is no longer the caller's.
    this.agent = undefined;
    this.agent = await this.identity.renew(this.ask, me);
    await this.#door.inboxes.onRenewed(this.agent);
    return this.agent;
  }

  /** Looks for the end of a wait. A message may arrive meanwhile, so only a later renewal knows that there is none. */
  async look({ waiter }: McpTool, ticket: unknown, waitMs: number): Promise<ToolOutcome | undefined> {
    this.agent &&= { ...this.agent, hasMail: undefined };
    return await waiter?.look(ticket, this, waitMs);
  }

  async result(outcome: ToolOutcome, isError = false): Promise<McpResult> {
    const { agent } = this;
    const usual = agent === undefined ? 'join, to take work' : agent.held === undefined ? 'take_work' : `finish work ${agent.held.taskId}`;
    const { text, data, next = usual, trace = {} } = boundedOutcome(outcome);
    const roomBytes = maxToolResultBytes - jsonBytesOf({ text, data, next });
    const {
      inbox = [],
      unread = 0,
      dropped,
      onSent,
    } = agent === undefined ? {} : await this.#door.inboxes.open(this.ask, agent, roomBytes);
    if (onSent !== undefined) this.#caller.onSent(onSent);
    const summary = inbox.length === 0 ? text : `${text} You have ${counted(inbox.length, 'new message')} in inbox.`;
    // Some clients show the model only `content`, some only `structuredContent`, and some only its beginning.
    const structuredContent = { inbox, next, summary, moreUnread: unread || undefined, dropped: dropped || undefined, ...data };
    const content = [summary, JSON.stringify(structuredContent)].map((each) => ({ type: 'text', text: each }));
    return {
      content,
      structuredContent,
      ...(isError ? { isError } : {}),
      ...(Object.values(trace).every((header) => header === undefined) ? {} : { _meta: trace }),
    };
  }

  /** A failure as an ordinary result, which the model can read. */
  failed({ code, detail, data }: Failure): Promise<McpResult> {
    const { type: _type, title: _title, status: _status, next: _next, isReplaced, ...facts } = data ?? {};
    const next = isReplaced === true ? 'stop, or join under another name' : (advice[code] ?? 'call again in a few seconds');
    const rest = code === 'version_mismatch' ? { call: 'notes with this key' } : undefined;
    return this.result({ text: `${code}: ${detail}. Next: ${next}.`, data: { ...facts, code, cause: detail }, next, rest }, true);
  }
}

/** `tools/call`. */
export async function callTool(door: McpDoor, caller: McpCaller, tool: McpTool, { me: handle, ...given }: McpResult): Promise<McpResult> {
  const me = handle === null || handle === '' ? undefined : handle;
  const input = meantArguments(tool.input, given);
  const call = new Call(door, caller);
  const count = (outcome: 'ok' | 'error' | 'task'): void => door.onCall?.(tool.name, outcome);
  try {
    if (tool !== joinTool) await call.begin(me);
    const first = await tool.run(input, call);
    let outcome = 'text' in first ? first : await call.look(tool, first.ticket, 0);
    if (outcome === undefined && 'ticket' in first && caller.hasTasks && first.seconds !== 0) {
      const createdMs = Date.now();
      const state = Buffer.from(JSON.stringify([createdMs, first.ticket, me])).toString('base64url');
      const taskId = handleOf(await door.identity.key(), 'task', `w1.${tool.name}.${state}`);
      count('task');
      return { resultType: 'task', ...taskView(taskId, createdMs, 'working') };
    }
    if ('ticket' in first) outcome ??= await hold(tool, first.ticket, first.seconds ?? Infinity, call, caller);
    const { part } = input;
    // Some models fill in 0 for each number that they could leave out.
    if (outcome?.rest === 'parts' && typeof part === 'number' && part !== 0) outcome = partOfOutcome(outcome, part);
    const result = await call.result(outcome ?? { text: '', data: {} });
    count('ok');
    return result;
  } catch (error) {
    count('error');
    if (!(error instanceof QuorateError)) throw error;
    return call.failed(error.failure);
  }
}

/** Keeps the call open, for a client without tasks. */
async function hold(tool: McpTool, ticket: unknown, wanted: number, call: Call, caller: McpCaller): Promise<ToolOutcome | undefined> {
  const { progressToken, signal } = caller;
  const total = Math.min(wanted, progressToken === undefined ? maxSilentSeconds : maxHeldSeconds);
  const startMs = performance.now();
  const passedMs = (): number => performance.now() - startMs;
  const tell = (): void => {
    const progress = Math.round(passedMs() / 1000);
    if (progressToken !== undefined && progress < total)
      caller.notify('notifications/progress', { progressToken, progress, total, message: `${tool.name} waits` });
  };
  tell();
  const timer = setInterval(tell, sliceMs);
  try {
    while (passedMs() < 1000 * total && !signal.aborted) {
      if (call.agent !== undefined) await call.renew();
      const outcome = await call.look(tool, ticket, Math.max(1, Math.min(sliceMs, 1000 * total - passedMs())));
      if (outcome !== undefined) return outcome;
    }
  } finally {
    clearInterval(timer);
  }
  return tool.waiter?.nothing(ticket, call);
}

const taskView = (taskId: string, createdMs: number, status: 'working' | 'completed' | 'cancelled') => ({
  taskId,
  status,
  createdAt: new Date(createdMs).toISOString(),
  lastUpdatedAt: new Date(status === 'working' ? createdMs : Date.now()).toISOString(),
  ttlMs: taskTtlMs,
  pollIntervalMs,
});

const stateSchema = z.tuple([z.number(), z.unknown(), z.string().nullable()]);

/** The wait that the id of an MCP task describes; undefined if the id is not valid or has expired. */
export async function waitIn({ identity }: McpDoor, taskId: string) {
  const [version, name, state = ''] = textInHandle(await identity.key(), 'task', taskId)?.split('.') ?? [];
  const tool = mcpTools.find((each) => each.name === name);
  if (version !== 'w1' || tool === undefined) return undefined;
  const [createdMs, ticket, me] = stateSchema.parse(JSON.parse(Buffer.from(state, 'base64url').toString()));
  return Date.now() > createdMs + taskTtlMs ? undefined : { taskId, tool, createdMs, ticket, me: me ?? undefined };
}

type McpWait = NonNullable<Awaited<ReturnType<typeof waitIn>>>;

const maxCancelled = 1000;
/** Only a poll takes work, so a task ends when its client stops polling. This process also remembers the newest. */
const cancelled = new BoundedMap<string, true>(maxCancelled);

/** `tasks/cancel`. */
export async function cancelWait({ cluster, identity }: McpDoor, { signal }: McpCaller, { taskId, me }: McpWait): Promise<McpResult> {
  const agent = me === undefined ? undefined : await identity.find(me);
  // The id gives no right: only a token that may speak for the agent ends its wait.
  if (agent !== undefined)
    await holdingsOf(new Asker(cluster, signal), agent.name, { consistency: 'local' }).catch(unless('unknown_agent'));
  cancelled.set(taskId, true);
  return {};
}

/** A poll renews an agent that has been silent for this long. A bridge beats more often by itself. */
const maxSilenceMs = 20_000;

/** Whether a poll has nothing to do. This takes one request, where a renewal and a claim take four. */
async function isQuiet({ ask, identity }: Call, handle: string | undefined, wanted: Glance | undefined): Promise<boolean> {
  const me = await identity.find(handle);
  if (me === undefined || wanted === undefined) return false;
  const { generation, state, items, news } = await holdingsOf(ask, me.name, { after: wanted.after });
  if (generation !== me.generation || state !== 'up' || items.length > 0 || news === undefined || news.lastSeenMs > maxSilenceMs)
    return false;
  return (
    !(wanted.work && (news.mayGetWork || news.began !== undefined)) && !(wanted.messages && (news.unread > 0 || news.message !== undefined))
  );
}

/** `tasks/get`. */
export async function pollWait(door: McpDoor, caller: McpCaller, { taskId, tool, createdMs, ticket, me }: McpWait): Promise<McpResult> {
  if (cancelled.has(taskId)) return taskView(taskId, createdMs, 'cancelled');
  const call = new Call(door, caller);
  let result: McpResult | undefined;
  try {
    if (await isQuiet(call, me, tool.waiter?.glance?.(ticket))) return taskView(taskId, createdMs, 'working');
    await call.begin(me);
    const outcome = await call.look(tool, ticket, 0);
    result = outcome && (await call.result(outcome));
  } catch (error) {
    if (!(error instanceof QuorateError)) throw error;
    // The wait outlasts trouble of the cluster.
    if (!isTemporary(error, 'overload') && !hasCode(error, 'aborted')) result = await call.failed(error.failure);
  }
  if (result === undefined) return taskView(taskId, createdMs, 'working');
  return { ...taskView(taskId, createdMs, 'completed'), result: { resultType: 'complete', ...result } };
}
