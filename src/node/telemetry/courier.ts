import { addAbortListener } from 'node:events';
import { Agent as HttpAgent, type IncomingMessage, request as httpRequest } from 'node:http';
import { Agent as HttpsAgent, request as httpsRequest } from 'node:https';
import { setTimeout as sleep } from 'node:timers/promises';
import { retryPauseMs } from '../../core/backoff.ts';
import type { Clock } from '../../core/clock.ts';
import type { Logger } from '../../core/logger.ts';
import { proxyFor } from '../../network/proxy-choice.ts';
import { retryAfterMsIn } from '../../network/retry-after.ts';
import { TunnelAgent } from '../../network/tunnel-agent.ts';

/** A receiver of POST requests, and how items reach it. Sizes are in the unit that is counted, such as spans. */
export interface Receiver<T> {
  /** Its name in the log. The URL is never logged, because it may be a secret. */
  readonly name: string;
  readonly url: string;
  readonly maxQueued: number;
  /** A request takes items until it has this size. */
  readonly batchSize: number;
  /** How long an item waits for others. */
  readonly gatherMs: number;
  /** Time limits of one request, and of all tries of a batch. */
  readonly requestMs: number;
  readonly giveUpMs: number;
  readonly isTemporary: (status: number) => boolean;
  /** Called for every try. Undefined: the items are no longer of interest. */
  readonly requestFor: (items: readonly T[]) => Posting | undefined;
  /** How much of a batch the receiver has rejected, by the text of a successful response. */
  readonly rejectedIn?: (response: string) => number;
}

export interface Posting {
  readonly headers: Readonly<Record<string, string>>;
  /** JSON text. */
  readonly body: string;
}

export interface CourierPorts {
  readonly leader: () => 'self' | 'other' | 'none';
  /** How long a follower keeps an item: longer than the leader needs to send it, plus the time to miss the leader. */
  readonly keepMs: number;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly logger: Logger;
}

export interface CourierCounts {
  sent: number;
  dropped: number;
}

interface Parcel<T> {
  readonly item: T;
  readonly size: number;
  readonly atMs: number;
}

/** The pause before a retry doubles from the first to the last. */
const backoff = { firstMs: 500, maxMs: 15_000 };
/** Time that a stopping node gives the receiver. */
const farewellMs = 1000;
const maxResponseLength = 4096;
const warnEveryMs = 60_000;

/** The longest pause that a receiver can ask for. */
const maxAskedMs = 3_600_000;

interface Response {
  /** 0 if there was none. */
  readonly status: number;
  readonly text: string;
  readonly retryAfter?: string | undefined;
}

/** The pause that `Retry-After` asks for, within our limit. */
export function askedMs(retryAfter = ''): number | undefined {
  const ms = retryAfterMsIn(retryAfter, Date.now()) ?? 0;
  return ms > 0 ? Math.min(ms, maxAskedMs) : undefined;
}

const sizeOf = (parcels: readonly Parcel<unknown>[]): number => parcels.reduce((sum, { size }) => sum + size, 0);

/**
 * Posts items that all nodes derive alike. Only the leader sends, one request at a time. Followers keep the items of
 * the last seconds, and a new leader sends those, because the old one may have died with them.
 *
 * Nothing waits for it. An item that doesn't fit into the queue, or can't be delivered in time, is dropped and counted.
 */
export class Courier<T> {
  readonly counts: CourierCounts = { sent: 0, dropped: 0 };
  readonly #receiver: Receiver<T>;
  readonly #ports: CourierPorts;
  /** Made for the first request, so that a wrong proxy fails requests, and not the node. */
  #agent: HttpAgent | undefined;
  readonly #stopped = new AbortController();
  readonly #spare: Parcel<T>[] = [];
  #spareSize = 0;
  readonly #due: Parcel<T>[] = [];
  #dueSize = 0;
  #sending: Promise<void> | undefined;
  #isStopping = false;
  /** The receiver has asked for no request before this time. */
  #resumesMs = -Infinity;
  #warnedMs = -Infinity;

  constructor(receiver: Receiver<T>, ports: CourierPorts) {
    this.#receiver = receiver;
    this.#ports = ports;
  }

  add(item: T, size: number): void {
    const parcel = { item, size, atMs: this.#ports.clock.monotonicMs() };
    if (this.#ports.leader() === 'self') return this.#queue(parcel);
    this.#spare.push(parcel);
    this.#spareSize += size;
  }

  tick(): void {
    if (this.#spare.length > 0) this.#reviewSpare();
    if (this.#sending === undefined && this.#isBatchDue) this.#sending = this.#sendAll().finally(() => (this.#sending = undefined));
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    this.tick();
    const timer = setTimeout(() => this.#stopped.abort(), farewellMs);
    await this.#sending;
    clearTimeout(timer);
    this.#agent?.destroy();
  }

  #queue(parcel: Parcel<T>): void {
    if (this.#dueSize + parcel.size > this.#receiver.maxQueued) return this.#drop(parcel.size, 'too much is waiting');
    this.#due.push(parcel);
    this.#dueSize += parcel.size;
  }

  #reviewSpare(): void {
    const { clock, keepMs } = this.#ports;
    const leader = this.#ports.leader();
    // Without a leader, no node sends them.
    const oldMs = leader === 'other' ? clock.monotonicMs() - keepMs : -Infinity;
    let count = 0;
    for (const parcel of this.#spare) {
      if (leader === 'self') this.#queue(parcel);
      else if (parcel.atMs > oldMs && this.#spareSize <= this.#receiver.maxQueued) break;
      this.#spareSize -= parcel.size;
      count++;
    }
    this.#spare.splice(0, count);
  }

  get #isBatchDue(): boolean {
    const [first] = this.#due;
    if (first === undefined || this.#stopped.signal.aborted || this.#ports.clock.monotonicMs() < this.#resumesMs) return false;
    const { batchSize, gatherMs } = this.#receiver;
    return this.#isStopping || this.#dueSize >= batchSize || this.#ports.clock.monotonicMs() - first.atMs >= gatherMs;
  }

  async #sendAll(): Promise<void> {
    while (this.#isBatchDue) {
      let size = 0;
      const last = this.#due.findIndex((parcel) => (size += parcel.size) >= this.#receiver.batchSize);
      const batch = this.#due.splice(0, last < 0 ? this.#due.length : last + 1);
      this.#dueSize -= size;
      const failure = await this.#deliver(batch).catch(String);
      if (failure !== undefined) this.#drop(size, failure);
    }
  }

  /** Returns why the batch has failed, if it has. If the receiver asks for a pause, the batch returns to the queue. */
  async #deliver(batch: readonly Parcel<T>[]): Promise<string | undefined> {
    const { url, requestMs, requestFor, isTemporary, rejectedIn, giveUpMs } = this.#receiver;
    const { clock } = this.#ports;
    const { signal } = this.#stopped;
    const agent = (this.#agent ??= agentFor(url));
    const endMs = clock.monotonicMs() + giveUpMs;
    for (let failures = 1; ; failures++) {
      const posting = requestFor(batch.map(({ item }) => item));
      if (posting === undefined) return undefined;
      const { status, text, retryAfter } = await postJson(url, posting, { agent, requestMs, signal }).catch(
        (error: unknown): Response => ({ status: 0, text: String(error) }),
      );
      if (status >= 200 && status < 300) {
        const rejected = Math.min(rejectedIn?.(text) ?? 0, sizeOf(batch));
        this.counts.sent += sizeOf(batch) - rejected;
        if (rejected > 0) this.#drop(rejected, 'it has rejected a part');
        return undefined;
      }
      const waitMs = isTemporary(status) ? askedMs(retryAfter) : undefined;
      if (waitMs !== undefined) {
        this.#resumesMs = clock.monotonicMs() + waitMs;
        this.#due.unshift(...batch);
        this.#dueSize += sizeOf(batch);
        return undefined;
      }
      const failure = status === 0 ? text : `it has answered ${status}`;
      const pauseMs = retryPauseMs(backoff, failures);
      if ((status !== 0 && !isTemporary(status)) || clock.monotonicMs() + pauseMs > endMs) return failure;
      await sleep(pauseMs, undefined, { signal }).catch(() => {});
      if (signal.aborted) return failure;
    }
  }

  #drop(size: number, reason: string): void {
    this.counts.dropped += size;
    const nowMs = this.#ports.clock.monotonicMs();
    if (nowMs - this.#warnedMs < warnEveryMs) return;
    this.#warnedMs = nowMs;
    this.#ports.logger.warn({ reason, dropped: this.counts.dropped }, `dropped what was meant for ${this.#receiver.name}`);
  }
}

const isSecure = (url: string): boolean => new URL(url).protocol === 'https:';

/** Keeps the connections to a receiver, through the environment's proxy. @throws Error if the proxy is no URL. */
function agentFor(url: string): HttpAgent {
  const proxy = proxyFor(new URL(url), process.env);
  return proxy === undefined ? new (isSecure(url) ? HttpsAgent : HttpAgent)({ keepAlive: true }) : new TunnelAgent(proxy);
}

/** Posts once, and follows no redirect. */
async function postJson(
  url: string,
  { headers, body }: Posting,
  { agent, requestMs, signal }: { readonly agent: HttpAgent; readonly requestMs: number; readonly signal: AbortSignal },
): Promise<Response> {
  const options = { agent, signal, method: 'POST', headers: { ...headers, 'content-type': 'application/json' } };
  const request = (isSecure(url) ? httpsRequest : httpRequest)(url, options);
  const { promise: answered, resolve, reject } = Promise.withResolvers<IncomingMessage>();
  // Node.js reports the end of a request only once the request has its socket, which a proxy may delay.
  const fail = (error: Error): void => {
    request.destroy(error);
    reject(error);
  };
  const timer = setTimeout(() => fail(new Error(`no response within ${requestMs} ms`)), requestMs);
  const listening = addAbortListener(signal, () => fail(new Error('the node is stopping')));
  try {
    request.on('response', resolve).on('error', reject);
    // A response that switches protocols causes neither.
    request.on('close', () => reject(new Error('the connection was closed'))).end(body);
    const response = await answered;
    let text = '';
    for await (const piece of response) if ((text += String(piece)).length > maxResponseLength) break;
    return { status: response.statusCode ?? 0, text, retryAfter: response.headers['retry-after'] };
  } finally {
    clearTimeout(timer);
    listening[Symbol.dispose]();
  }
}

/** The same on a connection of its own. */
export async function postAlone(
  url: string,
  posting: Posting,
  limits: { readonly requestMs: number; readonly signal: AbortSignal },
): Promise<Response> {
  const agent = agentFor(url);
  return await postJson(url, posting, { agent, ...limits }).finally(() => agent.destroy());
}
