import { randomBytes, timingSafeEqual } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { Agent, request as secureRequest } from 'node:https';
import { pipeline } from 'node:stream';
import { browserGuard } from '../../../src/api/port/access.ts';
import { dialMs } from '../../../src/api/port/closed-port.ts';
import { problem, type Problem } from '../../../src/api/problem.ts';
import type { ClientTls } from '../../../src/client/types.ts';
import { messageOf } from '../../../src/core/errors.ts';

export interface DashboardSource {
  readonly token: string | undefined;
  readonly tls: ClientTls | undefined;
  /** Finds the URL of a node that serves the dashboard. It is called again after that node has failed. */
  readonly findNode: () => Promise<string>;
}

function isSame(given: string, secret: string): boolean {
  const a = Buffer.from(given);
  const b = Buffer.from(secret);
  return a.length === b.length && timingSafeEqual(a, b);
}

/** The dashboard's own files, which hold no data. */
const isPageFile = ({ method, url = '' }: IncomingMessage): boolean => method === 'GET' && /^\/ui(\/sim)?(\/(\w[\w.-]*)?)?$/.test(url);

/**
 * Serves a cluster's dashboard over plain HTTP on loopback, because browsers don't know the cluster's authority. The
 * user's token stays in this process. The page gets a key instead, which works only here and ends with this process.
 */
export class LoopbackDashboard {
  readonly #source: DashboardSource;
  readonly #agent: Agent;
  readonly #server = createServer((request, response) => void this.#serve(request, response));
  readonly #guard = browserGuard({ allowedHosts: [], allowedOrigins: [] });
  readonly #key = randomBytes(32).toString('base64url');
  #node: Promise<string> | undefined;
  #origin = '';

  constructor(source: DashboardSource) {
    this.#source = source;
    this.#agent = new Agent({ ...source.tls, keepAlive: true, timeout: dialMs });
  }

  async listen(): Promise<void> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
    const address = this.#server.address();
    this.#origin = `http://127.0.0.1:${typeof address === 'object' ? address?.port : address}`;
  }

  close(): void {
    this.#server.close().closeAllConnections();
    this.#agent.destroy();
  }

  /** The address of a page, with the key. Browsers send no fragment to a server. */
  urlOf(page: string): string {
    return `${this.#origin}/ui/#${new URLSearchParams({ token: this.#key, to: page }).toString()}`;
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const refused = this.#guard(request);
    if (refused !== undefined) return refuse(response, refused);
    const hasKey = isSame(request.headers.authorization ?? '', `Bearer ${this.#key}`);
    if (!hasKey && !isPageFile(request))
      return refuse(response, problem(401, 'unauthorized', 'open the address that `quorate ui` has printed'));
    try {
      await this.#pass(request, response, hasKey ? this.#source.token : undefined);
    } catch (error) {
      this.#node = undefined;
      const detail = `the node does not answer: ${messageOf(error)}`;
      refuse(response, request.method === 'GET' ? problem(503, 'unavailable', detail) : problem(504, 'outcome_unknown', detail));
    }
  }

  async #pass(request: IncomingMessage, response: ServerResponse, token: string | undefined): Promise<void> {
    const node = new URL(await (this.#node ??= this.#source.findNode()));
    const { host: _host, origin: _origin, authorization: _key, cookie: _cookie, connection: _connection, ...kept } = request.headers;
    // By `sec-fetch-site`, a node with `ui = "read-only"` recognizes its dashboard.
    const headers = { ...kept, 'sec-fetch-site': 'same-origin', ...(token !== undefined && { authorization: `Bearer ${token}` }) };
    const path = `${node.pathname.replace(/\/$/, '')}${request.url}`;
    const asked = secureRequest(node, { agent: this.#agent, method: request.method, path, headers });
    asked.on('timeout', () => asked.socket?.connecting === true && asked.destroy(new Error('no connection in time')));
    response.once('close', () => response.writableFinished || asked.destroy());
    const answer = await new Promise<IncomingMessage>((resolve, reject) => {
      request.pipe(asked.once('response', resolve).on('error', reject));
    });
    response.writeHead(answer.statusCode ?? 502, answer.headers).flushHeaders();
    pipeline(answer, response, () => {});
  }
}

function refuse(response: ServerResponse, why: Problem): void {
  response.writeHead(why.status, { 'content-type': 'application/problem+json', 'cache-control': 'no-store' }).end(JSON.stringify(why));
}
