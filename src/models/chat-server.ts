import { localNetworkHint } from '../client/link/local-network.ts';
import type { Environment } from '../core/environment.ts';
import { messageOf } from '../core/errors.ts';
import { outboundFetch } from '../executor/outbound-fetch.ts';
import { type ChatExchange, type ChatReply, chatReplyOf } from './chat-reply.ts';

export interface ChatServerOptions {
  readonly baseUrl: URL;
  /** Undefined for a server that needs none. */
  readonly key: string | undefined;
  /** The variables that name a proxy. */
  readonly env?: Environment;
}

const connectMs = 30_000;
const maxTextBytes = 8 * 2 ** 20;
/** A shorter key is a placeholder such as `ollama`, which a true answer may contain. */
const minSecretLength = 12;

/** The route `/chat/completions` of an OpenAI-compatible server. No reply has the key, and no other host gets it. */
export class ChatServer {
  /** Not the built-in `fetch`, which times out after 300 s without headers. */
  readonly #fetch: ReturnType<typeof outboundFetch>;
  readonly #key: string | undefined;
  readonly #baseUrl: URL;
  /** The paths that the route may have, until one has worked. People often leave out `/v1`. */
  #paths: readonly [string, string?];

  constructor({ baseUrl, key, env = {} }: ChatServerOptions) {
    this.#fetch = outboundFetch(env, { timeout: connectMs, maxTextBytes });
    const base = baseUrl.pathname.replace(/(\/chat\/completions)?\/*$/, '');
    this.#paths = base === '' ? ['/v1/chat/completions', '/chat/completions'] : [`${base}/chat/completions`];
    this.#baseUrl = baseUrl;
    this.#key = key;
  }

  /** @throws the signal's reason. Every other failure is a reply. */
  async complete(request: object, signal: AbortSignal): Promise<ChatReply> {
    const [first, second] = this.#paths;
    const sent = JSON.stringify(request);
    try {
      const exchange = await this.#post(first, sent, signal);
      const other = exchange.status === 404 && second !== undefined ? await this.#post(second, sent, signal) : exchange;
      const reply = chatReplyOf(other.status === 404 ? exchange : other);
      return reply.is === 'answer' ? reply : { ...reply, text: this.#withoutKey(reply.text, 4) };
    } catch (error) {
      signal.throwIfAborted();
      return connectionFailure(this.#baseUrl, error instanceof AggregateError ? error.errors[0] : error);
    }
  }

  async #post(path: string, sent: string, signal: AbortSignal): Promise<ChatExchange> {
    // Messages lack the query, which may have a secret.
    const url = this.#baseUrl.origin + path;
    const authorization = this.#key === undefined ? {} : { authorization: `Bearer ${this.#key}` };
    const headers = { 'content-type': 'application/json', accept: 'application/json', 'user-agent': 'quorate', ...authorization };
    const answer = await this.#fetch(url + this.#baseUrl.search, { method: 'POST', headers, body: sent, signal });
    if (answer.ok) this.#paths = [path];
    const body = this.#withoutKey(await answer.text(), minSecretLength);
    return { url, sent, status: answer.status, headers: answer.rawHeaders ?? {}, body };
  }

  #withoutKey(text: string, minLength: number): string {
    const key = this.#key ?? '';
    if (key.length < minLength) return text;
    return [key, key.replaceAll('/', '\\/'), encodeURIComponent(key)].reduce((rest, form) => rest.replaceAll(form, '***'), text);
  }
}

function connectionFailure({ origin }: URL, error: unknown): ChatReply {
  const code = error instanceof Error && 'code' in error ? String(error.code) : '';
  const text = `${origin} doesn't answer: ${messageOf(error).trim()}${localNetworkHint(error)}`;
  if (/CERT|SIGNATURE|EPROTO|WRONG_VERSION/.test(code))
    return { is: 'setup', text: `${text}; check https in --base-url, or name the server's authority in NODE_EXTRA_CA_CERTS` };
  return { is: /REFUSED|NOTFOUND|EAI_|UNREACH|DOWN|NOTAVAIL|MFILE|TIMED?OUT/.test(code) ? 'outage' : 'glitch', text };
}
