import type { ServerResponse } from 'node:http';
import { failure, QuorateError } from '../../core/errors.ts';
import { systemTimers } from '../../core/system-time.ts';
import { type EventPlace, isNewAfter, isNoticed, placeAfter, type ToldEvent } from '../../replica/event-log.ts';
import { Room } from '../../intake/room.ts';
import type { NodeService } from '../../node/service.ts';
import { sourceOf } from '../client-port.ts';
import { followInTurns } from '../new-events.ts';
import { RowEvents } from '../row-events.ts';
import { route, type Route } from '../route.ts';
import { eventsQuery } from '../schemas.ts';
import { eventTurns } from '../stream-room.ts';

/** Interval between comments, which keep proxies from closing an idle stream and detect readers that are gone. */
const keepAliveMs = 15_000;
/** Unsent bytes beyond which a reader is disconnected; it may resume with Last-Event-ID. */
const maxUnsentBytes = 16 * 1024 * 1024;
/**
 * Limit for all readers together. Beyond it, readers with more than `maxUnsentWhenFull` unsent bytes are disconnected.
 */
const maxAllUnsentBytes = 256 * 1024 * 1024;
const maxUnsentWhenFull = 256 * 1024;
/** Limit of readers. Each takes some 15 µs for every batch of events, in which the node does nothing else. */
const maxReaders = 4096;

export function eventRoutes(node: NodeService): Route[] {
  const open = new Set<() => void>();
  /** By token, or by address without one. */
  const readers = new Room<string>(maxReaders, Infinity);
  const unsent = new Room<ServerResponse>(Infinity, maxAllUnsentBytes);
  const turns = eventTurns(systemTimers);
  const rows = new RowEvents(node);
  // Readers resume at another node.
  node.onRemoved(() => {
    for (const end of open) end();
  });
  return [
    route({
      method: 'GET',
      path: '/v1/events',
      needs: 'read',
      summary: 'Server-sent events after a log index; their ids are log indices',
      isStream: true,
      query: eventsQuery,
      answers: { 200: 'text/event-stream' },
      handle: ({ query: { from, kinds }, header, by, check, signal, reply }) => {
        if (node.isRemoved) throw new QuorateError(failure('unavailable', 'this node was removed from the cluster; use another node'));
        const last = /^(\d{1,16})(?:\.(\d{1,16}))?$/.exec(header('last-event-id') ?? '');
        const start = last === null ? from : Number(last[1]);
        let place =
          start === undefined ? { index: node.status().appliedIndex, ts: Date.now() } : { index: start, ts: Number(last?.[2] ?? 0) };
        const own = reply();
        const client = by ?? sourceOf(own.request.ip);
        if (!readers.fits(client, 0))
          throw new QuorateError(failure('overloaded', 'this node has too many readers of events; use another node, or retry later'));
        own.hijack();
        const { raw } = own;
        for (const [name, value] of Object.entries(own.getHeaders())) if (value !== undefined) raw.setHeader(name, value);
        raw.writeHead(200, { 'content-type': 'text/event-stream', 'cache-control': 'no-store', connection: 'close' });
        const asked = new Set<string>(kinds);
        // A node that lags behind reaches events that the reader already has from another node.
        const wantedOf = (events: readonly ToldEvent[]): readonly ToldEvent[] =>
          events.filter((event) => (asked.size === 0 || event.kind === 'gap' || asked.has(event.kind)) && isNewAfter(event, start ?? 0));
        /** Returns false if the reader leaves too much unread, or would if it got all of these. */
        const send = (wanted: readonly ToldEvent[]): boolean => {
          if (wanted.length === 0) return true;
          const maxBytes = unsent.fits(raw, 0) ? maxUnsentBytes : maxUnsentWhenFull;
          let [text, count] = ['', 0];
          for (const event of wanted) {
            const next = wanted[++count];
            place = placeAfter(place, event);
            text += textOf(event, next, place);
            if (text.length > maxBytes && isLastOfId(event, next)) break;
          }
          const bytes = Buffer.byteLength(text);
          unsent.add(raw, bytes);
          raw.write(text, () => unsent.free(raw, bytes));
          return count === wanted.length && raw.writableLength <= maxBytes;
        };
        raw.write(': quorate\n\n');
        // A reader that loses this node before the first event misses nothing: it continues from here at another one.
        if (start === undefined) raw.write(`${idLine(place)}\n`);
        else if (!send(wantedOf(node.eventsAfter(start, place.ts)))) {
          // It reads this part and asks for the next. If it were disconnected at once, it would ask for the same again.
          signal.addEventListener('abort', () => unsent.leave(raw));
          // Until it has read it, it holds memory like any other reader.
          if (!raw.destroyed) {
            readers.add(client, 0);
            raw.once('close', () => readers.free(client, 0));
          }
          raw.end();
          return { body: undefined };
        }
        const unsubscribe = followInTurns(node, turns.of(client), (events) => {
          const wanted = wantedOf(events);
          if (wanted.length > 0 && !isAllowed(check)) end();
          else if (!send(wanted)) raw.destroy();
          return wanted.length;
        });
        let isRowUnsent = false;
        const tellRows = (text: string): void => {
          if (!isAllowed(check)) return end();
          // A later one replaces it, so one at a time is enough for a slow reader.
          if (isRowUnsent) return;
          isRowUnsent = true;
          raw.write(text, () => (isRowUnsent = false));
        };
        const timer = setInterval(() => {
          if (isAllowed(check)) raw.write(':\n\n');
          else end();
        }, keepAliveMs);
        const end = (): void => {
          if (open.delete(end)) readers.free(client, 0);
          unsent.leave(raw);
          clearInterval(timer);
          unsubscribe();
          rows.leave(tellRows);
          raw.end();
        };
        open.add(end);
        readers.add(client, 0);
        signal.addEventListener('abort', end);
        if (asked.has('row')) rows.join(tellRows);
        if (signal.aborted) end();
        return { body: undefined };
      },
    }),
  ];
}

/** Whether the reader's token is still valid. */
function isAllowed(check: () => void): boolean {
  try {
    check();
    return true;
  } catch {
    return false;
  }
}

/** Text of each event, serialized once for all readers. */
const texts = new WeakMap<ToldEvent, string>();

/**
 * A reader that reconnects resumes after the last id it received. So only the last event of an index has an id. For an
 * event that the node noticed by itself, the id includes the time, because the index may not change between such
 * events. Progress that follows at the same index keeps that time.
 */
function textOf(event: ToldEvent, next: ToldEvent | undefined, place: EventPlace): string {
  const text = texts.get(event) ?? `event: ${event.kind}\ndata: ${JSON.stringify(event)}\n\n`;
  texts.set(event, text);
  return isLastOfId(event, next) ? idLine(place) + text : text;
}

const idLine = ({ index, ts }: EventPlace): string => (ts === 0 ? `id: ${index}\n` : `id: ${index}.${ts}\n`);

/** Whether a reader that got this event, and not the next, can go on after it. */
export const isLastOfId = (event: ToldEvent, next: ToldEvent | undefined): boolean => next === undefined || idOf(next) !== idOf(event);

const idOf = (event: ToldEvent): string => (isNoticed(event) && 'ts' in event ? `${event.index}.${event.ts}` : String(event.index));
