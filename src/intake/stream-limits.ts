import type { Timers } from '../core/time.ts';
import { type ClientTurns, FairTurns } from './fair-turns.ts';
import { SharedCapacity, CapacityShare } from './shared-capacity.ts';

/**
 * Limit on new sessions of all streams of a node between two pings: a quarter of what the cluster keeps, so that no
 * session in use is evicted.
 */
export const maxNewSessions = 2500;
/** Limit on the waits for results of all streams. One sender gets half. Each takes under a kilobyte. */
const maxResultWaits = 100_000;
/** Limit on the requests, writes aside, that all streams together handle in one turn of the event loop: some 5 ms. */
const maxPerTurn = 512;
/** Limit on the msgpack values of messages and writes that all streams together decode in one turn: some 10 ms. */
const maxValuesPerTurn = 65_536;
/** Limit on the searches for past events in one turn. So many bytes of what they find count as one more. */
const maxPastsPerTurn = 8;
export const pastBytes = 65_536;
/** Limit on the new events that all readers together are told in one turn: some 15 ms. */
const maxEventsPerTurn = 16_384;
/**
 * Room that each stream always has, even if all streams together exceed the limit: enough for a worker's claim,
 * heartbeats and renewals.
 */
const minStreamBytes = 32_768;

/** The id of a client's token, so that more streams don't get it more room. Without a token, the stream itself. */
type StreamSender = string | { readonly address?: string };

/**
 * A stream without a token has a share of its own, because the clients of a machine or behind a proxy have one address.
 * But all streams of an address together leave a quarter of the room to others.
 */
export class CapacityBySender extends SharedCapacity<StreamSender> {
  readonly #byAddress: SharedCapacity<string>;

  constructor(maxItems: number, maxBytes: number) {
    super(maxItems, maxBytes);
    this.#byAddress = new SharedCapacity(1.5 * maxItems, 1.5 * maxBytes);
  }

  override fits(sender: StreamSender, bytes: number): boolean {
    const address = addressOf(sender);
    return super.fits(sender, bytes) && (address === undefined || this.#byAddress.fits(address, bytes));
  }

  override add(sender: StreamSender, bytes: number, items = 1): void {
    const address = addressOf(sender);
    super.add(sender, bytes, items);
    if (address !== undefined) this.#byAddress.add(address, bytes, items);
  }

  override free(sender: StreamSender, bytes: number, items = 1): void {
    const address = addressOf(sender);
    super.free(sender, bytes, items);
    if (address !== undefined) this.#byAddress.free(address, bytes, items);
  }
}

const addressOf = (sender: StreamSender): string | undefined => (typeof sender === 'string' ? undefined : sender.address);

/**
 * Memory limits for all streams of a node together. Replies have a separate limit: otherwise requests that fill it
 * would wait for each other to end.
 */
export interface StreamLimits {
  /** The streams that are open. */
  readonly streams: Set<object>;
  /** Requests in flight, agents and subscriptions. */
  readonly requests: SharedCapacity<StreamSender>;
  /** Replies that clients have not read. */
  readonly replies: SharedCapacity<StreamSender>;
  /** Unread replies beyond a share of those. Events and answers to writes can't wait for room, nor take others'. */
  readonly excess: SharedCapacity<StreamSender>;
  /** Messages that have not arrived completely. */
  readonly messages: SharedCapacity<StreamSender>;
  /** Sessions opened recently. */
  readonly sessions: SharedCapacity<StreamSender>;
  /** Waits for results. They may last for days, so they take no room from other requests. */
  readonly results: SharedCapacity<StreamSender>;
  readonly turns: FairTurns;
  /** For decoding and writes, which never wait for other requests. */
  readonly values: FairTurns;
  /** For the past events of new subscriptions. */
  readonly pasts: FairTurns;
  /** For the new events of subscriptions. */
  readonly events: FairTurns;
}

export const eventTurns = (timers: Pick<Timers, 'defer'>): FairTurns => new FairTurns(timers, maxEventsPerTurn);

export const streamLimitsOf = (timers: Timers, maxBytes = 128 * 1024 * 1024): StreamLimits => ({
  streams: new Set(),
  requests: new CapacityBySender(Infinity, maxBytes),
  replies: new CapacityBySender(Infinity, maxBytes),
  excess: new CapacityBySender(Infinity, maxBytes),
  messages: new CapacityBySender(Infinity, maxBytes),
  sessions: new CapacityBySender(maxNewSessions, Infinity),
  results: new CapacityBySender(maxResultWaits, Infinity),
  turns: new FairTurns(timers, maxPerTurn),
  values: new FairTurns(timers, maxValuesPerTurn),
  pasts: new FairTurns(timers, maxPastsPerTurn),
  events: eventTurns(timers),
});

/** The part of one stream in them. */
export interface StreamShares
  extends Record<'requests' | 'replies' | 'excess' | 'messages' | 'sessions' | 'results', CapacityShare<StreamSender>> {
  readonly turns: ClientTurns;
  readonly values: ClientTurns;
  readonly pasts: ClientTurns;
  readonly events: ClientTurns;
}

export const streamSharesOf = (
  { requests, replies, excess, messages, sessions, results, turns, values, pasts, events }: StreamLimits,
  sender: StreamSender,
): StreamShares => {
  const client = typeof sender === 'string' ? sender : (sender.address ?? '');
  return {
    requests: new CapacityShare(requests, sender, minStreamBytes),
    replies: new CapacityShare(replies, sender),
    excess: new CapacityShare(excess, sender, minStreamBytes),
    messages: new CapacityShare(messages, sender, minStreamBytes),
    sessions: new CapacityShare(sessions, sender),
    results: new CapacityShare(results, sender),
    turns: turns.of(client),
    values: values.of(client),
    pasts: pasts.of(client),
    events: events.of(client),
  };
};

/** The value of a reply and its approximate size in bytes. */
export type LargeValue = readonly [value: unknown, bytes: number];
