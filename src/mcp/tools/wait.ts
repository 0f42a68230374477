import * as z from 'zod';
import { counted } from '../../core/text.ts';
import { hasCode, rest } from '../cluster.ts';
import { unreadOf } from '../inbox.ts';
import { holdingsOf } from '../standing.ts';
import { type ToolCall, toolFields, waitingTool } from '../tool.ts';
import { hasEnded, recordOfWork } from './work.ts';

const reasons = z
  .array(z.enum(['message', 'work', 'result', 'note', 'decision', 'reservation']))
  .min(1)
  .max(6);
const ticketSchema = z.object({
  for: reasons,
  work: z.string().optional(),
  /** The cursor. */
  index: z.number(),
  ts: z.number(),
  /** The log index at which the wait began. */
  after: z.number(),
});
type Ticket = z.infer<typeof ticketSchema>;

interface LogEvent {
  readonly kind: string;
  readonly index: number;
  readonly ts?: number;
  readonly state?: string;
  readonly [field: string]: unknown;
}

/** Not a schema, which would copy each: an old cursor brings up to 40,000 events, which would stall a node. */
const isEvent = (told: unknown): told is LogEvent =>
  typeof told === 'object' && told !== null && 'kind' in told && 'index' in told && typeof told.index === 'number';

type Found = Readonly<Record<string, unknown>>;

const kindsOf = {
  message: ['message'],
  work: ['task'],
  result: ['task'],
  note: ['key'],
  decision: ['vote', 'decision'],
  reservation: ['reservation'],
} as const;

/** Limit of the events in one answer, but for the rest of the last index. */
const maxEvents = 50;
/** Time for the events that came together with the first one. It is also the least time that a look takes. */
const gatherMs = 100;
/** Least interval of the looks. A token that may not read events has nothing else. */
const pollMs = 1000;

export const waitTool = waitingTool({
  name: 'wait',
  description: 'Wait until something happens, instead of asking again and again.',
  effect: 'read',
  needsAgent: true,
  input: z.strictObject({
    for: reasons.optional().describe('default: message, and work or the result of `work`'),
    work: toolFields.id.optional().describe('whose result'),
    seconds: toolFields.seconds,
    part: toolFields.part,
    cursor: z
      .string()
      .regex(/^\d{1,15}\.\d{1,15}$/)
      .optional()
      .describe('of the last wait or reserve, to miss nothing'),
  }),
  ticket: ticketSchema,
  async run({ for: given, work, seconds, cursor }, call) {
    const [index = call.joined().index, ts = Date.now()] = cursor?.split('.').map(Number) ?? [];
    const wanted: Ticket['for'] = given ?? ['message', work === undefined ? 'work' : 'result'];
    return {
      ticket: { for: wanted, work, index, ts, after: call.joined().index },
      seconds,
    };
  },
  async look(ticket, call, waitMs) {
    const endMs = performance.now() + Math.min(waitMs, pollMs);
    const present = await presentFor(ticket, call);
    const { events, cursor } = await eventsFor(ticket, call, present.length > 0 ? 0 : waitMs);
    const all = [...(present.length > 0 || waitMs === 0 ? present : await presentFor(ticket, call)), ...events];
    // A busy cluster has a hint at every moment.
    if (all.length === 0) return rest(endMs - performance.now(), call.ask.signal).then(() => undefined);
    const kinds = [...new Set(all.map(({ kind }) => String(kind)))];
    const text = `${counted(all.length, 'event')}: ${kinds.join(', ')}.`;
    const next = kinds.includes('work') ? 'take_work' : undefined;
    // A repeat of the call finds a result again, but may miss the events of the log.
    return { text, data: { events: all, cursor }, next, rest: events.length === 0 && kinds.includes('result') ? 'parts' : undefined };
  },
  glance: ({ for: wanted, after }) =>
    wanted.every((each) => each === 'message' || each === 'work')
      ? { after, work: wanted.includes('work'), messages: wanted.includes('message') }
      : undefined,
  async nothing({ index, ts, work }, { ask }) {
    const gates = work === undefined ? [] : ((await recordOfWork(ask, work).catch(() => undefined))?.waitsFor ?? []);
    return {
      text: `Nothing has happened.${gates.length === 0 ? '' : ` Work ${work} waits: ${gates.map(({ detail }) => detail).join('; ')}.`}`,
      data: { events: [], cursor: `${index}.${ts}` },
      next: 'wait again with this cursor, or end your turn',
    };
  },
});

/** The conditions that hold now, however long ago they began: unread messages, ready work, and the named result. */
async function presentFor({ for: wanted, work, after }: Ticket, call: ToolCall): Promise<readonly Found[]> {
  const { ask } = call;
  const agent = call.joined();
  const found: Found[] = [];
  if (wanted.includes('message'))
    for (const { number, from } of (await unreadOf(ask, agent.name)).items) found.push({ kind: 'message', number, from });
  if (wanted.includes('message') && found.length === 0 && agent.index > after) {
    // An MCP task stays completed after its message was read.
    const number = (await holdingsOf(ask, agent.name, { after, consistency: 'local' })).news?.message;
    if (number !== undefined) found.push({ kind: 'message', number });
  }
  if (wanted.includes('work') && agent.held === undefined) {
    const { ready } = await holdingsOf(ask, agent.name, { ready: 'true' });
    if (ready !== undefined) found.push({ kind: 'work', work: ready });
  }
  if (wanted.includes('result') && work !== undefined) {
    const { state, result, error } = await recordOfWork(ask, work);
    // First, so that its parts don't depend on messages that are read meanwhile.
    if (hasEnded({ state })) found.unshift({ kind: 'result', work, state, result, error });
  }
  return found;
}

const isFromLog = ({ for: wanted, work }: Ticket): boolean =>
  wanted.some((each) => each !== 'message' && each !== 'work' && (each !== 'result' || work === undefined));

/** An event as the answer has it; undefined unless the ticket asks for it. */
function shown(event: LogEvent, ticket: Ticket, name: string): Found | undefined {
  const { kind, state, task } = event;
  if (kind === 'task')
    return ticket.for.includes('result') && ticket.work === undefined && hasEnded(event)
      ? { kind: 'result', work: task, state }
      : undefined;
  // The agent knows what it has done itself.
  if (kind === 'reservation' && event['agent'] === name && event['change'] !== 'expired' && event['change'] !== 'lost') return undefined;
  if (kind === 'key') return { kind: 'note', key: event['key'], version: event['version'] };
  // Votes are not in the log, so only their time tells the new ones.
  if (kind === 'vote')
    return state !== 'open' && (event.ts ?? 0) > ticket.ts ? { ...event, kind: 'decision', id: event['vote'] } : undefined;
  return kind === 'message' ? undefined : event;
}

/** Whether the event may have changed what `presentFor` finds. */
const isHint = (
  { kind, state, task, agent, index }: LogEvent,
  ticket: Ticket,
  { name, index: seen }: { name: string; index: number },
): boolean =>
  index > seen &&
  (kind === 'message' ? agent === name : kind === 'task' && (task === ticket.work || (state === 'pending' && ticket.for.includes('work'))));

/** Follows the events after the ticket's cursor until one is wanted or a hint, or the time is up. */
async function eventsFor(ticket: Ticket, call: ToolCall, waitMs: number): Promise<{ events: readonly Found[]; cursor: string }> {
  const { ask } = call;
  const agent = call.joined();
  const events: Found[] = [];
  let { index, ts } = ticket;
  if (waitMs === 0 && !isFromLog(ticket)) return { events, cursor: `${index}.${ts}` };
  const woken = new AbortController();
  const done = new AbortController();
  const wake = (): void => woken.abort();
  const kinds = [...new Set(ticket.for.flatMap((each) => kindsOf[each]))];
  const following = ask.cluster.follow(isFromLog(ticket) ? index : agent.index, kinds, done.signal, (event) => {
    if (!isEvent(event) || (events.length >= maxEvents && event.index > index)) return;
    const found = shown(event, ticket, agent.name);
    if (found !== undefined) {
      events.push(found);
      index = Math.max(index, event.index);
      ts = event.kind === 'vote' ? Math.max(ts, event.ts ?? 0) : ts;
    }
    if (found !== undefined || isHint(event, ticket, agent)) wake();
  });
  ask.signal.addEventListener('abort', wake);
  const timing = rest(waitMs - gatherMs, woken.signal).then(() => rest(gatherMs, ask.signal));
  try {
    await Promise.race([following, timing]);
  } catch (error) {
    if (!hasCode(error, 'forbidden') || isFromLog(ticket)) throw error;
  } finally {
    ask.signal.removeEventListener('abort', wake);
    wake();
    done.abort();
  }
  return { events, cursor: `${index}.${ts}` };
}
