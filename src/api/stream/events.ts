import { isTemporary } from '../../core/retry.ts';
import type { ClientTurns } from '../../intake/fair-turns.ts';
import type { NodeService } from '../../node/service.ts';
import { type EventPlace, isNewAfter, newLogGap, placeAfter, type ToldEvent } from '../../replica/event-log.ts';
import { encodeEvents, sizeOf } from '../../wire/stream.ts';
import { anyone, type Caller, maySee } from '../callers.ts';
import { isLastOfId } from '../events/event-texts.ts';
import { followInTurns, isOfAnotherLog, priceOfTelling } from '../events/new-events.ts';

type Source = Pick<NodeService, 'eventsAfter' | 'subscribe' | 'status' | 'readPoint'>;

/** Size of past events after which a message ends. */
const partBytes = 1024 * 1024;
/** Approximate size of an event without its texts, which also includes the time to find it. */
const eventBytes = 200;

/** The packed forms of new events, by the kinds and the number that a subscription wants of them. */
const packings = new WeakMap<readonly ToldEvent[], Map<string, Uint8Array>>();
/** Limit on those of the same events: a client may want other kinds in each of thousands of subscriptions. */
const maxPackings = 8;

/**
 * One subscription of a stream. It sends the past events in parts, because all together may be more than a client may
 * leave unread, and then each new one.
 */
export class EventFeed {
  readonly #node: Source;
  readonly #turns: ClientTurns;
  readonly #kinds: readonly string[];
  readonly #caller: Caller;
  readonly #send: (events: Uint8Array) => void;
  readonly #fail: (error: unknown) => void;
  #place: EventPlace;
  #unsubscribe = (): void => {};
  /** True until it has sent all past events, or was ended. */
  isBehind = true;

  constructor(
    node: Source,
    turns: ClientTurns,
    {
      from,
      ts,
      kinds,
      caller = anyone,
    }: { readonly from: number; readonly ts: number; readonly kinds: readonly string[]; readonly caller?: Caller },
    send: (events: Uint8Array) => void,
    fail: (error: unknown) => void,
  ) {
    this.#node = node;
    this.#turns = turns;
    this.#place = { index: from, ts };
    this.#kinds = kinds;
    this.#caller = caller;
    this.#send = send;
    this.#fail = fail;
  }

  /**
   * Begins again if the client comes from another cluster. A subscription outlasts an outage, so a node that reaches no
   * leader asks again after its next event.
   */
  async findPlace(): Promise<void> {
    while (this.isBehind) {
      let stop = (): void => {};
      const news = new Promise<void>((resolve) => {
        stop = this.#node.subscribe(() => resolve());
        this.#unsubscribe = resolve;
      });
      try {
        if ((await isOfAnotherLog(this.#node, this.#place.index)) && this.isBehind) this.#restart();
        return;
      } catch (error) {
        if (!isTemporary(error, 'election')) throw error;
        await news;
      } finally {
        stop();
      }
    }
  }

  /** Tells the client of the gap, and goes back to the beginning of this log. */
  #restart(): void {
    this.#place = { index: 0, ts: 0 };
    this.#send(encodeEvents([newLogGap]));
  }

  /** Sends the next part of the past and returns its approximate size. */
  goOn(): number {
    const past = this.#wanted(this.#node.eventsAfter(this.#place.index, this.#place.ts));
    let count = 0;
    let bytes = 0;
    for (const event of past) {
      const next = past[++count];
      bytes += eventBytes + sizeOf(event);
      if (bytes > partBytes && isLastOfId(event, next)) break;
    }
    const part = past.slice(0, count);
    if (part.length > 0) this.#send(encodeEvents(part));
    for (const event of part) this.#place = placeAfter(this.#place, event);
    this.isBehind = part.length < past.length;
    if (!this.isBehind) this.#unsubscribe = followInTurns(this.#node, this.#turns, (events) => this.#tell(events)).stop;
    return bytes;
  }

  end(): void {
    this.isBehind = false;
    this.#unsubscribe();
  }

  /** An error ends only this subscription. All nodes have the same events, so it would otherwise end them all. */
  #tell(events: readonly ToldEvent[]): number {
    const wanted = this.#wanted(events);
    if (wanted.length === 0) return 0;
    try {
      const packed = this.#packed(events, wanted);
      this.#send(packed);
      return priceOfTelling(wanted.length, packed.length);
    } catch (error) {
      this.end();
      this.#fail(error);
      return wanted.length;
    }
  }

  /** Packs the wanted ones of new events, once for all subscriptions that want the same. */
  #packed(events: readonly ToldEvent[], wanted: readonly ToldEvent[]): Uint8Array {
    if (!events.every((event) => maySee(this.#caller, event))) return encodeEvents(wanted);
    const name = JSON.stringify([wanted.length, this.#kinds]);
    const known = packings.get(events) ?? new Map<string, Uint8Array>();
    const bytes = known.get(name) ?? encodeEvents(wanted);
    if (known.size < maxPackings) packings.set(events, known.set(name, bytes));
    return bytes;
  }

  /** A client that comes from another node may be ahead of this one, so earlier events are not sent again. */
  #wanted(events: readonly ToldEvent[]): readonly ToldEvent[] {
    return events.filter(
      (event) =>
        isNewAfter(event, this.#place.index) &&
        (event.kind === 'gap' || this.#kinds.length === 0 || this.#kinds.includes(event.kind)) &&
        maySee(this.#caller, event),
    );
  }
}
