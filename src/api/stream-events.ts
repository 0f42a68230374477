import { isNoticed, type ToldEvent } from '../replica/event-log.ts';
import type { NodeService } from '../node/service.ts';
import { sizeOf } from '../wire/stream.ts';
import { followInTurns } from './new-events.ts';
import { isLastOfId } from './routes/events.ts';
import type { FairTurns } from './stream-room.ts';

/** Size of past events after which a message ends. */
const partBytes = 1024 * 1024;
/** Approximate size of an event without its texts, which also includes the time to find it. */
const eventBytes = 200;

/**
 * One subscription of a stream. It sends the past events in parts, because all together may be more than a client may
 * leave unread, and then each new one.
 */
export class EventFeed {
  readonly #node: Pick<NodeService, 'eventsAfter' | 'subscribe'>;
  readonly #turns: FairTurns;
  readonly #kinds: readonly string[];
  readonly #send: (events: readonly ToldEvent[]) => void;
  #from: number;
  #ts: number;
  #unsubscribe = (): void => {};
  /** True until it has sent all past events, or was ended. */
  isBehind = true;

  constructor(
    node: Pick<NodeService, 'eventsAfter' | 'subscribe'>,
    turns: FairTurns,
    { from, ts, kinds }: { readonly from: number; readonly ts: number; readonly kinds: readonly string[] },
    send: (events: readonly ToldEvent[]) => void,
  ) {
    this.#node = node;
    this.#turns = turns;
    this.#from = from;
    this.#ts = ts;
    this.#kinds = kinds;
    this.#send = send;
  }

  /** Sends the next part of the past and returns its approximate size. */
  goOn(): number {
    const past = this.#wanted(this.#node.eventsAfter(this.#from, this.#ts));
    let [count, bytes] = [0, 0];
    for (const event of past) {
      const next = past[++count];
      bytes += eventBytes + sizeOf(event);
      if (bytes > partBytes && isLastOfId(event, next)) break;
    }
    const part = past.slice(0, count);
    const last = part.at(-1);
    if (last !== undefined) {
      this.#send(part);
      [this.#from, this.#ts] = [last.index, isNoticed(last) && 'ts' in last ? last.ts : 0];
    }
    this.isBehind = part.length < past.length;
    if (!this.isBehind)
      this.#unsubscribe = followInTurns(this.#node, this.#turns, (events) => {
        const wanted = this.#wanted(events);
        if (wanted.length > 0) this.#send(wanted);
        return wanted.length;
      });
    return bytes;
  }

  end(): void {
    this.isBehind = false;
    this.#unsubscribe();
  }

  /** A client that comes from another node may be ahead of this one, so earlier events are not sent again. */
  #wanted(events: readonly ToldEvent[]): readonly ToldEvent[] {
    return events.filter(
      (event) =>
        (event.index > this.#from || isNoticed(event)) &&
        (this.#kinds.length === 0 || event.kind === 'gap' || this.#kinds.includes(event.kind)),
    );
  }
}
