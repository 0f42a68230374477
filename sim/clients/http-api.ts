import { EventEmitter } from 'node:events';
import { OpenRequests } from '../../src/api/port/open-requests.ts';
import { problemOf } from '../../src/api/problem.ts';
import { isChunks, type RouteAnswer, type Route } from '../../src/api/route.ts';
import { agentRoutes } from '../../src/api/routes/agents.ts';
import { kvRoutes } from '../../src/api/routes/kv.ts';
import { lockRoutes } from '../../src/api/routes/locks.ts';
import { taskReportRoutes } from '../../src/api/routes/task-reports.ts';
import { taskRoutes } from '../../src/api/routes/tasks.ts';
import { type Failure, failure, QuorateError } from '../../src/core/errors.ts';
import { parseJson } from '../../src/core/parse-json.ts';
import type { NodeService } from '../../src/node/service.ts';

export interface HttpRequest {
  readonly method: string;
  readonly url: URL;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string | Uint8Array | undefined;
  readonly signal: AbortSignal;
}

interface HttpResponse {
  readonly status: number;
  readonly text: string;
  /** In place of the text, for a download. */
  readonly bytes?: Uint8Array;
  /** In place of the text, for a stream. */
  readonly chunks?: AsyncIterable<Uint8Array>;
  readonly onEnded?: RouteAnswer['onEnded'] | undefined;
}

interface Place {
  readonly route: Route;
  readonly pattern: RegExp;
}

/**
 * The production routes of keys, locks, agents and tasks, without sockets and an HTTP server. Finds the route and
 * formats errors.
 */
export class HttpApi {
  readonly #node: NodeService;
  readonly #places: readonly Place[];
  readonly #open = new OpenRequests();

  constructor(node: NodeService, moreRoutes: readonly Route[] = [], wrap = (routes: readonly Route[]) => routes) {
    this.#node = node;
    this.#places = wrap([
      ...kvRoutes(node),
      ...lockRoutes(node),
      ...agentRoutes(node),
      ...taskRoutes(node),
      ...taskReportRoutes(node),
      ...moreRoutes,
    ]).map((route) => ({
      route,
      pattern: new RegExp(`^${route.path.replace(/:(\w+)/g, '(?<$1>[^/]+)').replace('*', '(?<rest>.+)')}$`),
    }));
  }

  /** Ends the requests that wait. */
  stop(): void {
    this.#open.stop();
  }

  async answer({ method, url, headers, body, signal: left }: HttpRequest): Promise<HttpResponse> {
    if (url.pathname === '/livez' || url.pathname === '/readyz') return { status: 200, text: '{}' };
    const found = this.#places.find(({ route, pattern }) => route.method === method && pattern.test(url.pathname));
    if (found === undefined) return refusal(failure('invalid_argument', `simulated nodes don't serve ${method} ${url.pathname}`));
    const { groups = {} } = found.pattern.exec(url.pathname) ?? {};
    const params = Object.fromEntries(
      Object.entries(groups).map(([name, text]) => [name === 'rest' ? '*' : name, decodeURIComponent(text)]),
    );
    const parts = { params, query: Object.fromEntries(url.searchParams), body: typeof body === 'string' ? parseJson(body) : body };
    const response = Object.assign(new EventEmitter(), { destroyed: false, writableFinished: false });
    const signal = this.#open.signalOf(response, found.route.isWait);
    left.addEventListener('abort', () => response.emit('close'));
    let isStream = false;
    try {
      const answer: RouteAnswer = await found.route.handle(parts, {
        header: (name) => headers[name],
        idempotencyKey: headers['idempotency-key'],
        by: undefined,
        submit: (command, idempotencyKey) => this.#node.submit(command, { signal, idempotencyKey }),
        check: () => {},
        refusal: () => undefined,
        signal,
        turn: async () => {},
        reserve: () => true,
        keep: () => {},
        read: async (consistency) => void (await this.#node.readPoint(consistency, { signal })),
        reply: () => {
          throw new Error('only streams write their answers themselves');
        },
      });
      if (isChunks(answer.body)) {
        isStream = true;
        response.once('close', () => answer.onEnded?.('part'));
        if (left.aborted) response.emit('close');
        return { status: 200, text: '', chunks: closing(answer.body, () => response.emit('close')) };
      }
      if (answer.body instanceof Uint8Array)
        return answer.contentType === undefined
          ? { status: 200, text: '', bytes: answer.body }
          : { status: 200, text: Buffer.from(answer.body).toString() };
      const text = typeof answer.body === 'string' ? answer.body : JSON.stringify(answer.body);
      return { status: answer.status ?? 200, text, onEnded: answer.onEnded };
    } catch (error) {
      if (!(error instanceof QuorateError)) throw error;
      return refusal(error.failure);
    } finally {
      response.writableFinished = !isStream;
      if (!isStream) response.emit('close');
    }
  }
}

function refusal(why: Failure): HttpResponse {
  const problem = problemOf(why);
  return { status: problem.status, text: JSON.stringify(problem) };
}

async function* closing(chunks: AsyncIterable<Uint8Array>, close: () => void): AsyncGenerator<Uint8Array> {
  try {
    yield* chunks;
  } finally {
    close();
  }
}
