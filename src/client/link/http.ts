import { isDistrust, isUnconnected } from '../../core/connect-errors.ts';
import { codeOf, type Failure, failure, failureCode, type FailureCode, QuorateError } from '../../core/errors.ts';
import { afterLostAnswer } from '../../core/retry.ts';
import { jsonOf } from '../arguments.ts';
import { type Look, NodeWatch, watchMs } from './node-watch.ts';
import { Lane } from '../lane.ts';
import { piecesOf } from './pieces.ts';
import type { HttpAnswer } from './secure-fetch.ts';
import type { Surroundings } from '../surroundings.ts';
import { limit, pause } from '../timers.ts';

export type Method = 'GET' | 'PUT' | 'POST' | 'DELETE';
type Query = Readonly<Record<string, string | number | undefined>>;

interface HttpOptions {
  readonly endpoints: readonly string[];
  readonly token?: string | undefined;
  /** Timeout of one request, not counting the time that it asks the node to wait. */
  readonly timeoutMs: number;
  /** Aborts every request. */
  readonly signal?: AbortSignal | undefined;
  readonly surroundings: Pick<Surroundings, 'fetch' | 'after' | 'defer' | 'now'>;
  /** Replace the limits of the requests in flight, and of those that wait at a node. */
  readonly maxCalls?: number;
  readonly maxWaits?: number;
}

export interface RequestOptions {
  readonly query?: Query;
  readonly body?: unknown;
  /** How long the cluster may wait before it answers, over all nodes tried; sent as the query's `wait`. */
  readonly waitMs?: number | undefined;
  /** How long a node may wait because the query or the body says so. It is added to the timeout. */
  readonly patienceMs?: number | undefined;
  /** Called with each response before its body is read. */
  readonly onAnswer?: (answer: HttpAnswer) => void;
  /** Reads the body of a response in place of its `text`. An `HttpError` that it throws counts as the node's. */
  readonly read?: (answer: HttpAnswer) => Promise<string>;
  /** Overrides the client's timeout. */
  readonly timeoutMs?: number | undefined;
  /** True if sending it twice has the same effect as sending it once. Reads are always repeatable. */
  readonly isRepeatable?: boolean;
  readonly idempotencyKey?: string | undefined;
  readonly headers?: Readonly<Record<string, string>>;
  readonly signal?: AbortSignal | undefined;
}

export interface ServerEvent {
  readonly id: string;
  readonly event: string;
  readonly data: unknown;
}

/** A response other than 2xx, or no response at all. */
export class HttpError extends QuorateError {
  /** The HTTP status; 0 if no node responded. */
  readonly status: number;
  /** The code as the node sent it, even if this version doesn't know it. */
  readonly sentCode: string;

  constructor(why: Failure, status: number, options?: { readonly cause?: unknown; readonly sentCode?: string }) {
    super(why, options);
    this.status = status;
    this.sentCode = options?.sentCode ?? why.code;
  }
}

/** A request at one node. */
interface Attempt extends RequestOptions {
  /** As JSON text. */
  readonly body?: string | undefined;
  readonly isRepeatable: boolean;
  /** True for a repeatable request that doesn't wait for a frozen node. */
  readonly mayLeave?: boolean;
}

/** A read whose response may have any length. */
interface LongRead {
  readonly path: string;
  readonly query?: Query;
  readonly accept: string;
  /** Id of the last event received. */
  readonly lastId?: string | undefined;
  /** How long the response may take to begin, and then the longest pause between two chunks. */
  readonly answerMs: number;
  readonly silenceMs: number;
}

/** Most requests in flight, and most that wait at a node: a process may have only 1024 open files. */
const [maxCalls, maxWaits] = [64, 256];
/** A node sends a comment every 15 s while there are no events. */
const eventSilenceMs = 35_000;
const eventPauseMs = 250;
/** The most time that a node has to show that it runs, if others remain. A long timeout is meant for the work. */
const maxLookMs = 5000;
/** A timeout is divided among so many endpoints at most: a smaller share would be too short for any far node. */
const maxShares = 10;
/** Failures in a row that end a reader of events. For a minute, all nodes may be restarting. */
const absences = 60_000 / eventPauseMs;
/** Before a download begins, the node may have to write a snapshot of a large state. */
const [downloadAnswerMs, downloadSilenceMs] = [120_000, 60_000];

/** JSON over HTTP to a cluster. Uses the node that answered last, and the next one if that can't serve. */
export class Http {
  readonly #options: HttpOptions;
  readonly #calls: Lane;
  readonly #waits: Lane;
  #current = 0;
  #isDoubting = false;
  /** Endpoints that have begun an answer. */
  readonly #answered = new Set<string>();
  readonly #watch: NodeWatch;

  constructor(options: HttpOptions) {
    this.#options = options;
    this.#calls = new Lane(options.surroundings, options.maxCalls ?? maxCalls);
    this.#waits = new Lane(options.surroundings, options.maxWaits ?? maxWaits);
    this.#watch = new NodeWatch(options.surroundings, this.#look);
  }

  /** True if further requests should have a short `waitMs`, so that others get their turn soon. */
  get isCrowded(): boolean {
    return this.#waits.isCrowded;
  }

  /**
   * Returns the response's JSON. Its time begins when fewer than the largest number of requests are in flight. @throws
   * HttpError if the request fails or no node answers.
   */
  async request(method: Method, path: string, init: RequestOptions = {}): Promise<unknown> {
    const lane = (init.waitMs ?? init.patienceMs ?? 0) > 0 ? this.#waits : this.#calls;
    if (!(await lane.enter(init.signal))) throw new HttpError(failure('aborted', 'the caller aborted the request'), 0);
    try {
      return await this.#request(method, path, init);
    } finally {
      lane.leave();
    }
  }

  async #request(method: Method, path: string, init: RequestOptions): Promise<unknown> {
    const { endpoints, surroundings, timeoutMs } = this.#options;
    const isRepeatable = method === 'GET' || init.isRepeatable === true;
    const body = init.body === undefined ? undefined : textOf(init.body);
    const waitEndsMs = surroundings.now() + (init.waitMs ?? 0);
    let worst: HttpError | undefined;
    const first = this.#current;
    let hasLeft = false;
    // Its shares would add up to more than the timeout. The next request begins where this one has ended.
    const endMs = endpoints.length > maxShares ? waitEndsMs + (init.patienceMs ?? 0) + (init.timeoutMs ?? timeoutMs) : Infinity;
    // A wait that the watch has ended goes on for the rest of its time: all nodes may lack a majority for a moment.
    for (let at = first; at < first + endpoints.length || (hasLeft && surroundings.now() < waitEndsMs); at++) {
      if (at >= first + endpoints.length) await pause(surroundings, eventPauseMs, init.signal, this.#options.signal);
      const endpoint = endpoints[at % endpoints.length] ?? '';
      try {
        // The last one gets its whole share of the time, because all links may be slow.
        const isLast = at === first + endpoints.length - 1;
        const knockMs = Math.min(init.timeoutMs ?? Infinity, isLast ? timeoutMs : this.#lookMs);
        if (method !== 'GET') await this.#knock(endpoint, knockMs, init.signal);
        // A node that hung has used up the wait; the next one answers without waiting.
        const waitMs = init.waitMs === undefined ? undefined : Math.max(0, Math.ceil(waitEndsMs - surroundings.now()));
        // If another node has answered, the links aren't slow.
        const mayLeave = isRepeatable && (!isLast || (worst?.status ?? 0) > 0);
        return await this.#once(endpoint, method, path, { ...init, body, isRepeatable, waitMs, mayLeave });
      } catch (error) {
        if (init.signal?.aborted === true) void this.#passIfSilent(endpoint, at);
        if (!(error instanceof HttpError) || !mayGoOn(error, isRepeatable)) throw lastWord(worst, error);
        worst = worse(worst, error);
        hasLeft ||= error.code === 'timeout' && error.status === 0;
        // Other requests that failed at the same node may have moved on already.
        this.#current = Math.max(this.#current, at + 1);
        if (surroundings.now() >= endMs) break;
      }
    }
    throw worst ?? new HttpError(failure('unavailable', 'no endpoint is known'), 0);
  }

  /** Callers that give up early would begin each request at the same frozen node. */
  async #passIfSilent(endpoint: string, at: number): Promise<void> {
    if (this.#isDoubting) return;
    this.#isDoubting = true;
    await this.#knock(endpoint, this.#lookMs).catch(() => (this.#current = Math.max(this.#current, at + 1)));
    this.#isDoubting = false;
  }

  /**
   * The response body as a stream of any length and pace, from the first endpoint that provides one. @throws HttpError
   * if no node does.
   */
  async download(path: string): Promise<AsyncIterable<Uint8Array>> {
    const read = { path, accept: 'application/octet-stream', answerMs: downloadAnswerMs, silenceMs: downloadSilenceMs };
    let worst: HttpError | undefined;
    for (const endpoint of this.#options.endpoints) {
      try {
        await this.#knock(endpoint);
        return await this.#open(endpoint, read);
      } catch (error) {
        if (!(error instanceof HttpError) || error.code === 'aborted') throw error;
        worst = worse(worst, error);
      }
    }
    throw worst ?? new HttpError(failure('unavailable', 'no endpoint is known'), 0);
  }

  /**
   * Server-sent events from now on, in order and without gaps. If a stream breaks or falls silent, it resumes at the
   * next endpoint after the last event received. Ends only with an error: soon if no node answers at first, and later
   * after a minute without any.
   */
  async *events(path: string, query: Query): AsyncGenerator<ServerEvent> {
    const { endpoints, signal, surroundings, timeoutMs } = this.#options;
    const answerMs = endpoints.length === 1 ? timeoutMs : this.#lookMs / this.#shares;
    const read = { path, query, accept: 'text/event-stream', answerMs, silenceMs: eventSilenceMs };
    let lastId: string | undefined;
    let failures = 0;
    let maxFailures = 3 * endpoints.length;
    for (;;) {
      try {
        const stream = await this.#open(this.#endpoint, { ...read, lastId });
        [failures, maxFailures] = [0, absences];
        for await (const event of parseEvents(stream)) {
          lastId = event.id === '' ? lastId : event.id;
          if (event.data !== undefined) yield event;
        }
      } catch (error) {
        if (!(error instanceof HttpError)) throw error;
        const waitsForRoom = error.code === 'overloaded' && maxFailures === absences;
        if (!(waitsForRoom || mayGoOn(error, true)) || ++failures >= maxFailures) throw error;
      }
      this.#current++;
      await pause(surroundings, eventPauseMs, signal);
    }
  }

  /**
   * Rejects if the node doesn't answer at all, so that another one gets the write or the long download. A paused node
   * accepts a request, and may carry it out when it wakes.
   */
  async #knock(endpoint: string, timeoutMs?: number, signal?: AbortSignal): Promise<void> {
    if (this.#options.endpoints.length === 1) return;
    await this.#once(endpoint, 'GET', '/livez', { isRepeatable: true, timeoutMs, signal }).catch((error: unknown) => {
      if (!(error instanceof HttpError)) throw error;
      // Any answer will do.
      if (error.status !== 0) return;
      if (error.code === 'aborted') throw error;
      throw new HttpError(failure('unavailable', error.failure.detail), 0, { cause: error });
    });
  }

  readonly #look: Look = (endpoint, signal) =>
    this.#once(endpoint, 'GET', '/readyz', { isRepeatable: true, signal, timeoutMs: this.#lookMs }).then(
      () => 'ready',
      (error: unknown) => {
        const status = error instanceof HttpError ? error.status : 0;
        return status === 0 ? 'silent' : status === 503 ? 'unready' : 'ready';
      },
    );

  /** The timeout of a look at a node, of which each endpoint gets its share. */
  get #lookMs(): number {
    return Math.min(this.#options.timeoutMs, maxLookMs * this.#shares);
  }

  get #shares(): number {
    return Math.min(this.#options.endpoints.length, maxShares);
  }

  get #endpoint(): string {
    return this.#options.endpoints[this.#current % this.#options.endpoints.length] ?? '';
  }

  async #once(endpoint: string, method: Method, path: string, init: Attempt): Promise<unknown> {
    const { surroundings, endpoints, signal } = this.#options;
    // A repeatable request leaves time for the other endpoints: a paused node accepts connections but never answers.
    const share = (init.timeoutMs ?? this.#options.timeoutMs) / (init.isRepeatable ? this.#shares : 1);
    const { waitMs } = init;
    const patienceMs = waitMs ?? init.patienceMs ?? 0;
    const timeoutMs = patienceMs + Math.ceil(share);
    const isLong = (init.mayLeave === true ? timeoutMs : patienceMs) > 2 * watchMs;
    const abort = new AbortController();
    const ends: Failure[] = [];
    const giveUp = (why: Failure): void => {
      ends.push(why);
      abort.abort();
    };
    const stops = [
      limit(surroundings, { signal: init.signal, timeoutMs }, giveUp),
      limit(surroundings, { signal, timeoutMs: Infinity }, giveUp),
      ...(endpoints.length > 1 && isLong ? [this.#watch.add(endpoint, giveUp)] : []),
    ];
    try {
      const wait = waitMs === undefined ? undefined : `${waitMs}ms`;
      const response = await surroundings.fetch(urlOf(endpoint, path, { ...init.query, ...(wait !== undefined && { wait }) }), {
        method,
        headers: this.#headers(init, 'application/json'),
        signal: abort.signal,
        ...(init.body === undefined ? {} : { body: init.body }),
      });
      this.#answered.add(endpoint);
      init.onAnswer?.(response);
      const text = await (init.read?.(response) ?? response.text());
      const answer = parseJson(text);
      if (!response.ok || (answer === undefined && text !== '')) throw problemOf(endpoint, response.status, answer, method === 'GET');
      return answer;
    } catch (error) {
      throw error instanceof HttpError ? error : this.#failureOf(error, endpoint, method === 'GET', ends[0]);
    } finally {
      for (const stop of stops) stop();
    }
  }

  async #open(endpoint: string, { path, query, accept, lastId, answerMs, silenceMs }: LongRead): Promise<AsyncIterable<Uint8Array>> {
    const { surroundings, signal } = this.#options;
    const headers = { ...this.#headers({}, accept), ...(lastId === undefined ? {} : { 'last-event-id': lastId }) };
    const abort = new AbortController();
    const ends: Failure[] = [];
    const giveUp = (why: Failure): void => {
      ends.push(why);
      abort.abort();
    };
    const within = (timeoutMs: number): (() => void) => limit(surroundings, { signal, timeoutMs }, giveUp);
    const silence = (): (() => void) => {
      const isWatched = accept === 'text/event-stream' && this.#options.endpoints.length > 1;
      const stops = [within(silenceMs), ...(isWatched ? [this.#watch.add(endpoint, giveUp)] : [])];
      return () => {
        for (const each of stops) each();
      };
    };
    const failed = (error: unknown): HttpError => (error instanceof HttpError ? error : this.#failureOf(error, endpoint, true, ends[0]));
    const stop = within(answerMs);
    try {
      const response = await surroundings.fetch(urlOf(endpoint, path, query), { method: 'GET', headers, signal: abort.signal });
      this.#answered.add(endpoint);
      if (response.ok && response.body !== null) return piecesOf(response.body, silence, failed);
      throw problemOf(endpoint, response.status, parseJson(await response.text()), true);
    } catch (error) {
      throw failed(error);
    } finally {
      stop();
    }
  }

  #headers({ body, idempotencyKey, headers }: RequestOptions, accept: string): Record<string, string> {
    const { token } = this.#options;
    return {
      ...headers,
      accept,
      ...(body === undefined ? {} : { 'content-type': 'application/json' }),
      ...(idempotencyKey === undefined ? {} : { 'idempotency-key': idempotencyKey }),
      ...(token === undefined ? {} : { authorization: `Bearer ${token}` }),
    };
  }

  /** Why there was no response. `ended`: why this client ended the request, if it did. */
  #failureOf(error: unknown, endpoint: string, isRead: boolean, ended: Failure | undefined): HttpError {
    const made = (code: FailureCode, detail: string): HttpError => new HttpError(failure(code, detail), 0, { cause: error });
    if (this.#options.signal?.aborted === true || ended?.code === 'aborted') return made('aborted', 'the caller aborted the request');
    const cause = error instanceof Error && error.cause instanceof Error ? error.cause : error;
    const code = codeOf(cause);
    if (ended === undefined && isUnconnected(cause)) return made('unavailable', `no node answers at ${endpoint} (${code})`);
    if (ended === undefined && isDistrust(error))
      return made('unavailable', `the certificate of ${endpoint} is refused: ${messageOf(cause)}`);
    const isClosed = code === 'UND_ERR_SOCKET' || code === 'ECONNRESET' || code.startsWith('ERR_SSL');
    const hint = isClosed && !this.#answered.has(endpoint) ? handshakeHint(endpoint) : '';
    if (!isRead) return made('outcome_unknown', `${endpoint} did not answer; the request may have been executed${hint}`);
    if (ended !== undefined) return made('timeout', `${endpoint} did not answer in time`);
    return made('unavailable', `the connection to ${endpoint} broke: ${code.startsWith('ERR_SSL') ? code : messageOf(cause)}${hint}`);
  }
}

/**
 * Whether to try the next node: after a definite failure that may concern one node only and, if the request is
 * repeatable, after any lost response.
 */
function mayGoOn({ code, status, sentCode }: HttpError, isRepeatable: boolean): boolean {
  // `aborted` from a node means that the node is stopping; without a status, that the caller aborted.
  if (code === 'aborted') return status !== 0 && isRepeatable;
  if (code === 'no_leader' || code === 'no_quorum' || code === 'wrong_cell' || sentCode === 'unavailable') return true;
  return isRepeatable && (status === 0 || status === 503 || status === 504);
}

/**
 * The more important of two failures: a write that may have been executed, then a node's answer, then an unreachable
 * node. Between equals the later one wins; for unreachable nodes the details are joined.
 */
function worse(before: HttpError | undefined, after: HttpError): HttpError {
  const weight = ({ code, status }: HttpError): number => (code === 'outcome_unknown' ? 2 : status === 0 ? 0 : 1);
  if (before === undefined || weight(after) > weight(before)) return after;
  if (weight(after) < weight(before)) return before;
  if (weight(after) > 0) return after;
  return new HttpError(failure(after.code, `${before.failure.detail}; ${after.failure.detail}`), 0, { cause: after.cause });
}

/** A refusal doesn't prove that a write had no effect, if another node may have executed it before. */
function lastWord(before: HttpError | undefined, error: unknown): unknown {
  if (before?.code !== 'outcome_unknown' || !(error instanceof HttpError) || !error.isDefinite) return error;
  return new HttpError(afterLostAnswer(error.failure), before.status, { cause: error });
}

function problemOf(endpoint: string, status: number, problem: unknown, isRead: boolean): HttpError {
  const fields: Record<string, unknown> = typeof problem === 'object' && problem !== null ? { ...problem } : {};
  const { type: _type, title, code, detail, ...data } = fields;
  if (typeof code !== 'string') {
    // Every problem from a node has a code. This is a proxy that has lost its node, or another server.
    const said = `what answers at ${endpoint}, with status ${status}, is not a node; check the address, and any proxy in between`;
    return new HttpError(failure(isRead ? 'unavailable' : 'outcome_unknown', said), 0);
  }
  const said = [detail, title].find((each) => typeof each === 'string') ?? `the node answered with status ${status}`;
  return new HttpError(failure(failureCode(code), said, data), status, { sentCode: code });
}

/** A likely reason why a node closes a new connection at once. */
const handshakeHint = (endpoint: string): string =>
  endpoint.startsWith('https:') ? ' (it may want a certificate of this client)' : ' (if it has TLS, its address begins with https://)';

const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));

function urlOf(endpoint: string, path: string, query: Query = {}): string {
  const url = new URL(path, endpoint);
  for (const [name, value] of Object.entries(query)) {
    if (value !== undefined) url.searchParams.set(name, String(value));
  }
  return url.href;
}

/** @throws HttpError if JSON can't encode it. */
function textOf(body: unknown): string {
  try {
    return jsonOf('request', body, Infinity);
  } catch (error) {
    throw error instanceof QuorateError ? new HttpError(error.failure, 0, { cause: error.cause }) : error;
  }
}

/** Undefined if the text is not JSON. */
function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** Limit on the text of one event. Nodes never send longer ones. */
const maxEventText = 2 ** 21;

async function* parseEvents(body: AsyncIterable<Uint8Array>): AsyncGenerator<ServerEvent> {
  const decoder = new TextDecoder();
  let text = '';
  for await (const chunk of body) {
    text += decoder.decode(chunk, { stream: true });
    for (let at = text.indexOf('\n\n'); at >= 0; at = text.indexOf('\n\n')) {
      const fields = new Map<string, string>();
      for (const line of text.slice(0, at).split('\n')) {
        const colon = line.indexOf(':');
        if (colon > 0) fields.set(line.slice(0, colon), line.slice(colon + 1).trimStart());
      }
      text = text.slice(at + 2);
      const [id, data] = [fields.get('id'), fields.get('data')];
      if (id === undefined && data === undefined) continue;
      yield { id: id ?? '', event: fields.get('event') ?? 'message', data: data === undefined ? undefined : parseJson(data) };
    }
    if (text.length > maxEventText) throw new HttpError(failure('internal', 'the node sent an event that is too long'), 200);
  }
}

/**
 * The base of a node's URLs: `http://host:port` and nothing after it. @throws QuorateError if the text is not a valid
 * address.
 */
export function endpointOf(text: string): string {
  const full = text.includes('://') ? text : `http://${text}`;
  if (!URL.canParse(full) || !/^https?:/.test(full)) {
    const shown = JSON.stringify(text.replace(/^.*@/s, '...@'));
    throw new QuorateError(failure('invalid_argument', `${shown} is not an endpoint; write it like http://127.0.0.1:7401`));
  }
  return new URL(full).origin;
}

/** @throws QuorateError if the list is empty or contains an invalid address. */
export function endpointsOf(texts: readonly string[]): readonly string[] {
  if (!Array.isArray(texts) || texts.length === 0 || texts.some((text) => typeof text !== 'string'))
    throw new QuorateError(failure('invalid_argument', 'a client needs a list of endpoints, such as ["http://127.0.0.1:7401"]'));
  return [...new Set(texts.map(endpointOf))];
}
