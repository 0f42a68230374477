import { type EventPlace, placeAfter, type ToldEvent } from '../../replica/event-log.ts';
import { isNoticed } from '../../wire/stream.ts';

/** Server-sent events that end with an id. */
export interface EventsText {
  readonly bytes: Buffer;
  readonly count: number;
  /** Where the reader goes on after them. */
  readonly place: EventPlace;
}

/**
 * The first events as far as `fits` allows; perhaps none. Bytes, because a string that waits may take three times as
 * much memory.
 *
 * A reader that reconnects resumes after the last id it received. So only the last event of an index has an id. For an
 * event that the node noticed by itself, the id includes the time, because the index may not change between such
 * events. Progress that follows at the same index keeps that time.
 */
export function eventsText(events: readonly ToldEvent[], from: EventPlace, fits: (bytes: number) => boolean): EventsText {
  const pieces: Buffer[] = [];
  let place = from;
  let length = 0;
  let whole = { place, length, count: 0 };
  for (const [at, event] of events.entries()) {
    place = placeAfter(place, event);
    const hasId = isLastOfId(event, events[at + 1]);
    for (const piece of hasId ? [Buffer.from(idLine(place)), textOf(event)] : [textOf(event)]) {
      pieces.push(piece);
      length += piece.length;
    }
    if (!fits(length)) break;
    if (hasId) whole = { place, length, count: at + 1 };
  }
  return { bytes: Buffer.concat(pieces, whole.length), count: whole.count, place: whole.place };
}

interface SharedText {
  readonly wanted: readonly ToldEvent[];
  /** The place after the first event, from which all ids follow. */
  readonly start: EventPlace;
  readonly text: EventsText;
}

const shared = new WeakMap<readonly ToldEvent[], readonly SharedText[]>();
/** Limit on the texts of the same events: each of thousands of readers may want others. */
const maxShared = 8;

/** The text of the wanted ones of new events. It is made once for all readers that get the same. */
export function newEventsText(events: readonly ToldEvent[], wanted: readonly ToldEvent[], from: EventPlace): EventsText {
  const start = wanted[0] === undefined ? from : placeAfter(from, wanted[0]);
  const known = shared.get(events) ?? [];
  const same = known.find(
    (each) =>
      each.start.index === start.index &&
      each.start.ts === start.ts &&
      each.wanted.length === wanted.length &&
      each.wanted.every((event, at) => event === wanted[at]),
  );
  if (same !== undefined) return same.text;
  const text = eventsText(wanted, from, () => true);
  if (known.length < maxShared) shared.set(events, [...known, { wanted, start, text }]);
  return text;
}

/** Each event is serialized once for all readers. */
const texts = new WeakMap<ToldEvent, Buffer>();

function textOf(event: ToldEvent): Buffer {
  return texts.getOrInsertComputed(event, () => unpooled(Buffer.from(`event: ${event.kind}\ndata: ${JSON.stringify(event)}\n\n`)));
}

/** For bytes that stay. A small buffer is a part of one of Node's slabs, and keeps all 8 KiB of it in memory. */
export function unpooled(bytes: Buffer): Buffer {
  if (bytes.length === bytes.buffer.byteLength) return bytes;
  const own = Buffer.allocUnsafeSlow(bytes.length);
  bytes.copy(own);
  return own;
}

export const idLine = ({ index, ts }: EventPlace): string => (ts === 0 ? `id: ${index}\n` : `id: ${index}.${ts}\n`);

/** Whether a reader that got this event, and not the next, can go on after it. */
export const isLastOfId = (event: ToldEvent, next: ToldEvent | undefined): boolean => next === undefined || idOf(next) !== idOf(event);

const idOf = (event: ToldEvent): string => (isNoticed(event) && 'ts' in event ? `${event.index}.${event.ts}` : String(event.index));
