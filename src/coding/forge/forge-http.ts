import { isDeepStrictEqual } from 'node:util';
import * as z from 'zod';
import { localNetworkHint } from '../../client/link/local-network.ts';
import type { HttpAnswer } from '../../client/link/secure-fetch.ts';
import type { Environment } from '../../core/environment.ts';
import { messageOf } from '../../core/errors.ts';
import { jsonIn } from '../../core/parse-json.ts';
import { outboundFetch } from '../../executor/outbound-fetch.ts';
import { retryAfterMsIn } from '../../network/retry-after.ts';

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
  readonly hasNext: boolean;
  /** The number of items on all pages, if the forge tells it. */
  readonly total: number | undefined;
}

export interface ForgeAccess {
  readonly token: string;
  /** The variables that name a proxy. */
  readonly env: Environment;
  readonly log: (text: string) => void;
  /** Ends the message about a server that doesn't answer, if its URL may be wrong. */
  readonly advice?: string | undefined;
}

interface ForgeAnswer {
  readonly status: number;
  readonly headers: Headers;
  readonly text: string;
}

/** The next version has no `merge_commit_sha` in a pull request. Gitea ignores the header. */
const githubApiVersion = '2022-11-28';

/** Gitea's default limit for a page. That of GitHub is higher. */
const fullPage = 50;

const redirects: ReadonlySet<number> = new Set([301, 302, 307, 308]);
const maxRedirects = 5;
const maxAnswerBytes = 64 * 2 ** 20;
const maxFileEndBytes = 256 * 1024;
const timeoutMs = 30_000;
const outageMs = 5000;
const unnamedLimitMs = 60_000;
const maxKeptPages = 1000;

/** JSON requests below the URL of one repository, as GitHub and Gitea both take them. */
export class ForgeHttp {
  /** The forge's own time at its last answer. */
  dateMs = 0;
  #url: string;
  readonly #access: ForgeAccess;
  readonly #send: ReturnType<typeof outboundFetch>;
  /** For conditional requests, which GitHub doesn't count against the rate limit. */
  readonly #pages = new Map<string, ForgePage>();
  #restsUntilMs = 0;

  constructor(url: string, access: ForgeAccess) {
    this.#url = new URL(url).href;
    this.#access = access;
    this.#send = outboundFetch(access.env, { timeout: timeoutMs, maxTextBytes: maxAnswerBytes });
  }

  /** That of the repository. It changes if the repository is renamed. */
  get url(): string {
    return this.#url;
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
    let before: readonly T[] = [];
    for (let number = 1; ; number++) {
      const { json, hasNext, total = 0 } = await this.#ask('GET', `${path}?${query}${number === 1 ? '' : `&page=${number}`}`);
      const found = page.parse(json);
      // Some lists of Gitea have no pages, and answer each request with all items.
      if (found.length === 0 || isDeepStrictEqual(found, before)) break;
      items.push(...found);
      before = found;
      // Other lists of Gitea name no next page. Nor need a 304 do so for a full page, which stays as the list grows.
      const mayGoOn = hasNext || items.length < total || found.length >= fullPage;
      if (!mayGoOn || isEnough?.(items) === true) break;
    }
    return items;
  }

  /** The end of a text that the forge keeps at another host, which gets no token. Empty if it can't be read. */
  async endOfFile(path: string): Promise<string> {
    try {
      let answer = await this.#request('GET', `${this.#url}${path}`);
      const location = redirects.has(answer.status) ? headersOf(answer).get('location') : null;
      if (location !== null) {
        await answer.text();
        const init = { method: 'GET', headers: { 'user-agent': 'quorate' }, signal: AbortSignal.timeout(timeoutMs) };
        answer = await this.#send(new URL(location, this.#url).href, init);
      }
      let end = Buffer.alloc(0);
      for await (const piece of answer.body ?? []) end = Buffer.concat([end, piece]).subarray(-maxFileEndBytes);
      return answer.ok ? end.toString().replaceAll(this.#access.token, '***') : '';
    } catch {
      return '';
    }
  }

  async #ask(method: 'GET' | 'POST', path: string, body?: object): Promise<ForgePage> {
    if (Date.now() < this.#restsUntilMs) throw this.#limited();
    const known = method === 'GET' ? this.#pages.get(path) : undefined;
    const { status, headers, text } = await this.#follow(method, path, body && JSON.stringify(body), known?.etag);
    this.dateMs = Date.parse(headers.get('date') ?? '') || Date.now();
    const isLimited = status === 429 || (status === 403 && /rate limit/i.test(text));
    const restMs = restMsIn(headers, this.dateMs) ?? (isLimited ? unnamedLimitMs : undefined);
    this.#restsUntilMs = Date.now() + (restMs ?? 0);
    const hasNext = /; *rel="next"/.test(headers.get('link') ?? '');
    const total = Number(headers.get('x-total-count')) || undefined;
    if (status === 304 && known !== undefined) return { ...known, hasNext: hasNext || known.hasNext };
    if (status >= 400 && restMs !== undefined) throw this.#limited();
    if (status >= 300) throw this.#failure(`${method} ${this.#url}${path}`, status, text);
    const page = { json: jsonIn(text), etag: headers.get('etag'), hasNext, total };
    if (this.#pages.size >= maxKeptPages) this.#pages.clear();
    if (method === 'GET' && page.etag !== null) this.#pages.set(path, page);
    return page;
  }

  /** A renamed repository answers with a redirect: Gitea's is a 301 also for a POST, which has to stay one. */
  async #follow(method: string, path: string, body: string | undefined, etag?: string | null): Promise<ForgeAnswer> {
    let url = `${this.#url}${path}`;
    for (let hops = 0; ; hops++) {
      const answer = await this.#fetch(method, url, body, etag);
      const location = redirects.has(answer.status) ? answer.headers.get('location') : null;
      if (location === null || hops === maxRedirects || !URL.canParse(location, url)) {
        if (hops > 0 && answer.status < 400 && location === null) this.#onMoved(url, path);
        return answer;
      }
      const { origin, pathname, href } = new URL(location, url);
      if (origin !== new URL(url).origin)
        throw new ForgeError(`${this.#url} leads to ${origin}${pathname}, which gets no token unless --forge-url names it`, answer.status);
      url = href;
    }
  }

  #onMoved(answering: string, path: string): void {
    const [place = ''] = answering.split('?');
    const [rest = ''] = path.split('?');
    const url = place.slice(0, place.length - rest.length);
    if (!place.endsWith(rest) || url === this.#url || !/\/(repos\/[^/]+\/[^/]+|repositories\/\d+)$/.test(url)) return;
    this.#access.log(`the repository ${this.#url} has moved to ${url}, which is used from now on`);
    this.#url = url;
  }

  async #fetch(method: string, url: string, body: string | undefined, etag?: string | null): Promise<ForgeAnswer> {
    const { token, advice } = this.#access;
    try {
      const answer = await this.#request(method, url, body, etag);
      // Gitea repeats a wrong token in its message.
      return { status: answer.status, headers: headersOf(answer), text: (await answer.text()).replaceAll(token, '***') };
    } catch (error) {
      const cause: unknown = error instanceof AggregateError ? error.errors[0] : error instanceof Error ? (error.cause ?? error) : error;
      const why = `${messageOf(cause)}${localNetworkHint(cause)}${advice === undefined ? '' : `; ${advice}`}`;
      throw new ForgeBusyError(`${this.#url} doesn't answer: ${why}`, Date.now() + outageMs);
    }
  }

  #request(method: string, url: string, body?: string, etag?: string | null): Promise<HttpAnswer> {
    const headers = {
      authorization: `Bearer ${this.#access.token}`,
      accept: 'application/json',
      'content-type': 'application/json',
      'user-agent': 'quorate',
      'x-github-api-version': githubApiVersion,
      ...(etag && { 'if-none-match': etag }),
    };
    return this.#send(url, { method, headers, ...(body !== undefined && { body }), signal: AbortSignal.timeout(timeoutMs) });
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

const headersOf = ({ rawHeaders = {} }: HttpAnswer): Headers =>
  new Headers(
    Object.entries(rawHeaders).flatMap(([name, value]): [string, string][] => (typeof value === 'string' ? [[name, value]] : [])),
  );

const problemSchema = z.object({ message: z.string(), errors: z.array(z.object({ message: z.string() })).catch([]) });

/** The time for which the headers ask to send nothing. */
function restMsIn(headers: Headers, dateMs: number): number | undefined {
  const after = headers.get('retry-after');
  if (after !== null) return retryAfterMsIn(after, dateMs) ?? unnamedLimitMs;
  if (headers.get('x-ratelimit-remaining') !== '0') return undefined;
  return Math.max(0, 1000 * Number(headers.get('x-ratelimit-reset')) - dateMs) || 1000;
}
