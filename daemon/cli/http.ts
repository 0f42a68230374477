import * as z from 'zod';
import type { ServerEvent } from '../../src/client/link/http-body.ts';
import { HttpError } from '../../src/client/link/http-error.ts';
import type { HttpQuery, Method, RequestOptions } from '../../src/client/link/http-options.ts';
import { ClusterHttp as ClientHttp } from '../../src/client/link/http.ts';
import type { Nodes } from '../../src/client/link/nodes.ts';
import { type HttpsOptions, secureFetch } from '../../src/client/link/secure-fetch.ts';
import type { VoterDirectory } from '../../src/client/link/voter-directory.ts';
import { pause as pauseBy } from '../../src/client/timers.ts';
import { cellsAnswer } from '../../src/contract/answers/cells.ts';
import { answerParts } from '../../src/contract/answer-parts.ts';
import { pickFields } from '../../src/contract/lenient.ts';
import { anySignal } from '../../src/core/abort-signals.ts';
import { afterAwake } from '../../src/core/awake-timer.ts';
import { isDistrust, isOutOfDate } from '../../src/core/hosts.ts';
import { isTemporaryCode } from '../../src/core/retry.ts';
import { maxTimerMs, systemTimers } from '../../src/core/system-time.ts';
import { isOperatorToken } from '../../src/state/tokens.ts';
import { adviceOf, CliError, exitCodeOf, exitCodes, interrupted, supersededAdvice, tooFewVotersAdvice, usageError } from './errors.ts';
import { argumentSchema, quoted } from './suggestions.ts';

interface ApiErrorOptions {
  readonly cause?: unknown;
  readonly next?: string | undefined;
  readonly isSuperseded?: boolean;
}

/** A failed request: an answer other than 2xx, or no answer. */
export class ApiError extends CliError {
  /**
   * Code of the problem details. `unavailable` if no node could be reached, `outcome_unknown` if the answer to a write
   * was lost.
   */
  readonly code: string;
  /** The HTTP status; 0 without an answer. */
  readonly status: number;
  /** A promotion has ended the cluster of the node that answered. */
  readonly isSuperseded: boolean;

  constructor(code: string, detail: string, status: number, options?: ApiErrorOptions) {
    super(exitCodeOf(code, status), detail.replace(/\.$/, ''), options?.next ?? adviceOf(code), options);
    this.code = code;
    this.status = status;
    this.isSuperseded = options?.isSuperseded ?? false;
  }
}

/** Fields of a problem that names the vote which the request needs. */
const problemSchema = z.object({
  kind: z.string().optional(),
  subject: argumentSchema.optional(),
  payload: argumentSchema.optional(),
});

export interface HttpSettings {
  readonly endpoints: readonly string[];
  readonly voters?: VoterDirectory | undefined;
  readonly token?: string | undefined;
  readonly tls?: HttpsOptions | undefined;
  /** Time limit of one request, without the time that the node is asked to wait. */
  readonly timeoutMs: number;
  /** Added to every local read. */
  readonly maxAgeMs?: number | undefined;
  readonly signal: AbortSignal;
  /** The next step if no node can be reached. */
  readonly ifUnreached?: string | undefined;
  /** The cell that all requests are for. */
  readonly cell?: number | undefined;
  /** Called for each cell whose items lack in an answer. */
  readonly onMissing?: (cell: number, detail: string) => void;
}

const outageMs = 60_000;
const retryMs = 250;

const missingSchema = z.object({ missingCells: z.array(pickFields(answerParts.missingCells.unwrap().element, 'cell', 'detail')) });
const cellsSchema = pickFields(cellsAnswer, 'number', 'endpoints').partial({ number: true });

/** The client library's HTTP, with errors for people: each has an exit code and the next step. */
export class CliHttp {
  readonly #settings: HttpSettings;
  #http: ClientHttp;
  /** Takes the place of `#http` once the command waits or follows. */
  readonly #lasting: ClientHttp;
  #wasAnswered = false;

  constructor(settings: HttpSettings) {
    this.#settings = settings;
    const { voters } = settings;
    this.#lasting = clientOf(settings);
    // A short command has no use for the voters, unless it can store them for the next one.
    this.#http = voters?.hasMemory === false ? clientOf({ ...settings, voters: undefined }, voters.nodes) : this.#lasting;
  }

  /** Returns the JSON of the answer. @throws ApiError if the request fails; CliError if it is interrupted. */
  async request(method: Method, path: string, init: RequestOptions = {}): Promise<unknown> {
    const maxAge = init.query?.['consistency'] === 'local' ? this.#settings.maxAgeMs : undefined;
    const { cell, onMissing, signal } = this.#settings;
    // Ctrl-C ends the wait, but takes back no write that a node has got.
    const atInterrupt = method === 'GET' || signal.aborted ? undefined : adviceOf('outcome_unknown');
    const answer = await this.#http
      .request(method, path, { ...init, query: { cell, ...init.query, maxAge } })
      .catch((error: unknown) => fail(error, atInterrupt, this.#settings.ifUnreached));
    this.#wasAnswered = true;
    // The process may end right after this answer.
    if (this.#settings.voters?.hasMemory === true) await this.#settings.voters.start();
    if (onMissing !== undefined && typeof answer === 'object' && answer !== null && 'missingCells' in answer)
      for (const each of missingSchema.parse(answer).missingCells) onMissing(each.cell, each.detail);
    return answer;
  }

  /**
   * A read that waits or follows. If no node can answer, as during a restart, it is repeated without its wait: for
   * `outageMs`, and at most until `endMs`.
   */
  awaited(path: string, { waitMs, ...init }: RequestOptions, endMs = Infinity): Promise<unknown> {
    this.#http = this.#lasting;
    let untilMs: number | undefined;
    return this.#repeat(
      () => this.request('GET', path, untilMs === undefined ? { ...init, waitMs } : init),
      (error) => {
        untilMs ??= Math.min(endMs, performance.now() + outageMs);
        return error instanceof CliError && error.exitCode === exitCodes.unavailable && performance.now() < untilMs;
      },
    );
  }

  /** Repeats the reads of a watch for as long as nodes fail or are busy. */
  persist<T>(read: () => Promise<T>): Promise<T> {
    this.#http = this.#lasting;
    return this.#repeat(read, (error) => isTransient(error, 'overload'));
  }

  /**
   * A repeatable request amid a long job. It is repeated while nodes fail or are busy, for `outageMs`. The first
   * request of a command fails at once.
   */
  persistent(method: Method, path: string, init: RequestOptions, upTo: 'outage' | 'overload' = 'overload'): Promise<unknown> {
    if (this.#wasAnswered) this.#http = this.#lasting;
    const untilMs = performance.now() + outageMs;
    return this.#repeat(
      () => this.request(method, path, { ...init, isRepeatable: true }),
      (error) => this.#wasAnswered && isTransient(error, upTo) && performance.now() < untilMs,
    );
  }

  async #repeat<T>(attempt: () => Promise<T>, isRetried: (error: unknown) => boolean): Promise<T> {
    for (; ; await pause(retryMs, this.#settings.signal)) {
      try {
        return await attempt();
      } catch (error) {
        if (!isRetried(error)) throw error;
      }
    }
  }

  get cell(): number | undefined {
    return this.#settings.cell;
  }

  /** The same to the voters of one cell, for streams: no node forwards those. */
  async inCell(cell: number, signal = this.#settings.signal): Promise<CliHttp> {
    const { number, endpoints } = cellsSchema.parse(await this.request('GET', '/v1/cells', { query: { cell: undefined } }));
    if (cell >= endpoints.length) throw usageError(`there is no cell ${cell}`, `choose 0 to ${endpoints.length - 1}`);
    const isSecure = this.#settings.endpoints.every((url) => url.startsWith('https:'));
    const own = (endpoints[cell] ?? []).filter((url) => !isSecure || url.startsWith('https:'));
    const settings = { ...this.#settings, voters: undefined, cell: undefined, signal: anySignal(this.#settings.signal, signal) };
    if (!isOperatorToken(settings.token)) return new CliHttp({ ...settings, endpoints: own });
    return new CliHttp(cell === number ? settings : { ...settings, endpoints: own, token: undefined });
  }

  /** Streams the body of the answer. `withinMs` limits the whole download. @throws ApiError if no node answers. */
  async download(path: string, withinMs?: number): Promise<AsyncIterable<Uint8Array>> {
    const { signal, cell } = this.#settings;
    if (cell !== undefined) return await (await this.inCell(cell)).download(path, withinMs);
    const late = withinMs === undefined ? new AbortController().signal : AbortSignal.timeout(Math.min(withinMs, maxTimerMs));
    const voters = this.#http === this.#lasting ? this.#settings.voters : undefined;
    const client = clientOf({ ...this.#settings, voters, signal: anySignal(signal, late) });
    const failed = (error: unknown): never => {
      if (late.aborted) throw new ApiError('timeout', `the answer took longer than ${withinMs} ms`, 0, { cause: error });
      return signal.aborted ? fail(interrupted()) : fail(error);
    };
    return pieces(await client.download(path).catch(failed), failed);
  }

  /** Streams the events in order and without gaps. With `untilEnd` they have proofs, and outlast any outage. */
  async *events(query: HttpQuery, untilEnd?: AbortSignal): AsyncGenerator<ServerEvent> {
    // Only the first request of a command fails at once.
    const atFirst = this.#wasAnswered ? Infinity : undefined;
    try {
      yield* untilEnd === undefined ? this.#lasting.events('/v1/events', query) : this.#lasting.provenEvents(query, untilEnd, { atFirst });
    } catch (error) {
      fail(error);
    }
  }

  /** Streams the server-sent events of another path, and resumes them at another node. */
  async *follow(path: string, query: HttpQuery): AsyncGenerator<ServerEvent> {
    try {
      yield* this.#lasting.events(path, query);
    } catch (error) {
      fail(error);
    }
  }
}

/** Whether a repeat of the request may succeed. */
const isTransient = (error: unknown, upTo: 'outage' | 'overload'): boolean =>
  error instanceof ApiError && !error.isSuperseded && (isTemporaryCode(error.code, upTo) || error.code === 'aborted');

async function* pieces(body: AsyncIterable<Uint8Array>, failed: (error: unknown) => never): AsyncGenerator<Uint8Array> {
  try {
    yield* body;
  } catch (error) {
    failed(error);
  }
}

const time = { ...systemTimers, now: () => performance.now() };

/** No request times out because the machine has slept, so `--wait` lasts through the night. */
const clientOf = ({ tls, ...settings }: HttpSettings, nodes?: Nodes): ClientHttp =>
  new ClientHttp({ ...settings, surroundings: { ...time, after: (ms, job) => afterAwake(time, ms, job), fetch: secureFetch(tls) } }, nodes);

function fail(error: unknown, atInterrupt?: string, ifUnreached?: string): never {
  if (!(error instanceof HttpError)) throw error;
  if (error.code === 'aborted' && error.status === 0) throw interrupted(atInterrupt);
  const isSuperseded = error.failure.data?.['supersededBy'] !== undefined;
  const next = isSuperseded ? supersededAdvice : nextStep(error, ifUnreached);
  throw new ApiError(error.sentCode, error.failure.detail, error.status, { next, isSuperseded, cause: error.cause });
}

function nextStep(error: HttpError, ifUnreached: string | undefined): string | undefined {
  const { kind, subject, payload } = problemSchema.safeParse(error.failure.data).data ?? {};
  const asked = payload === undefined ? '' : ` --payload ${quoted(payload)}`;
  const vote = `quorate vote open ${quoted(subject)} --kind ${quoted(kind)}${asked} --open-for 10m`;
  if (error.sentCode === 'certificate_required' || kind === 'evict') return `${vote} --wait --cert FILE; then the same with --cert FILE`;
  if (error.sentCode === 'locked') return `${vote} --wait --cert FILE; then quorate vote enact FILE${asked}`;
  if (kind === 'membership') return `to void the approval, unless that vote is open: ${vote}`;
  if (error.code === 'no_quorum' && error.failure.data?.['needed'] !== undefined) return tooFewVotersAdvice;
  // The node's own time limit has expired, which --timeout doesn't change.
  if (error.sentCode === 'timeout' && error.status === 504) return 'run `quorate doctor`, then retry';
  if (isOutOfDate(error)) return "compare the clocks of this machine and of the node; if both are right, renew the node's certificate";
  if (isDistrust(error)) return 'name the certificates to trust with --ca';
  if (error.code === 'unavailable' && error.status === 0)
    return (
      ifUnreached ??
      'run `quorate up` or `quorate start`, or name other nodes with --endpoints; `quorate doctor --data-dir DIR` checks a local node'
    );
  return undefined;
}

/** Resolves after `ms`, or at once when the signal aborts. */
export const pause = (ms: number, signal?: AbortSignal): Promise<void> => pauseBy(systemTimers, ms, signal);

const pageSize = 1000;

/**
 * Yields all items of a paged list. `http` is called for every page, so that after a failure the next page can start at
 * another node.
 */
export async function* everyItem<T>(
  http: () => Pick<CliHttp, 'request'>,
  path: string,
  page: z.ZodType<{ items: T[]; cursor?: string | null | undefined }>,
  query: RequestOptions['query'],
): AsyncGenerator<T> {
  let cursor: string | undefined;
  do {
    const { items, cursor: next } = page.parse(await http().request('GET', path, { query: { ...query, limit: pageSize, cursor } }));
    yield* items;
    cursor = next ?? undefined;
  } while (cursor !== undefined);
}
