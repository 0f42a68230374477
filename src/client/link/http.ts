import { anySignal } from '../../core/abort-signals.ts';
import type { TimeSource } from '../../core/awake-timer.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import { proofEvent, proofEveryMs } from '../../core/proofs.ts';
import { afterLostAnswer } from '../../core/retry.ts';
import { jsonOf } from '../arguments.ts';
import { Semaphore } from '../semaphore.ts';
import { pause } from '../timers.ts';
import { nextStep } from './failover.ts';
import { parseEvents, type ServerEvent } from './http-body.ts';
import { HttpError, type NodeLoss, worseOf } from './http-error.ts';
import { HttpExchange, type LongRead } from './http-exchange.ts';
import type { HttpOptions, HttpQuery, Method, RequestOptions } from './http-options.ts';
import { type Look, NodeWatch, watchMs } from './node-watch.ts';
import { Nodes, noNodeLeft } from './nodes.ts';

/** Limit of the requests in flight. A process may have only 1024 open files. */
const maxCalls = 64;
/** Limit of the requests that wait at a node. */
const maxWaits = 256;
/** A node sends a comment every 15 s while there are no events. */
const eventSilenceMs = 35_000;
/** The pause before a wait or a reader of events goes on at the next node. */
const resumeMs = 250;
/** The most time that a node has to show that it runs, if others remain. A long timeout is meant for the work. */
const maxLookMs = 5000;
/** A timeout is divided among so many endpoints at most: a smaller share would be too short for any far node. */
const maxShares = 10;
/** How many consecutive failures end an event stream that has opened. For a minute, all nodes may be restarting. */
const absences = 60_000 / resumeMs;
// Before a download begins, the node may have to write a snapshot of a large state.
const downloadAnswerMs = 120_000;
const downloadSilenceMs = 60_000;

/** How many consecutive failures end an event stream. */
interface Tries {
  /** Before the stream has opened. The default is three for each node. */
  readonly atFirst?: number | undefined;
  /** After it has opened. */
  readonly later: number;
}

type OpenEvents = (endpoint: string, read: LongRead) => Promise<AsyncIterable<ServerEvent>>;

/** A request on its way from node to node. */
interface Call {
  readonly method: Method;
  readonly path: string;
  readonly init: RequestOptions;
  /** As JSON text, or bytes. */
  readonly body: string | Uint8Array<ArrayBuffer> | undefined;
  readonly isRepeatable: boolean;
  /** The end of `init.waitMs`, which all nodes share. */
  readonly waitEndsMs: number;
  /** The failure to report if no node serves. */
  worst: HttpError | undefined;
  /** Set if it has lost its node behind an endpoint that the user has named. */
  loss: NodeLoss | undefined;
}

/**
 * JSON over HTTP to a cluster. A request tries the nodes in the order of `Nodes`, for as long as `nextStep` says so.
 * Each node gets a share of the time, because a frozen one accepts connections but never answers.
 */
export class ClusterHttp {
  readonly #options: HttpOptions;
  readonly #nodes: Nodes;
  readonly #exchange: HttpExchange;
  readonly #calls: Semaphore;
  readonly #waits: Semaphore;
  readonly #watch: NodeWatch;
  /** Endpoints that are being checked, because a caller stopped waiting there. */
  readonly #doubted = new Set<string>();

  /** `nodes`: shared with a stream. They may be others than the endpoints that the user has named. */
  constructor(options: HttpOptions, nodes = options.voters?.nodes ?? new Nodes(options.endpoints, options.surroundings)) {
    this.#options = options;
    this.#nodes = nodes;
    this.#exchange = new HttpExchange(options);
    this.#calls = new Semaphore(options.surroundings, options.maxCalls ?? maxCalls);
    this.#waits = new Semaphore(options.surroundings, options.maxWaits ?? maxWaits);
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
    const semaphore = (init.waitMs ?? init.patienceMs ?? 0) > 0 ? this.#waits : this.#calls;
    if (!(await semaphore.enter(init.signal))) throw new HttpError(failure('aborted', 'the caller aborted the request'), 0);
    try {
      if (this.#options.voters !== undefined) await this.#learnVoters(init);
      return await this.#tryAgainBehindProxy({
        method,
        path,
        init,
        body: init.body === undefined ? undefined : encoded(init.body),
        isRepeatable: method === 'GET' || init.isRepeatable === true,
        waitEndsMs: this.#options.surroundings.now() + (init.waitMs ?? 0),
        worst: undefined,
        loss: undefined,
      });
    } finally {
      semaphore.leave();
    }
  }

  /**
   * The response body as a stream of any length and pace, from the first endpoint that provides one. @throws HttpError
   * if no node does.
   */
  async download(path: string): Promise<AsyncIterable<Uint8Array>> {
    const read = { path, accept: 'application/octet-stream', answerMs: downloadAnswerMs, silenceMs: downloadSilenceMs };
    let worst: HttpError | undefined;
    if (this.#options.voters !== undefined) await this.#learnVoters({});
    for (const endpoint of this.#nodes.inOrder()) {
      try {
        await this.#probeNode(endpoint);
        return await this.#exchange.open(endpoint, read);
      } catch (error) {
        if (!(error instanceof HttpError) || error.code === 'aborted') throw error;
        this.#report(endpoint, error);
        worst = worseOf(worst, error);
      }
    }
    throw worst ?? noNode();
  }

  /**
   * Server-sent events from now on, in order and without gaps. If a stream breaks or falls silent, it resumes at the
   * next endpoint after the last event received. Ends only with an error: soon if no node answers at first, and later
   * after a minute without any.
   */
  events(path: string, query: HttpQuery): AsyncGenerator<ServerEvent> {
    return this.#follow({ path, query, signal: this.#options.signal }, this.#openEvents, { later: absences });
  }

  /** The same through any outage, until `end` aborts. */
  lastingEvents(path: string, end: AbortSignal | undefined): AsyncGenerator<ServerEvent> {
    return this.#follow({ path, signal: this.#signalWith(end) }, this.#openEvents, { atFirst: Infinity, later: Infinity });
  }

  readonly #openEvents: OpenEvents = async (endpoint, read) => parseEvents(await this.#exchange.open(endpoint, read));

  #signalWith(end: AbortSignal | undefined): AbortSignal | undefined {
    const { signal } = this.#options;
    return signal === undefined || end === undefined ? (signal ?? end) : anySignal(signal, end);
  }

  /**
   * The cluster's events, among which a `proofEvent` says that none is missing up to that moment. Once it has
   * begun, it outlasts any outage, because a watch tells its user of those.
   */
  provenEvents(query: HttpQuery, end: AbortSignal, { atFirst }: Pick<Tries, 'atFirst'> = {}): AsyncGenerator<ServerEvent> {
    const signal = this.#signalWith(end);
    return this.#follow({ path: '/v1/events', query, signal }, (endpoint, read) => this.#openProven(endpoint, read), {
      atFirst,
      later: Infinity,
    });
  }

  async #openProven(endpoint: string, read: LongRead): Promise<AsyncIterable<ServerEvent>> {
    const body = await this.#exchange.open(endpoint, { ...read, query: { ...read.query, proofs: 'true' }, silenceMs: proofSilenceMs });
    return withoutLateProofs(parseEvents(body), this.#options.surroundings);
  }

  async *#follow(wanted: Pick<LongRead, 'path' | 'query' | 'signal'>, open: OpenEvents, tries: Tries): AsyncGenerator<ServerEvent> {
    const { surroundings, timeoutMs } = this.#options;
    if (this.#options.voters !== undefined) await this.#learnVoters({});
    const answerMs = this.#hasChoice ? this.#lookMs / this.#shares : timeoutMs;
    const watch = this.#hasChoice ? this.#watch : undefined;
    const read = { ...wanted, accept: 'text/event-stream', answerMs, silenceMs: eventSilenceMs, watch, source: { clusterId: undefined } };
    let lastId: string | undefined;
    let hasBegun = false;
    let triesLeft = tries.atFirst ?? 3 * this.#nodes.endpoints.length;
    for (;;) {
      const endpoint = this.#nodes.preferred;
      try {
        if (endpoint === '') throw noNode();
        const stream = await open(endpoint, { ...read, lastId });
        hasBegun = true;
        triesLeft = tries.later;
        for await (const event of stream) {
          lastId = event.id === '' ? lastId : event.id;
          if (event.data !== undefined) yield event;
        }
        this.#nodes.report(endpoint, 'shunned');
      } catch (error) {
        if (!(error instanceof HttpError)) throw error;
        const step = nextStep(error, { isRepeatable: true, waitsForRoom: hasBegun });
        if (step === 'stop' || step === 'outcome unknown' || --triesLeft <= 0) throw error;
        // Also in place of a retry here: no other call shares this connection, and the next node may have room.
        this.#report(endpoint, error);
      }
      await pause(surroundings, resumeMs, wanted.signal);
    }
  }

  /** Waits for the first look at the voters only if that look chooses the node, and within the request's limits. */
  async #learnVoters({ signal, timeoutMs = this.#options.timeoutMs }: RequestOptions): Promise<void> {
    const { voters, surroundings } = this.#options;
    const looked = voters?.start();
    if (voters === undefined || (!voters.choosesFirstNode && this.#nodes.endpoints.length > 0)) return;
    const over = new AbortController();
    const chosen = looked?.then(() => (this.#nodes.endpoints.length === 0 ? voters.standIn([]) : undefined));
    await Promise.race([chosen, pause(surroundings, timeoutMs / 2, over.signal, signal)]);
    over.abort();
  }

  /**
   * A sole endpoint may be a load balancer, which has other nodes for a repeat. A request goes on while the balancer
   * says that it has no node. After a broken connection it goes on only once, because a wrong address may break all.
   */
  async #tryAgainBehindProxy(first: Call): Promise<unknown> {
    const { surroundings, endpoints, timeoutMs, signal } = this.#options;
    const { init } = first;
    const endMs = first.waitEndsMs + (init.patienceMs ?? 0) + (init.timeoutMs ?? timeoutMs);
    let hasBroken = false;
    for (let call = first; ;) {
      try {
        return await this.#tryNodes(call);
      } catch (error) {
        const { loss, worst } = call;
        const mayGoOn = loss === 'gateway' || (loss === 'connection' && !hasBroken);
        if (error !== worst || !mayGoOn || endpoints.length > 1 || surroundings.now() + 2 * resumeMs > endMs) throw error;
        hasBroken ||= loss === 'connection';
      }
      await pause(surroundings, resumeMs, init.signal, signal);
      const leftMs = Math.max(1, endMs - surroundings.now());
      call = { ...call, loss: undefined, init: { ...init, timeoutMs: Math.min(leftMs, init.timeoutMs ?? timeoutMs) } };
    }
  }

  async #tryNodes(call: Call): Promise<unknown> {
    const { surroundings, timeoutMs, signal, voters } = this.#options;
    const { init, waitEndsMs } = call;
    const order = [...this.#nodes.inOrder()];
    const endMs = waitEndsMs + (init.patienceMs ?? 0) + (init.timeoutMs ?? timeoutMs);
    let hasLeft = false;
    // A wait that the watch has ended goes on for the rest of its time: all nodes may lack a majority for a moment.
    for (let at = 0; at < order.length || (hasLeft && surroundings.now() < waitEndsMs); at++) {
      if (at >= order.length) await pause(surroundings, resumeMs, init.signal, signal);
      const listed = order[at % order.length] ?? '';
      // A stand-in that has failed meanwhile must prove itself again before it gets the token.
      const endpoint = voters === undefined || this.#nodes.endpoints.includes(listed) ? listed : this.#nodes.preferred;
      if (endpoint === '') break;
      try {
        return await this.#tryNode(call, endpoint, at === order.length - 1 && voters?.hasReserve !== true);
      } catch (error) {
        if (!(error instanceof HttpError)) throw error;
        this.#onFailure(call, endpoint, error);
        hasLeft ||= error.code === 'timeout' && error.status === 0;
      }
      // The shares of so many add up to more than the timeout. The next request begins where this one has ended.
      if (order.length > maxShares && surroundings.now() >= endMs) break;
      if (voters === undefined || at >= order.length || surroundings.now() >= endMs) continue;
      // A stand-in is in use because the given endpoints have failed, so the next stand-in comes before them.
      const standIn = at === order.length - 1 || !voters.given.includes(endpoint) ? await voters.standIn(order) : undefined;
      if (standIn !== undefined) order.splice(at + 1, 0, standIn);
    }
    throw call.worst ?? noNode();
  }

  /** The last node gets its whole share of the time, because all links may be slow. */
  async #tryNode({ method, path, init, body, isRepeatable, waitEndsMs, worst }: Call, endpoint: string, isLast: boolean): Promise<unknown> {
    const knockMs = Math.min(init.timeoutMs ?? Infinity, isLast ? this.#options.timeoutMs : this.#lookMs);
    if (method !== 'GET') await this.#probeNode(endpoint, knockMs, init.signal);
    // A node that hung has used up the wait; the next one answers without waiting.
    const waitMs = init.waitMs === undefined ? undefined : Math.max(0, Math.ceil(waitEndsMs - this.#options.surroundings.now()));
    const patienceMs = waitMs ?? init.patienceMs ?? 0;
    const share = (init.timeoutMs ?? this.#options.timeoutMs) / (isRepeatable ? this.#requestShares : 1);
    const timeoutMs = patienceMs + Math.ceil(share);
    // If another node has answered, the links aren't slow.
    const mayLeave = isRepeatable && (!isLast || (worst?.status ?? 0) > 0);
    const isLong = (mayLeave ? timeoutMs : patienceMs) > 2 * watchMs;
    const watch = this.#hasChoice && isLong ? this.#watch : undefined;
    return await this.#exchange.request(endpoint, method, path, { ...init, body, waitMs, timeoutMs, watch });
  }

  /** @throws HttpError unless the call goes on to another node. */
  #onFailure(call: Call, endpoint: string, error: HttpError): void {
    const { init, isRepeatable, worst } = call;
    if (init.signal?.aborted === true) void this.#doubt(endpoint);
    const step = nextStep(error, { isRepeatable, isUncertain: worst?.code === 'outcome_unknown' });
    if (step === 'outcome unknown' && error.isDefinite)
      throw new HttpError(afterLostAnswer(error.failure), worst?.status ?? 0, { cause: error });
    if (step !== 'try another node') throw error;
    call.worst = worseOf(worst, error);
    if (this.#options.endpoints.includes(endpoint)) call.loss = error.loss;
    this.#report(endpoint, error);
  }

  #report(endpoint: string, { status }: HttpError): void {
    this.#nodes.report(endpoint, status === 0 ? 'silent' : 'shunned');
  }

  /** Checks a node at which a caller stopped waiting. Otherwise impatient callers would never pass a frozen one. */
  async #doubt(endpoint: string): Promise<void> {
    if (this.#doubted.has(endpoint)) return;
    this.#doubted.add(endpoint);
    await this.#probeNode(endpoint, this.#lookMs).catch(() => this.#nodes.report(endpoint, 'silent'));
    this.#doubted.delete(endpoint);
  }

  /**
   * Rejects if the node doesn't answer at all, so that another one gets the write or the long download. A paused node
   * accepts a request, and may carry it out when it wakes.
   */
  async #probeNode(endpoint: string, timeoutMs = this.#options.timeoutMs, signal?: AbortSignal): Promise<void> {
    if (!this.#hasChoice) return;
    await this.#probe(endpoint, '/livez', timeoutMs, signal).catch((error: unknown) => {
      if (!(error instanceof HttpError)) throw error;
      // Any answer will do.
      if (error.status !== 0) return;
      if (error.code === 'aborted') throw error;
      throw new HttpError(failure('unavailable', error.failure.detail), 0, { cause: error });
    });
  }

  readonly #look: Look = (endpoint, signal) =>
    this.#probe(endpoint, '/readyz', this.#lookMs, signal).then(
      () => 'ready',
      (error: unknown) => {
        const status = error instanceof HttpError ? error.status : 0;
        return status === 0 ? 'silent' : status === 503 ? 'unready' : 'ready';
      },
    );

  #probe(endpoint: string, path: string, timeoutMs: number, signal: AbortSignal | undefined): Promise<unknown> {
    return this.#exchange.request(endpoint, 'GET', path, { timeoutMs: Math.ceil(timeoutMs / this.#shares), signal });
  }

  /** The timeout of a look at a node, of which each endpoint gets its share. */
  get #lookMs(): number {
    return Math.min(this.#options.timeoutMs, maxLookMs * this.#shares);
  }

  /** Voters in reserve take nothing from the time of a request. The watch ends a request at a silent node. */
  get #requestShares(): number {
    const { voters, endpoints } = this.#options;
    return voters === undefined ? this.#shares : Math.min(endpoints.length, maxShares);
  }

  get #shares(): number {
    const { voters, endpoints } = this.#options;
    return Math.min(voters?.hasReserve === true ? endpoints.length + 1 : this.#nodes.endpoints.length, maxShares);
  }

  get #hasChoice(): boolean {
    return this.#shares > 1;
  }
}

const noNode = (): HttpError => new HttpError(failure('unavailable', noNodeLeft), 0);

/** @throws HttpError if JSON can't encode it. */
function encoded(body: unknown): Call['body'] {
  if (body instanceof Uint8Array) return new Uint8Array(body);
  try {
    return jsonOf('request', body, Infinity);
  } catch (error) {
    throw error instanceof QuorateError ? new HttpError(error.failure, 0, { cause: error.cause }) : error;
  }
}

/** A stream leaves a node that has missed two proofs. Another node can give one before the watch is stale. */
const proofSilenceMs = 2.5 * proofEveryMs;

/**
 * Drops the proofs that may have waited in a buffer, as while the process was frozen. Such a proof is read late, and
 * the others of its buffer right after it.
 */
export async function* withoutLateProofs(events: AsyncIterable<ServerEvent>, time: Pick<TimeSource, 'now'>): AsyncGenerator<ServerEvent> {
  let lastMs = time.now();
  let countsFromMs = lastMs;
  for await (const event of events) {
    if (event.event === proofEvent) {
      const nowMs = time.now();
      if (nowMs - lastMs > proofSilenceMs) countsFromMs = nowMs + proofEveryMs / 2;
      lastMs = nowMs;
      if (nowMs < countsFromMs) continue;
    }
    yield event;
  }
}
