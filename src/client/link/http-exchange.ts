import { bytesType } from '../../core/bytes.ts';
import { codeOf, type Failure, failure, type FailureCode, messageOf } from '../../core/errors.ts';
import { isDistrust, isUnconnected } from '../../core/hosts.ts';
import { jsonIn } from '../../core/parse-json.ts';
import { clusterHeader } from '../../core/proofs.ts';
import { isOperatorToken } from '../../state/tokens.ts';
import { limit } from '../timers.ts';
import { fileIn, piecesOf } from './http-body.ts';
import { HttpError, httpErrorOf, type NodeLoss } from './http-error.ts';
import type { HttpOptions, HttpQuery, Method, RequestOptions } from './http-options.ts';
import { localNetworkHint } from './local-network.ts';
import type { NodeWatch } from './node-watch.ts';

/** A request at one node. */
interface Attempt extends RequestOptions {
  /** As JSON text, or bytes. */
  readonly body?: string | Uint8Array<ArrayBuffer> | undefined;
  /** Includes the time that the node is asked to wait. */
  readonly timeoutMs: number;
  /** Ends the request early if the node fails. */
  readonly watch?: NodeWatch | undefined;
}

/** A read whose response may have any length. */
export interface LongRead {
  readonly path: string;
  readonly query?: HttpQuery;
  readonly accept: string;
  /** Id of the last event received. */
  readonly lastId?: string | undefined;
  /** The cluster that has sent it. `open` keeps this up to date. */
  readonly source?: { clusterId: string | undefined };
  /** How long the response may take to begin, and then the longest pause between two chunks. */
  readonly answerMs: number;
  readonly silenceMs: number;
  readonly watch?: NodeWatch | undefined;
  /** Ends the read. It must also abort when the client's own signal does. */
  readonly signal?: AbortSignal | undefined;
}

/** Makes single requests to the node that it is told, and never retries. Every failure is an `HttpError`. */
export class HttpExchange {
  readonly #options: HttpOptions;
  /** Endpoints that have begun an answer. */
  readonly #answered = new Set<string>();

  constructor(options: HttpOptions) {
    this.#options = options;
  }

  /** Returns the response's JSON, or its bytes. */
  async request(endpoint: string, method: Method, path: string, init: Attempt): Promise<unknown> {
    const { surroundings, signal } = this.#options;
    const { waitMs, timeoutMs, watch } = init;
    const abort = new AbortController();
    const ends: Failure[] = [];
    const giveUp = (why: Failure): void => {
      ends.push(why);
      abort.abort();
    };
    const stops = [
      limit(surroundings, { signal: init.signal, timeoutMs }, giveUp),
      limit(surroundings, { signal, timeoutMs: Infinity }, giveUp),
      watch?.add(endpoint, giveUp),
    ];
    try {
      const wait = waitMs === undefined ? undefined : `${waitMs}ms`;
      const response = await surroundings.fetch(urlOf(endpoint, path, { ...init.query, ...(wait !== undefined && { wait }) }), {
        method,
        headers: this.#headers(endpoint, init, init.accept === 'bytes' ? bytesType : 'application/json'),
        signal: abort.signal,
        ...(init.body === undefined ? {} : { body: init.body }),
      });
      this.#answered.add(endpoint);
      init.onAnswer?.(response);
      if (init.accept === 'bytes' && response.ok) return await fileIn(response.body);
      const text = await (init.read?.(response) ?? response.text());
      const answer = jsonIn(text);
      if (!response.ok || (answer === undefined && text !== '')) throw httpErrorOf(endpoint, response.status, answer, method === 'GET');
      return answer;
    } catch (error) {
      throw error instanceof HttpError ? error : this.#failureOf(error, endpoint, method === 'GET', ends[0]);
    } finally {
      for (const stop of stops) stop?.();
    }
  }

  /** Returns the chunks of the response's body. */
  async open(endpoint: string, read: LongRead): Promise<AsyncIterable<Uint8Array>> {
    const { surroundings } = this.#options;
    const { path, query, accept, lastId, source, answerMs, silenceMs, watch, signal = this.#options.signal } = read;
    const headers = {
      ...this.#headers(endpoint, {}, accept),
      ...(lastId === undefined ? {} : { 'last-event-id': lastId }),
      ...(source?.clusterId !== undefined && { [clusterHeader]: source.clusterId }),
    };
    const abort = new AbortController();
    const ends: Failure[] = [];
    const giveUp = (why: Failure): void => {
      ends.push(why);
      abort.abort();
    };
    const within = (timeoutMs: number): (() => void) => limit(surroundings, { signal, timeoutMs }, giveUp);
    const silence = (): (() => void) => {
      const stops = [within(silenceMs), watch?.add(endpoint, giveUp)];
      return () => {
        for (const each of stops) each?.();
      };
    };
    const failed = (error: unknown): HttpError => (error instanceof HttpError ? error : this.#failureOf(error, endpoint, true, ends[0]));
    const stop = within(answerMs);
    try {
      const response = await surroundings.fetch(urlOf(endpoint, path, query), { method: 'GET', headers, signal: abort.signal });
      this.#answered.add(endpoint);
      const clusterId = response.rawHeaders?.[clusterHeader];
      if (source !== undefined && typeof clusterId === 'string') source.clusterId = clusterId;
      if (response.ok && response.body !== null) return piecesOf(response.body, silence, failed);
      throw httpErrorOf(endpoint, response.status, jsonIn(await response.text()), true);
    } catch (error) {
      throw failed(error);
    } finally {
      stop();
    }
  }

  #headers(endpoint: string, { body, idempotencyKey, headers }: RequestOptions, accept: string): Record<string, string> {
    const { token, endpoints } = this.#options;
    // With an operator's token, a node that the client has only heard of could cast another's ballots.
    const isWithheld = isOperatorToken(token) && !endpoints.includes(endpoint);
    return {
      ...headers,
      accept,
      ...(body === undefined ? {} : { 'content-type': typeof body === 'string' ? 'application/json' : bytesType }),
      ...(idempotencyKey === undefined ? {} : { 'idempotency-key': idempotencyKey }),
      ...(token === undefined || isWithheld ? {} : { authorization: `Bearer ${token}` }),
    };
  }

  /** Why there was no response. `ended`: why this client ended the request, if it did. */
  #failureOf(error: unknown, endpoint: string, isRead: boolean, ended: Failure | undefined): HttpError {
    const made = (code: FailureCode, detail: string, loss?: NodeLoss): HttpError =>
      new HttpError(failure(code, detail), 0, { cause: error, loss });
    if (this.#options.signal?.aborted === true || ended?.code === 'aborted') return made('aborted', 'the caller aborted the request');
    const cause = error instanceof Error && error.cause instanceof Error ? error.cause : error;
    const code = codeOf(cause);
    if (ended === undefined && isUnconnected(cause))
      return made('unavailable', `no node answers at ${endpoint} (${code})${localNetworkHint(cause)}`);
    if (ended === undefined && isDistrust(error))
      return made('unavailable', `the certificate of ${endpoint} is refused: ${messageOf(cause)}`);
    const isClosed = code === 'UND_ERR_SOCKET' || code === 'ECONNRESET' || code.startsWith('ERR_SSL');
    const hint = isClosed && !this.#answered.has(endpoint) ? handshakeHint(endpoint) : '';
    const loss = ended === undefined ? 'connection' : undefined;
    if (!isRead) return made('outcome_unknown', `${endpoint} did not answer; the request may have been executed${hint}`, loss);
    if (ended !== undefined) return made('timeout', `${endpoint} did not answer in time`);
    return made('unavailable', `the connection to ${endpoint} broke: ${code.startsWith('ERR_SSL') ? code : messageOf(cause)}${hint}`, loss);
  }
}

/** A likely reason why a node closes a new connection at once. */
const handshakeHint = (endpoint: string): string =>
  endpoint.startsWith('https:') ? ' (it may want a certificate of this client)' : ' (if it has TLS, its address begins with https://)';

function urlOf(endpoint: string, path: string, query: HttpQuery = {}): string {
  const url = new URL(path, endpoint);
  for (const [name, value] of Object.entries(query)) {
    if (typeof value === 'object') for (const each of value) url.searchParams.append(name, each);
    else if (value !== undefined) url.searchParams.set(name, String(value));
  }
  return url.href;
}
