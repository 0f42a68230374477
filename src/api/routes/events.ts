import { eventsQuery } from '../../contract/requests/events.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import { clusterHeader } from '../../core/proofs.ts';
import { systemTimers } from '../../core/system-time.ts';
import { SharedCapacity, CapacityShare } from '../../intake/shared-capacity.ts';
import { eventTurns, CapacityBySender } from '../../intake/stream-limits.ts';
import type { NodeService } from '../../node/service.ts';
import { isNewAfter, newLogGap, type ToldEvent } from '../../replica/event-log.ts';
import { maySee } from '../callers.ts';
import { type EventsText, eventsText, idLine, newEventsText, unpooled } from '../events/event-texts.ts';
import { followInTurns, isOfAnotherLog, priceOfTelling } from '../events/new-events.ts';
import { keepProving } from '../events/proofs.ts';
import { RowEvents } from '../events/row-events.ts';
import { sourceOf } from '../port/source.ts';
import { removedNode } from '../problem.ts';
import { route, type Route } from '../route.ts';

/** Interval between comments, which keep proxies from closing an idle stream and detect readers that are gone. */
const keepAliveMs = 15_000;
/** Unsent bytes beyond which a reader is disconnected; it may resume with Last-Event-ID. */
const maxUnsentBytes = 16 * 1024 * 1024;
/** Limit for all readers together, and what each may have besides. Beyond its client's share it is disconnected. */
const maxAllUnsentBytes = 256 * 1024 * 1024;
const minUnsentBytes = 16 * 1024;
/** Approximate memory of a write that waits, besides its bytes. */
const writeBytes = 512;
/** Limit of readers. Each takes some 15 µs for every batch of events, in which the node does nothing else. */
const maxReaders = 4096;

export function eventRoutes(node: NodeService): Route[] {
  const open = new Set<() => void>();
  /** By token, or by address without one. */
  const readers = new SharedCapacity<string>(maxReaders, Infinity);
  const unsent = new CapacityBySender(Infinity, maxAllUnsentBytes);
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
      cell: 'own',
      needs: 'read',
      summary: 'Server-sent events after a log index; their ids are log indices',
      isStream: true,
      query: eventsQuery,
      answers: { 200: 'text/event-stream' },
      handle: async ({ query: { from, kinds, proofs }, header, by, refusal, signal, reply }) => {
        if (node.isRemoved) throw new QuorateError(removedNode);
        const last = /^(\d{1,16})(?:\.(\d{1,16}))?$/.exec(header('last-event-id') ?? '');
        const given = last === null ? from : Number(last[1]);
        const { clusterId } = node.genesis();
        const isAhead = given !== undefined && given > node.status().appliedIndex;
        const isStranger = (header(clusterHeader) ?? clusterId) !== clusterId || (isAhead && (await isOfAnotherLog(node, given)));
        const start = isStranger ? 0 : given;
        const startTs = isStranger ? 0 : Number(last?.[2] ?? 0);
        let place = start === undefined ? { index: node.status().appliedIndex, ts: Date.now() } : { index: start, ts: startTs };
        const own = reply();
        const client = by ?? sourceOf(own.request.ip);
        if (!readers.fits(client, 0))
          throw new QuorateError(failure('overloaded', 'this node has too many readers of events; use another node, or retry later'));
        const asked = new Set<string>(kinds);
        // A node that lags behind reaches events that the reader already has from another node.
        const wantedOf = (events: readonly ToldEvent[]): readonly ToldEvent[] =>
          events.filter(
            (event) =>
              (asked.size === 0 || event.kind === 'gap' || asked.has(event.kind)) &&
              isNewAfter(event, start ?? 0) &&
              maySee({ refusalOf: (_, subject) => refusal(subject) }, event),
          );
        const { raw } = own;
        const share = new CapacityShare(unsent, by ?? { address: client }, minUnsentBytes);
        const fits = (bytes: number): boolean => raw.writableLength + bytes <= maxUnsentBytes && share.fits(bytes);
        const missed = start === undefined ? [] : [...(isStranger ? [newLogGap] : []), ...wantedOf(node.eventsAfter(start, place.ts))];
        const past = eventsText(missed, place, fits);
        if (past.count === 0 && missed.length > 0)
          throw new QuorateError(
            failure('overloaded', 'readers of this node leave too many events unread; use another node, or retry later'),
          );
        own.hijack();
        for (const [name, value] of Object.entries(own.getHeaders())) if (value !== undefined) raw.setHeader(name, value);
        raw.writeHead(200, {
          'content-type': 'text/event-stream',
          'cache-control': 'no-store',
          connection: 'close',
          [clusterHeader]: clusterId,
        });
        const send = ({ bytes, place: after }: Pick<EventsText, 'bytes' | 'place'>): void => {
          place = after;
          const held = bytes.length + writeBytes;
          share.add(held);
          raw.write(raw.writableLength > 0 ? unpooled(bytes) : bytes, () => share.free(held));
        };
        // Until it has read all, it holds memory, also after its end.
        readers.add(client, 0);
        const leave = (): void => {
          readers.free(client, 0);
          share.leave();
        };
        if (raw.destroyed) leave();
        else raw.once('close', leave);
        raw.write(': quorate\n\n');
        // A reader that loses this node before the first event misses nothing: it continues from here at another one.
        if (start === undefined) raw.write(`${idLine(place)}\n`);
        else if (past.count > 0) send(past);
        if (past.count < missed.length) {
          // It reads this part and asks for the next. If it were disconnected at once, it would ask for the same again.
          raw.end();
          return { body: undefined };
        }
        const following = followInTurns(node, turns.of(client), (events) => {
          const wanted = raw.destroyed ? [] : wantedOf(events);
          if (wanted.length === 0) return 0;
          const text = newEventsText(events, wanted, place);
          if (refusal() !== undefined) end();
          else if (fits(text.bytes.length)) send(text);
          else raw.destroy();
          return priceOfTelling(wanted.length, text.bytes.length);
        });
        const tellProof = (text: string): void => {
          if (refusal() !== undefined) end();
          else if (fits(text.length)) send({ bytes: Buffer.from(text), place });
          else raw.destroy();
        };
        const stopProving = proofs && keepProving(node, systemTimers, (text) => following.afterPending(() => tellProof(text)));
        let isRowUnsent = false;
        const tellRows = (text: string): void => {
          if (refusal() !== undefined) return end();
          // A later one replaces it, so one at a time is enough for a slow reader.
          if (isRowUnsent) return;
          isRowUnsent = true;
          raw.write(text, () => (isRowUnsent = false));
        };
        const timer = setInterval(() => {
          if (refusal() !== undefined) end();
          // A reader of proofs leaves a silent node, and so one that can prove nothing.
          else if (proofs === undefined) raw.write(':\n\n');
        }, keepAliveMs);
        const end = (): void => {
          open.delete(end);
          clearInterval(timer);
          following.stop();
          stopProving?.();
          rows.leave(tellRows);
          raw.end();
        };
        open.add(end);
        // The reader may have left while the node asked the leader.
        if (signal.aborted) end();
        else signal.addEventListener('abort', end);
        if (asked.has('row')) rows.join(tellRows);
        if (signal.aborted) end();
        return { body: undefined };
      },
    }),
  ];
}
