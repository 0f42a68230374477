import { atMost } from '../../client/at-most.ts';
import { HttpError } from '../../client/link/http-error.ts';
import { ClusterHttp } from '../../client/link/http.ts';
import type { HttpAnswer } from '../../client/link/secure-fetch.ts';
import { Semaphore } from '../../client/semaphore.ts';
import type { Surroundings } from '../../client/surroundings.ts';
import { type Failure, failure, QuorateError } from '../../core/errors.ts';
import { parsedBytesOf } from '../../core/json-text.ts';
import { SharedCapacity } from '../../intake/shared-capacity.ts';
import type { CellBook } from '../../node/members/cell-book.ts';
import { tokenIdIn } from '../../state/tokens.ts';
import { bearerOf } from '../callers.ts';
import { smallAnswerBytes, smallBodyBytes } from '../port/open-requests.ts';
import type { Route, RouteAnswer, RouteContext } from '../route.ts';

/** All that a node needs to reach other cells. A simulator has its own. */
export type CellPorts = Pick<Surroundings, 'fetch' | 'after' | 'defer' | 'now'>;

/**
 * Header of a request that comes from another cell, and is never forwarded again. It grants nothing. Its value is
 * `token` if the first node has checked one, and then the second must do so too.
 */
export const forwardedHeader = 'quorate-forwarded';

/** A request, as it goes to one cell. */
export interface Sending {
  readonly method: Route['method'];
  readonly path: string;
  readonly query: Readonly<Record<string, string | undefined>>;
  readonly body: unknown;
  readonly accept?: 'json' | 'bytes';
  /** How long the cell may wait on purpose, in all. */
  readonly waitMs?: number | undefined;
  /** When to give up the cell, even if some of its nodes were not asked yet. */
  readonly withinMs?: number | undefined;
  /** Time for each node, if there is no `withinMs`. */
  readonly eachMs?: number;
}

/** The failure of a request to another cell, with the headers of its answer. */
export class CellError extends QuorateError {
  readonly headers: Readonly<Record<string, string>>;

  constructor(why: Failure, headers: Readonly<Record<string, string>>) {
    super(why);
    this.headers = headers;
  }
}

const sentHeaders = [
  'idempotency-key',
  'traceparent',
  'tracestate',
  'baggage',
  'x-correlation-id',
  'quorate-batch',
  'quorate-source',
  'a2a-version',
  'if-match',
  'if-none-match',
  'if-unmodified-since',
];
const keptHeaders = /^(quorate-[a-z-]+|location|content-disposition|retry-after|www-authenticate)$/;
/** Longer than a node takes to give up a request by itself. A node that is frozen is noticed earlier. */
const answerMs = 8000;
/** Least time for all nodes of a cell together: a small cell has no other node to try. */
const minMs = 3000;
/** Longest answer of another cell: more than any honest one gives. */
const maxAnswerBytes = 32 * 1024 * 1024;
/** Requests to one cell that are in flight. One token may have half. Others wait here. */
const maxCalls = 2048;
/** Requests that wait at one cell. One token, or all clients without one, may have half. */
const maxWaits = 4096;

/** Sends requests to the voters of other cells, in the name of the client and with no rights but its token. */
export class Forwarder {
  readonly #book: CellBook;
  readonly #ports: CellPorts;
  readonly #ways = new Map<number, { readonly endpoints: readonly string[]; readonly http: ClusterHttp }>();
  readonly #waits = new Map<number, SharedCapacity<string | undefined>>();
  /** By cell and token, while that has open requests. */
  readonly #semaphores = new Map<string, { readonly semaphore: Semaphore; open: number }>();

  constructor(book: CellBook, ports: CellPorts) {
    this.#book = book;
    this.#ports = { ...ports, fetch: async (url, init) => bounded(await ports.fetch(url, init)) };
  }

  /** A write whose answer is lost is not sent again: only the client knows whether that is safe. @throws CellError */
  async send(cell: number, sending: Sending, context: RouteContext): Promise<RouteAnswer> {
    const { method, path, query, body, accept, waitMs = 0, withinMs, eachMs = answerMs } = sending;
    const { signal, by } = context;
    const room = waitMs > 0 ? this.#waitsAt(cell) : undefined;
    if (room?.take(by, 0) === false) {
      const detail = `this client has too many requests that wait at cell ${cell}; retry later, or ask a node of that cell`;
      throw new CellError(failure('overloaded', detail, { cell }), { 'retry-after': '1' });
    }
    const abort = new AbortController();
    const end = (): void => abort.abort();
    if (signal.aborted) end();
    signal.addEventListener('abort', end);
    const cancel = withinMs === undefined ? () => {} : this.#ports.after(withinMs, end);
    let status = 200;
    let headers = {};
    const onAnswer = (answer: HttpAnswer): void => {
      status = answer.status;
      headers = Object.fromEntries(Object.entries(answer.rawHeaders ?? {}).filter(([name]) => keptHeaders.test(name)));
    };
    const isRead = method === 'GET';
    // A read is repeated at the next node, and each gets its share of the time.
    const nodes = isRead ? this.#book.endpointsOf(cell).length : 1;
    const timeoutMs = withinMs === undefined ? Math.max(minMs, eachMs * nodes) : Math.max(withinMs, (withinMs * nodes) / 2);
    const read = (answer: HttpAnswer): Promise<string> => textWithin(context, answer, isRead);
    const init = { query: { ...query, cell }, body, accept, headers: headersOf(context), signal: abort.signal, onAnswer, read };
    try {
      const ask = () => this.#httpOf(cell).request(method, path, { ...init, timeoutMs, patienceMs: waitMs });
      const answer = await (by === undefined || waitMs > 0 ? ask() : this.#limited(`${cell} ${by}`, abort.signal, ask));
      // The node that has answered remembers that for repeats, and knows when it no longer holds.
      return { status, headers: { ...headers, 'quorate-cell': String(cell) }, body: answer, isPartial: true };
    } catch (error) {
      if (!(error instanceof HttpError)) throw error;
      const { code, detail, data } = error.failure;
      const isAnswer = error.status !== 0 && code !== 'wrong_cell';
      const isUnsure = !isRead && (code === 'outcome_unknown' || code === 'aborted');
      const said = `cell ${cell} does not answer${code === 'aborted' ? ' in time' : `: ${detail}`}`;
      const why = isAnswer
        ? failure(code, detail, { ...data, cell })
        : failure(isUnsure ? 'outcome_unknown' : 'unavailable', said, { cell });
      const retry = code === 'overloaded' && { 'retry-after': '1' };
      throw new CellError(why, isAnswer ? { ...retry, ...headers, 'quorate-cell': String(cell) } : {});
    } finally {
      room?.free(by, 0);
      cancel();
      signal.removeEventListener('abort', end);
    }
  }

  /** The result, or undefined if it takes longer. The work goes on. */
  within<T>(ms: number, work: Promise<T>): Promise<T | undefined> {
    return new Promise((resolve, reject) => {
      const cancel = this.#ports.after(ms, () => resolve(undefined));
      void work.then(resolve, reject).finally(cancel);
    });
  }

  /** A request keeps its place while it waits for its token's turns, at both nodes. Others must not wait for it. */
  async #limited(name: string, signal: AbortSignal, ask: () => Promise<unknown>): Promise<unknown> {
    const own = this.#semaphores.getOrInsertComputed(name, () => ({ semaphore: new Semaphore(this.#ports, maxCalls / 2), open: 0 }));
    own.open++;
    const hasEntered = await own.semaphore.enter(signal);
    try {
      // Fails at once if the signal has aborted.
      return await ask();
    } finally {
      if (hasEntered) own.semaphore.leave();
      if (--own.open === 0) this.#semaphores.delete(name);
    }
  }

  #waitsAt(cell: number): SharedCapacity<string | undefined> {
    return this.#waits.getOrInsertComputed(cell, () => new SharedCapacity(maxWaits, Infinity));
  }

  #httpOf(cell: number): ClusterHttp {
    const endpoints = this.#book.endpointsOf(cell);
    const known = this.#ways.get(cell);
    if (known?.endpoints.join() === endpoints.join()) return known.http;
    // A look at a node takes a second at most, so that a frozen one doesn't use up the client's time.
    const http = new ClusterHttp({ endpoints, timeoutMs: 1000 * endpoints.length, surroundings: this.#ports, maxCalls, maxWaits });
    this.#ways.set(cell, { endpoints, http });
    return http;
  }
}

function headersOf({ header, by }: RouteContext): Record<string, string> {
  // With the operator's token, a node of another cell could cast this node's ballots.
  const isClients = tokenIdIn(bearerOf(header('authorization')) ?? '') !== undefined;
  const headers: Record<string, string> = { [forwardedHeader]: by === undefined ? 'open' : 'token' };
  for (const name of isClients ? [...sentHeaders, 'authorization'] : sentHeaders) {
    const value = header(name);
    if (value !== undefined) headers[name] = value;
  }
  return headers;
}

/** A dishonest node may send without end, also in answer to a look at it. */
const bounded = (answer: HttpAnswer): HttpAnswer => {
  const { body } = answer;
  return body === null ? answer : { ...answer, text: async () => Buffer.concat(await chunksOf(body)).toString() };
};

/** Reads a body, and reports its length so far. An error closes its connection. */
async function chunksOf(body: AsyncIterable<Uint8Array>, onLength?: (bytes: number) => void): Promise<Uint8Array[]> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of atMost(body, maxAnswerBytes, () => new Error(`the answer is longer than ${maxAnswerBytes} bytes`))) {
    bytes += chunk.length;
    onLength?.(bytes);
    chunks.push(chunk);
  }
  return chunks;
}

/** The text of an answer. A large one takes its client's room, and is parsed in a turn: hundreds may come together. */
async function textWithin({ keep, turn }: RouteContext, answer: HttpAnswer, isRead: boolean): Promise<string> {
  if (answer.body === null) return await answer.text();
  // Taken at once, or many answers would fill the room with their beginnings.
  const announced = Math.min(maxAnswerBytes, Number(answer.rawHeaders?.['content-length']) || 0);
  let arrived = 0;
  let kept = 0;
  const count = (bytes: number): void => {
    if (bytes - kept <= smallAnswerBytes) return;
    keep(bytes - kept);
    kept = bytes;
  };
  try {
    const chunks = await chunksOf(answer.body, (bytes) => {
      arrived = bytes;
      count(Math.max(announced, bytes));
    });
    if (arrived > smallBodyBytes) await turn();
    const text = Buffer.concat(chunks).toString();
    if (kept > 0) count(arrived + parsedBytesOf(text));
    return text;
  } catch (error) {
    if (!(error instanceof QuorateError)) throw error;
    // None of these makes the request go to the next node.
    if (error.code !== 'overloaded') throw new HttpError(error.failure, 0);
    throw isRead ? new HttpError(error.failure, 429) : new HttpError(dropped, 504);
  }
}

const dropped = failure('outcome_unknown', 'this node has no room for the answer; repeat the request with its Idempotency-Key');
