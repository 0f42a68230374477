import * as z from 'zod';
import { messageOf } from '../../client/answers.ts';
import { jsonIn } from '../../core/parse-json.ts';

/** The forge has refused a request, and would refuse it again. */
export class ForgeError extends Error {
  readonly status: number;

  constructor(message: string, status: number) {
    super(message);
    this.status = status;
  }
}

/** The forge is down, or wants no request until this time. */
export class ForgeBusyError extends Error {
  readonly untilMs: number;

  constructor(message: string, untilMs: number) {
    super(message);
    this.untilMs = untilMs;
  }
}

interface ForgePage {
  readonly json: unknown;
  readonly etag: string | null;
  /** The query of the next page. */
  readonly next: string | undefined;
}

const [timeoutMs, outageMs, unnamedLimitMs, maxKeptPages] = [30_000, 5000, 60_000, 1000];

/** JSON requests below the URL of one repository, as GitHub and Gitea both take them. */
export class ForgeHttp {
  /** The forge's own time at its last answer. */
  dateMs = 0;
  readonly #url: string;
  readonly #token: string;
  /** For conditional requests, which GitHub doesn't count against the rate limit. */
  readonly #pages = new Map<string, ForgePage>();
  #restsUntilMs = 0;

  constructor(url: string, token: string) {
    this.#url = url;
    this.#token = token;
  }

  async get<T>(path: string, schema: z.ZodType<T>): Promise<T> {
    return schema.parse((await this.#ask('GET', path)).json);
  }

  async post<T>(path: string, body: object, schema: z.ZodType<T>): Promise<T> {
    return schema.parse((await this.#ask('POST', path, body)).json);
  }

  /** The items of all pages, or up to the first page for which `isEnough` holds. */
  async list<T>(path: string, query: string, page: z.ZodType<T[]>, isEnough?: (items: readonly T[]) => boolean): Promise<T[]> {
    const items: T[] = [];
    for (let search: string | undefined = `?${query}`; search !== undefined; ) {
      const { json, next } = await this.#ask('GET', `${path}${search}`);
      items.push(...page.parse(json));
      search = next === search || isEnough?.(items) === true ? undefined : next;
    }
    return items;
  }

  async #ask(method: 'GET' | 'POST', path: string, body?: object): Promise<ForgePage> {
    if (Date.now() < this.#restsUntilMs) throw this.#limited();
    const known = method === 'GET' ? this.#pages.get(path) : undefined;
    const { status, headers, text } = await this.#fetch(path, { method, ...(body && { body: JSON.stringify(body) }) }, known?.etag);
    this.dateMs = Date.parse(headers.get('date') ?? '') || Date.now();
    const isLimited = status === 429 || (status === 403 && /rate limit/i.test(text));
    const restMs = restMsIn(headers, this.dateMs) ?? (isLimited ? unnamedLimitMs : undefined);
    this.#restsUntilMs = Date.now() + (restMs ?? 0);
    // Only the query of the link counts, so the token goes to no other host.
    const next = /<[^>?]*(\?[^>]*)>; *rel="next"/.exec(headers.get('link') ?? '')?.[1];
    // A full page stays the same when the list grows.
    if (status === 304 && known !== undefined) return { ...known, next: next ?? known.next };
    if (status >= 400 && restMs !== undefined) throw this.#limited();
    if (status >= 300) throw this.#failure(`${method} ${this.#url}${path}`, status, text);
    const page = { json: jsonIn(text), etag: headers.get('etag'), next };
    if (this.#pages.size >= maxKeptPages) this.#pages.clear();
    if (method === 'GET' && page.etag !== null) this.#pages.set(path, page);
    return page;
  }

  async #fetch(
    path: string,
    init: RequestInit,
    etag?: string | null,
  ): Promise<Pick<Response, 'status' | 'headers'> & { readonly text: string }> {
    const headers = {
      authorization: `Bearer ${this.#token}`,
      accept: 'application/json',
      'content-type': 'application/json',
      'user-agent': 'quorate',
      ...(etag && { 'if-none-match': etag }),
    };
    try {
      const answer = await fetch(`${this.#url}${path}`, { ...init, headers, signal: AbortSignal.timeout(timeoutMs) });
      // Gitea repeats a wrong token in its message.
      return { status: answer.status, headers: answer.headers, text: (await answer.text()).replaceAll(this.#token, '***') };
    } catch (error) {
      const why = messageOf(error instanceof Error ? (error.cause ?? error) : error);
      throw new ForgeBusyError(`${this.#url} doesn't answer: ${why}`, Date.now() + outageMs);
    }
  }

  #limited(): ForgeBusyError {
    return new ForgeBusyError(`the forge's rate limit lasts until ${new Date(this.#restsUntilMs).toISOString()}`, this.#restsUntilMs);
  }

  #failure(request: string, status: number, text: string): Error {
    const { message = '', errors } = problemSchema.safeParse(jsonIn(text)).data ?? {};
    const said = `${request} gets status ${status}: ${[message, errors?.[0]?.message].filter(Boolean).join(': ').slice(0, 300)}`;
    return status >= 500 ? new ForgeBusyError(said, Date.now() + outageMs) : new ForgeError(said, status);
  }
}

const problemSchema = z.object({ message: z.string(), errors: z.array(z.object({ message: z.string() })).catch([]) });

/** The time for which the headers ask to send nothing. */
function restMsIn(headers: Headers, dateMs: number): number | undefined {
  const after = headers.get('retry-after');
  if (after !== null) return /^\d+$/.test(after) ? 1000 * Number(after) : Date.parse(after) - dateMs || unnamedLimitMs;
  if (headers.get('x-ratelimit-remaining') !== '0') return undefined;
  return Math.max(0, 1000 * Number(headers.get('x-ratelimit-reset')) - dateMs) || 1000;
}
