import { effect, signal } from '@preact/signals';
import { createParser } from 'eventsource-parser';
import type { Reach, Status } from './answers.ts';
import { journal, keep, noteLeader, noteStep, type TaskEvent } from './journal.ts';
import { get, refusalOf, send, token, withQuery } from './request.ts';

const kinds = [
  'task',
  'step',
  'agent',
  'queue',
  'breaker',
  'key',
  'member',
  'partition',
  'vote',
  'decision',
  'divergence',
  'reservation',
  'lock',
  'row',
] as const;

/**
 * Kinds of news: events, a task's progress, a change of links or leaders, a `commit` of more than keys, `all` after a
 * gap in the events, a stream that has `connected`, and an own `action`.
 */
export type Topic = (typeof kinds)[number] | 'progress' | 'links' | 'commit' | 'all' | 'connected' | 'action';

type Event = { readonly index: number; readonly ts: number } & (
  | TaskEvent
  | ({ readonly kind: 'row' } & Reach)
  | { readonly kind: 'member'; readonly change: string; readonly name: string; readonly term: number }
  | { readonly kind: Exclude<(typeof kinds)[number], 'task' | 'row' | 'member'> | 'gap' }
);

/** Commands whose events a new page reads, for its lanes and the times of steps: some 2 MB. */
const maxPastCommands = 10_000;
/** The node sends `row` at least every 5 s. */
const maxSilenceMs = 12_000;
const retryMs = 1000;

export const connection = signal<{ readonly state: 'connecting' | 'live' | 'lost' | 'denied'; readonly detail?: string }>({
  state: 'connecting',
});
export const reach = signal<Reach | undefined>(undefined);
/** The node's clock, in steps of a second. It stands still while the node doesn't answer. */
export const nowMs = signal(Date.now());
export const isVisible = signal(!document.hidden);
export const listeners = new Set<(topic: Topic) => void>();

let skewMs = 0;
/** The node's clock at this moment. Nothing is rendered again when it moves. */
export const nodeMs = (): number => Date.now() + skewMs;
let lastIndex = 0;
let lastLinks = '';
let appliedAtRow: number | undefined;
/** The indices since that row that have written keys. Their events tell all that they have changed. */
const keyWrites = new Set<number>();
let lostMs: number | undefined;
/** Cluster and release that served this page. */
let source: string | undefined;

export function tell(topic: Topic): void {
  for (const listener of listeners) listener(topic);
}

/** Keeps one stream of events open while the tab is visible, because a browser has only six connections to a host. */
export function followEvents(): void {
  document.addEventListener('visibilitychange', () => (isVisible.value = !document.hidden));
  effect(() => {
    const stop = new AbortController();
    // Another token needs another stream.
    void token.value;
    if (isVisible.value) queueMicrotask(() => void follow(stop.signal));
    return () => stop.abort();
  });
  setInterval(() => {
    if (!document.hidden && lostMs === undefined) nowMs.value = Date.now() + skewMs;
  }, 1000);
}

async function follow(stop: AbortSignal): Promise<void> {
  while (!stop.aborted) {
    const { status, message } = refusalOf(await readStream(stop).catch((error: unknown) => error));
    if (stop.aborted) return;
    const isDenied = status === 401 || status === 403;
    connection.value = { state: isDenied ? 'denied' : 'lost', ...(status === 0 ? {} : { detail: message }) };
    if (isDenied) return;
    lostMs ??= Date.now() + skewMs;
    await new Promise((resolve) => setTimeout(resolve, retryMs));
  }
}

async function readStream(stop: AbortSignal): Promise<void> {
  const { appliedIndex, clusterId, version } = await get<Status>('/v1/status');
  if ((source ??= `${clusterId} ${version}`) !== `${clusterId} ${version}`) location.reload();
  // One index back, because progress has the index of the last entry.
  const from = Math.max(0, appliedIndex - maxPastCommands, Math.min(lastIndex, appliedIndex) - 1);
  const silence = new AbortController();
  const watch = (): ReturnType<typeof setTimeout> => setTimeout(() => silence.abort(), maxSilenceMs);
  let timer = watch();
  try {
    const { body } = await send(withQuery('/v1/events', { from, kinds: kinds.join(',') }), {
      signal: AbortSignal.any([stop, silence.signal]),
    });
    if (body === null) return;
    connection.value = { state: 'live' };
    if (lostMs !== undefined) keep(journal.outages, lostMs, Date.now() + skewMs);
    lostMs = undefined;
    tell('connected');
    const reader = body.pipeThrough(new TextDecoderStream()).getReader();
    const topics = new Set<Topic>();
    const parser = createParser({ onEvent: ({ data }) => topics.add(take(JSON.parse(data))) });
    for (let piece = await reader.read(); !piece.done; piece = await reader.read()) {
      clearTimeout(timer);
      timer = watch();
      parser.feed(piece.value);
      for (const topic of topics) tell(topic);
      topics.clear();
    }
  } finally {
    clearTimeout(timer);
    silence.abort();
  }
}

function take(event: Event): Topic {
  if (event.kind === 'gap') return 'all';
  if (event.kind === 'row') return takeRows(event);
  lastIndex = Math.max(lastIndex, event.index);
  if (event.kind === 'member' && event.change === 'leader') noteLeader(event.term, event.name, event.ts);
  if (event.kind === 'key' && event.index > (appliedAtRow ?? Infinity)) keyWrites.add(event.index);
  if (event.kind !== 'task') return event.kind;
  if (event.progress !== undefined || event.note !== undefined) return 'progress';
  noteStep(event);
  return 'task';
}

function takeRows(event: Reach & { readonly index: number; readonly ts: number }): Topic {
  const { rows, state, index, ts } = event;
  if ((appliedAtRow ?? index) + keyWrites.size !== index) tell('commit');
  keyWrites.clear();
  appliedAtRow = index;
  skewMs = ts - Date.now();
  reach.value = event;
  for (const { node, fresh, leader, term } of rows) if (fresh && leader === node) noteLeader(term, node, ts);
  const links = JSON.stringify([state, rows.map(({ fresh, hears, leader, term }) => [fresh, hears, leader, term])]);
  const isSame = links === lastLinks;
  lastLinks = links;
  return isSame ? 'row' : 'links';
}
