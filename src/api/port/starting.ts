import type { Server } from 'node:http';
import { backlog, clientServer, type Tls } from './client-port.ts';
import { problem } from '../problem.ts';

/**
 * Serves the client port while the node reads its store, which takes seconds if the store is large: the process is
 * alive but not ready. Without this, a liveness probe would restart the node again and again. The API later takes over
 * the port from this server, which therefore isn't closed. @throws Error if the port is in use
 */
export async function answerStarting(host: string, port: number, tls?: Tls): Promise<Server> {
  const server = clientServer(
    (request, response) => {
      const isAlive = /^\/livez(\?|$)/.test(request.url ?? '');
      const body = isAlive
        ? { status: 'ok' }
        : problem(503, 'unavailable', 'the node is starting and reading its store; retry in a moment');
      const type = isAlive ? 'application/json; charset=utf-8' : 'application/problem+json';
      // Close every connection, because it would end with this server.
      response.writeHead(isAlive ? 200 : 503, {
        'content-type': type,
        'cache-control': 'no-store',
        'retry-after': '1',
        connection: 'close',
      });
      response.end(JSON.stringify(body));
    },
    {},
    tls,
  );
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject);
    server.listen({ host, port, backlog }, resolve);
  });
  return server;
}
