import { Agent as HttpAgent, type IncomingMessage, request as httpRequest } from 'node:http';
import { Agent as HttpsAgent, request as httpsRequest } from 'node:https';
import { proxyFor } from '../../network/proxy-choice.ts';
import { TunnelAgent } from '../../network/tunnel-agent.ts';
import { bodyOf, type Channel, type Posting, type Response } from './channel.ts';

/** POST requests of HTTP/1.1. */
export class HttpChannel implements Channel {
  readonly #url: URL;
  readonly #contentType: string;
  readonly #agent: HttpAgent;

  /** @throws Error if the proxy is no URL. */
  constructor(url: string, contentType = 'application/json') {
    this.#url = new URL(url);
    this.#contentType = contentType;
    const proxy = proxyFor(this.#url, process.env);
    this.#agent = proxy === undefined ? new (this.#isSecure ? HttpsAgent : HttpAgent)({ keepAlive: true }) : new TunnelAgent(proxy);
  }

  get #isSecure(): boolean {
    return this.#url.protocol === 'https:';
  }

  async post({ headers, body }: Posting, signal: AbortSignal): Promise<Response> {
    const options = { agent: this.#agent, method: 'POST', headers: { ...headers, 'content-type': this.#contentType } };
    const request = (this.#isSecure ? httpsRequest : httpRequest)(this.#url, options);
    const { promise: answered, resolve, reject } = Promise.withResolvers<IncomingMessage>();
    // Node.js reports the end of a request only once the request has its socket, which a proxy may delay.
    signal.addEventListener('abort', () => {
      request.destroy(signal.reason);
      reject(signal.reason);
    });
    request.on('response', resolve).on('error', reject);
    // A response that switches protocols causes neither.
    request.on('close', () => reject(new Error('the connection was closed'))).end(body);
    const response = await answered;
    return { status: response.statusCode ?? 0, body: await bodyOf(response), retryAfter: response.headers['retry-after'] };
  }

  close(): void {
    this.#agent.destroy();
  }
}
