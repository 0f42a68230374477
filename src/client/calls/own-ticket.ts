import { cellOf } from '../../core/cell.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import { isTemporary } from '../../core/retry.ts';
import type { CommandOf } from '../../state/commands.ts';
import { ticketBroken } from '../../state/locks.ts';
import { failedWith, ofKind, reasonIn } from '../answers.ts';
import { lacksSessionRoom } from '../link/session.ts';
import { limit, pause } from '../timers.ts';
import type { Requester } from './requester.ts';

export type TicketRequest = Omit<CommandOf<'TakeTicket'>, 'op' | 'ticket'>;

/**
 * A ticket's times. Even if an outage of half its time to live begins just before a renewal, more than a quarter is
 * left to find a node again: `ttl / 10 + ttl / 2 + ttl / 4 < ttl - warningMs`.
 */
const timesOf = (ttlMs: number) => ({
  renewEveryMs: ttlMs / 10,
  retryMs: Math.min(ttlMs / 20, 250),
  /** A node that doesn't answer a renewal for this long is left. */
  answerMs: Math.max(ttlMs / 5, 400),
  /** The holder is told to stop this long before its lock can pass. */
  warningMs: Math.min(ttlMs / 8, 3000),
});

/** A node answers a `turn` or a `loss` after a minute, also without news. */
const longestTurnMs = 70_000;
/** A holder asks for news of a break only after this time, so that a short hold costs no further request. */
const firstAskMs = 100;
/** The least time between two such requests. */
const askEveryMs = 500;
/** Time for each attempt to return a ticket during an outage. */
const returnEveryMs = 2000;

/**
 * - `unsent`: no node has taken it.
 * - `unsure`: a node may have taken it, and has not answered.
 * - `standing`: it is in the line, and is renewed.
 * - `ended`: the cluster has refused a renewal, or the ticket is returned.
 */
type Phase = 'unsent' | 'unsure' | 'standing' | 'ended';

/**
 * A client's ticket of a lock. It counts its time from when its last confirmed request was sent, so it never believes
 * in more time than the leader has promised.
 */
export class OwnTicket {
  readonly id: string;
  readonly #via: Requester;
  readonly #request: TicketRequest;
  readonly #times: ReturnType<typeof timesOf>;
  /** Aborts when the ticket has ended, with the reason. */
  readonly #ended = new AbortController();
  #phase: Phase = 'unsent';
  #fence: number | undefined;
  #endMs = -Infinity;
  #cancelTimer = (): void => {};
  /** Called after each renewal, and when the ticket has ended. */
  #onNews = (): void => {};

  constructor(via: Requester, request: TicketRequest) {
    this.id = via.surroundings.id();
    this.#via = via;
    this.#request = request;
    this.#times = timesOf(request.ttlMs);
  }

  get isWaiting(): boolean {
    return this.#fence === undefined;
  }

  /** The time for which the lock can't pass to another client. */
  get leftMs(): number {
    return this.#phase === 'ended' ? 0 : this.#endMs - this.#now;
  }

  /** Looks at the clock, because no timer fires while the program blocks. It may call the `onLost` of `guard`. */
  check(): void {
    if (this.leftMs <= this.#times.warningMs) this.#onNews();
  }

  /** Joins the line. An outage is waited out for `patienceMs`. */
  async take(patienceMs: number, signal: AbortSignal | undefined): Promise<void> {
    const sentMs = this.#now;
    const command = { op: 'TakeTicket', ticket: this.id, ...this.#request } as const;
    const { value } = await this.#persistently(patienceMs, signal, (timeoutMs) =>
      this.#via.write(command, { signal, timeoutMs }).catch((error: unknown) => {
        if (error instanceof QuorateError && !error.isDefinite) this.#phase = 'unsure';
        throw error;
      }),
    );
    this.#phase = 'standing';
    this.#fence = ofKind(value, 'ticket').fence;
    this.#confirm(sentMs);
  }

  /**
   * Waits for the lock. Returns its fence, `lapsed` if the ticket has expired meanwhile, or `late` at `untilMs`.
   * A grant counts only while half of the ticket's time is left: the client may have been frozen or cut off.
   */
  async awaitTurn(untilMs: number, signal: AbortSignal | undefined): Promise<number | 'lapsed' | 'late'> {
    while (this.#fence === undefined && this.#phase === 'standing') {
      if (this.#now >= untilMs) return 'late';
      await this.#listen(Math.min(untilMs - this.#now, longestTurnMs), signal);
    }
    const lastMs = this.#now + this.#request.ttlMs;
    while (this.#phase === 'standing' && this.leftMs < this.#request.ttlMs / 2 && this.#now < lastMs) await this.#rest(signal);
    this.#throwIfStopped(signal);
    if (this.#phase === 'ended' && !failedWith(this.#ended.signal.reason, 'not_found')) throw this.#ended.signal.reason;
    return this.#fence === undefined || this.leftMs < this.#request.ttlMs / 2 ? 'lapsed' : this.#fence;
  }

  /**
   * Calls `onLost` once, before the lock can pass, and `onTime` whenever the ticket has more time until then. The
   * returned function ends the watch after a last look. Renewals go on, so that a slow holder keeps its lock.
   */
  guard(onTime: (leftMs: number) => void, onLost: (why: string) => void): () => void {
    let cancel = (): void => {};
    const stop = (): void => {
      cancel();
      this.#onNews = () => {};
    };
    const lose = (why: string): void => {
      stop();
      onLost(why);
    };
    const look = (): void => {
      const safeMs = this.leftMs - this.#times.warningMs;
      cancel();
      if (this.#phase === 'ended') return lose(reasonIn(this.#ended.signal.reason));
      if (safeMs <= 0) return lose('it was not renewed in time');
      cancel = this.#via.surroundings.after(safeMs, look);
      return onTime(this.leftMs);
    };
    this.#onNews = look;
    look();
    const cancelAsk = this.#via.surroundings.after(firstAskMs, () => void this.#listenForLoss());
    return () => {
      cancelAsk();
      this.#onNews();
      stop();
    };
  }

  /**
   * Releases the lock, or leaves its line. False if no node has confirmed that in `patienceMs`. Then it goes on, also
   * once the client is closed, because the cluster gives every ticket its full time again after an outage.
   */
  async giveBack(patienceMs: number): Promise<boolean> {
    // A broken ticket keeps its slot for the grace, unless it is returned.
    const isBroken = this.#phase === 'ended' && reasonIn(this.#ended.signal.reason) === ticketBroken.detail;
    const isUnsure = this.#phase === 'unsure';
    const mayExist = isUnsure || this.#phase === 'standing' || isBroken;
    this.#end(returned);
    if (!mayExist) return true;
    const isGone = await this.#return(patienceMs);
    if (!isGone) void this.#keepReturning(isUnsure);
    return isGone;
  }

  async #keepReturning(isUnsure: boolean): Promise<void> {
    const { surroundings, closed, closingCommands } = this.#via;
    if (await this.#return(Infinity)) return;
    // A closing command has a connection of its own, and must not overtake the request for the ticket.
    if (closed.aborted)
      await closingCommands.send(this.#returning, undefined, isUnsure ? pause(surroundings, this.#times.retryMs) : undefined);
  }

  get #returning(): CommandOf<'ReturnTicket'> {
    return { op: 'ReturnTicket', lock: this.#request.lock, ticket: this.id };
  }

  async #return(patienceMs: number): Promise<boolean> {
    if (this.#via.closed.aborted) return false;
    const send = (leftMs: number): Promise<unknown> => {
      // The stream's pauses grow in an outage, and others wait for this ticket.
      this.#via.cells.endPause(this.#cell);
      return this.#via.write(this.#returning, { timeoutMs: leftMs === Infinity ? returnEveryMs : leftMs });
    };
    return await this.#persistently(patienceMs, undefined, send).then(
      () => true,
      (error: unknown) => failedWith(error, 'not_found'),
    );
  }

  get #cell(): number | undefined {
    const { home } = this.#via.cells;
    return home && cellOf(this.#request.lock, home.of);
  }

  get #now(): number {
    return this.#via.surroundings.now();
  }

  /** Asks the node to answer when it is this ticket's turn. A renewal that brings the same news ends the wait too. */
  async #listen(timeoutMs: number, signal: AbortSignal | undefined): Promise<void> {
    const enough = new AbortController();
    const unlink = limit(this.#via.surroundings, { signal, timeoutMs: Infinity }, (why) => enough.abort(why));
    this.#onNews = () => {
      if (this.#fence !== undefined || this.#phase === 'ended') enough.abort(returned);
    };
    try {
      const fence = await this.#via.request<number | null>('turn', [this.#request.lock, this.id], { signal: enough.signal, timeoutMs });
      this.#fence ??= fence ?? undefined;
    } catch (error) {
      if (!isTemporary(error)) this.#end(error);
      else if (!failedWith(error, 'timeout', 'aborted')) await this.#rest(signal);
    } finally {
      this.#onNews = () => {};
      unlink();
    }
    this.#throwIfStopped(signal);
  }

  /** Asks the node to answer when the ticket has ended. If it refuses, the next renewal tells. */
  async #listenForLoss(): Promise<void> {
    const { signal } = this.#ended;
    while (!signal.aborted && !this.#via.closed.aborted) {
      const sentMs = this.#now;
      try {
        await this.#via.request('loss', [this.#request.lock, this.id], { signal, timeoutMs: longestTurnMs });
      } catch (error) {
        if (failedWith(error, 'not_found', 'unauthorized') && this.#phase !== 'ended') this.#end(error);
        if (!isTemporary(error)) return;
      }
      await pause(this.#via.surroundings, Math.max(0, sentMs + askEveryMs - this.#now), signal, this.#via.closed);
    }
  }

  #confirm(sentMs: number): void {
    this.#endMs = sentMs + this.#request.ttlMs;
    this.#setTimer(sentMs + this.#times.renewEveryMs - this.#now, () => void this.#renew());
  }

  async #renew(): Promise<void> {
    const sentMs = this.#now;
    const { signal } = this.#ended;
    this.#urgeSince(sentMs);
    try {
      const fence = await this.#via.request<number | null>('renew', [this.#request.lock, this.id], { signal, timeoutMs: Infinity });
      if (signal.aborted) return;
      this.#fence ??= fence ?? undefined;
      this.#confirm(sentMs);
      this.#onNews();
    } catch (error) {
      // The ticket of a closed client stands until it is returned.
      if (this.#via.closed.aborted) return;
      if (!isTemporary(error)) this.#end(error);
      else if (!signal.aborted) this.#setTimer(this.#times.retryMs, () => void this.#renew());
    }
  }

  /** The stream's own patience with a silent node, and its pauses in an outage, may be longer than the ticket lives. */
  #urgeSince(sentMs: number): void {
    const { cells } = this.#via;
    const { renewEveryMs, answerMs } = this.#times;
    this.#setTimer(renewEveryMs, () => {
      if (this.#via.closed.aborted) return;
      this.#urgeSince(sentMs);
      if (this.#now - sentMs >= answerMs) cells.reconnect(answerMs, this.#cell);
      cells.endPause(this.#cell);
    });
  }

  #setTimer(ms: number, job: () => void): void {
    this.#cancelTimer();
    this.#cancelTimer = this.#via.surroundings.after(Math.max(0, ms), job);
  }

  #end(reason: unknown): void {
    this.#phase = 'ended';
    this.#cancelTimer();
    this.#ended.abort(reason);
    this.#onNews();
  }

  /** Both commands of a ticket may be repeated. A full line is refused at once. */
  async #persistently<T>(patienceMs: number, signal: AbortSignal | undefined, send: (timeoutMs: number) => Promise<T>): Promise<T> {
    const lastMs = this.#now + patienceMs;
    for (; ; await this.#rest(signal)) {
      try {
        return await send(Math.max(1, Math.ceil(lastMs - this.#now)));
      } catch (error) {
        const mayPass = isTemporary(error, 'outage') || lacksSessionRoom(error);
        if (!mayPass || this.#now + this.#times.retryMs >= lastMs) throw error;
      }
    }
  }

  async #rest(signal: AbortSignal | undefined): Promise<void> {
    await pause(this.#via.surroundings, this.#times.retryMs, signal, this.#via.closed);
    this.#throwIfStopped(signal);
  }

  #throwIfStopped(signal: AbortSignal | undefined): void {
    if (signal?.aborted === true) throw new QuorateError(failure('aborted', 'the caller has ended its wait for the lock'));
    if (this.#via.closed.aborted) throw new QuorateError(failure('unavailable', 'the client is closed'));
  }
}

const returned = new QuorateError(failure('aborted', 'the ticket was returned'));
