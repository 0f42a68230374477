import { setTimeout as sleep } from 'node:timers/promises';
import { retryPauseMs } from '../../core/backoff.ts';
import type { Logger } from '../../core/logger.ts';
import type { Clock } from '../../core/time.ts';
import { retryAfterMsIn } from '../../network/retry-after.ts';
import { type Channel, type Posting, postInTime, type Response } from './channel.ts';

/** A receiver of POST requests, and how items reach it. Sizes are in the unit that is counted, such as spans. */
export interface Receiver<T> {
  /** Its name in the log. The URL is never logged, because it may be a secret. */
  readonly name: string;
  readonly connect: () => Channel;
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
  /** How much of a batch the receiver has rejected, by the body of a successful response. */
  readonly rejectedIn?: (response: Uint8Array) => number;
}

export interface BatchExporterPorts {
  readonly leader: () => 'self' | 'other' | 'none';
  /** How long a follower keeps an item: longer than the leader needs to send it, plus the time to miss the leader. */
  readonly keepMs: number;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly logger: Logger;
}

export interface BatchExporterCounts {
  sent: number;
  dropped: number;
}

interface QueuedItem<T> {
  readonly item: T;
  readonly size: number;
  readonly atMs: number;
}

/** The pause before a retry doubles from the first to the last. */
const backoff = { firstMs: 500, maxMs: 15_000 };
/** Time that a stopping node gives the receiver. */
const farewellMs = 1000;
const warnEveryMs = 60_000;

/** The longest pause that a receiver can ask for. */
const maxAskedMs = 3_600_000;

/** The pause that `Retry-After` asks for, within our limit. */
export function askedMs(retryAfter = ''): number | undefined {
  const ms = retryAfterMsIn(retryAfter, Date.now()) ?? 0;
  return ms > 0 ? Math.min(ms, maxAskedMs) : undefined;
}

const sizeOf = (queuedItems: readonly QueuedItem<unknown>[]): number => queuedItems.reduce((sum, { size }) => sum + size, 0);

/**
 * Posts items that all nodes derive alike. Only the leader sends, one request at a time. Followers keep the items of
 * the last seconds, and a new leader sends those, because the old one may have died with them.
 *
 * Nothing waits for it. An item that doesn't fit into the queue, or can't be delivered in time, is dropped and counted.
 */
export class BatchExporter<T> {
  readonly counts: BatchExporterCounts = { sent: 0, dropped: 0 };
  readonly #receiver: Receiver<T>;
  readonly #ports: BatchExporterPorts;
  /** Made for the first request, so that a wrong proxy fails requests, and not the node. */
  #channel: Channel | undefined;
  readonly #stopped = new AbortController();
  readonly #spare: QueuedItem<T>[] = [];
  #spareSize = 0;
  readonly #due: QueuedItem<T>[] = [];
  #dueSize = 0;
  #sending: Promise<void> | undefined;
  #isStopping = false;
  /** The receiver has asked for no request before this time. */
  #resumesMs = -Infinity;
  #warnedMs = -Infinity;

  constructor(receiver: Receiver<T>, ports: BatchExporterPorts) {
    this.#receiver = receiver;
    this.#ports = ports;
  }

  add(item: T, size: number): void {
    const queuedItem = { item, size, atMs: this.#ports.clock.monotonicMs() };
    if (this.#ports.leader() === 'self') return this.#queue(queuedItem);
    this.#spare.push(queuedItem);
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
    this.#channel?.close();
  }

  #queue(queuedItem: QueuedItem<T>): void {
    if (this.#dueSize + queuedItem.size > this.#receiver.maxQueued) return this.#drop(queuedItem.size, 'too much is waiting');
    this.#due.push(queuedItem);
    this.#dueSize += queuedItem.size;
  }

  #reviewSpare(): void {
    const { clock, keepMs } = this.#ports;
    const leader = this.#ports.leader();
    // Without a leader, no node sends them.
    const oldMs = leader === 'other' ? clock.monotonicMs() - keepMs : -Infinity;
    let count = 0;
    for (const queuedItem of this.#spare) {
      if (leader === 'self') this.#queue(queuedItem);
      else if (queuedItem.atMs > oldMs && this.#spareSize <= this.#receiver.maxQueued) break;
      this.#spareSize -= queuedItem.size;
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
      const last = this.#due.findIndex((queuedItem) => (size += queuedItem.size) >= this.#receiver.batchSize);
      const batch = this.#due.splice(0, last < 0 ? this.#due.length : last + 1);
      this.#dueSize -= size;
      const failure = await this.#deliver(batch).catch(String);
      if (failure !== undefined) this.#drop(size, failure);
    }
  }

  /** Returns why the batch has failed, if it has. If the receiver asks for a pause, the batch returns to the queue. */
  async #deliver(batch: readonly QueuedItem<T>[]): Promise<string | undefined> {
    const { connect, requestMs, requestFor, isTemporary, rejectedIn, giveUpMs } = this.#receiver;
    const { clock } = this.#ports;
    const { signal } = this.#stopped;
    const channel = (this.#channel ??= connect());
    const endMs = clock.monotonicMs() + giveUpMs;
    for (let failures = 1; ; failures++) {
      const posting = requestFor(batch.map(({ item }) => item));
      if (posting === undefined) return undefined;
      const { status, reason, body, retryAfter } = await postInTime(channel, posting, requestMs, signal).catch(
        (error: unknown): Response => ({ status: 0, reason: String(error), body: new Uint8Array() }),
      );
      if (status >= 200 && status < 300) {
        const rejected = Math.min(rejectedIn?.(body) ?? 0, sizeOf(batch));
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
      const failure = reason ?? `it has answered ${status}`;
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
