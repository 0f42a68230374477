import { type Backoff, jittered, retryPauseMs } from '../../core/backoff.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import { isTemporary } from '../../core/retry.ts';
import type { SingleCommand } from '../../state/commands.ts';
import type { CommandResult } from '../../state/results.ts';
import { freshnessOf, headerKey } from '../arguments.ts';
import type { ClientCells } from '../link/cells.ts';
import type { ClosingCommands } from '../link/closing-commands.ts';
import type { HttpQuery, Method } from '../link/http-options.ts';
import type { Surroundings } from '../surroundings.ts';
import { pause } from '../timers.ts';
import type { CallOptions, ReadOptions, WriteOptions } from '../types.ts';
import { itemsOf } from './pages.ts';

/**
 * How long a blocking read waits at a node: shorter than the timeouts of proxies and NAT, so that a node that hangs is
 * noticed.
 */
const waitMs = 10_000;
/** The same while many reads wait. Long ones must not take all connections. */
const crowdedWaitMs = 1000;
/** Timeout of such a read, if it is repeated until it succeeds: the client's own may be `Infinity`. */
export const patientReadMs = 10_000;
const betweenReads: Backoff = { firstMs: 250, maxMs: 5000 };

export const waitMsAt = ({ isCrowded }: { readonly isCrowded: boolean }): number => (isCrowded ? crowdedWaitMs : waitMs);

type Accepted = CommandResult & { readonly ok: true };

export interface WritePlan<T> {
  /** A function if it depends on the cells. */
  readonly command: SingleCommand | (() => SingleCommand);
  readonly answer: (result: Accepted) => T;
}

/**
 * The kinds of request from which the client's public methods are made. `write` and `request` use the stream, all
 * others HTTP. Each finds its cell, and gets the client's time limit unless it names its own.
 */
export class Requester {
  readonly cells: ClientCells;
  readonly surroundings: Surroundings;
  readonly timeoutMs: number;
  /** Aborts when the client is closed. */
  readonly closed: AbortSignal;
  readonly closingCommands: ClosingCommands;

  constructor(cells: ClientCells, surroundings: Surroundings, timeoutMs: number, closed: AbortSignal, closingCommands: ClosingCommands) {
    this.cells = cells;
    this.surroundings = surroundings;
    this.timeoutMs = timeoutMs;
    this.closed = closed;
    this.closingCommands = closingCommands;
  }

  write(command: SingleCommand, options: WriteOptions): Promise<Accepted> {
    return this.call(options, () => ({ command, answer: (result) => result }));
  }

  /** A write with its checks and its answer in one promise, which rejects if `plan` or its `answer` throws. */
  call<T>(options: WriteOptions, plan: () => WritePlan<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const { command, answer } = plan();
      const { idempotencyKey, cell, signal, timeoutMs = this.timeoutMs } = options;
      // Untyped programs pass null for no key.
      this.cells.write(command, idempotencyKey ?? undefined, { signal, timeoutMs, cell }, (result) => {
        if (!result.ok) return reject(new QuorateError(result.failure));
        try {
          return resolve(answer(result));
        } catch (error) {
          return reject(error);
        }
      });
    });
  }

  /** A request over HTTP. Each write has a key, because a late copy must not undo the next change. */
  async send<T>(method: Method, path: string, body: unknown, options: ReadOptions & WriteOptions, filter?: HttpQuery): Promise<T> {
    const { signal, timeoutMs, idempotencyKey: given } = options;
    const idempotencyKey = method === 'GET' ? undefined : headerKey(given ?? this.surroundings.id());
    const query = { ...filter, ...freshnessOf(options) };
    const init = { query, body, signal, timeoutMs, idempotencyKey, isRepeatable: method !== 'DELETE' };
    return (await this.cells.httpFor(path).request(method, path, init)) as T;
  }

  /** The cast is safe: the node builds the answer in the form that the HTTP contract defines. */
  async request<T>(kind: string, args: readonly unknown[], { signal, cell, timeoutMs = this.timeoutMs }: CallOptions): Promise<T> {
    return (await this.cells.request(kind, args, { signal, timeoutMs, cell })) as T;
  }

  async get<T>(path: string, { signal, timeoutMs, ...read }: ReadOptions, query: HttpQuery = {}, nodeWaitMs?: number): Promise<T> {
    return (await this.cells.httpFor(path).request('GET', path, {
      query: { ...query, ...freshnessOf(read) },
      signal,
      timeoutMs,
      waitMs: nodeWaitMs,
    })) as T;
  }

  list<T>(path: string, options: ReadOptions, query: HttpQuery = {}): AsyncGenerator<T> {
    for (const name of ['limit', 'cursor'])
      if (query[name] !== undefined)
        throw new QuorateError(failure('invalid_argument', `a list has no ${name}, and yields all items; leave the loop early`));
    return itemsOf((page) => this.get(path, options, { ...query, ...page }));
  }

  /** Each cell has its own connections. */
  waitMsFor(path: string): number {
    return waitMsAt(this.cells.httpFor(path));
  }

  /** Retries a repeatable request while no node can answer it, until the client is closed or `forMs` is over. */
  async patiently<T>(signal: AbortSignal | undefined, read: () => Promise<T>, forMs = Infinity): Promise<T> {
    const endMs = this.surroundings.now() + forMs;
    for (let tries = 1; ; tries++) {
      try {
        return await read();
      } catch (error) {
        if (!isTemporary(error, 'overload') || this.surroundings.now() >= endMs) throw error;
      }
      await pause(this.surroundings, jittered(retryPauseMs(betweenReads, tries), this.surroundings.random()), signal, this.closed);
    }
  }
}
