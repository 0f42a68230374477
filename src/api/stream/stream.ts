import type { IncomingMessage, Server } from 'node:http';
import type { Duplex } from 'node:stream';
import { type WebSocket, WebSocketServer } from 'ws';
import type { Logger } from '../../core/logger.ts';
import { backgroundTimers, systemClock } from '../../core/system-time.ts';
import { ReadThrottle } from '../../intake/read-throttle.ts';
import { streamLimitsOf } from '../../intake/stream-limits.ts';
import type { NodeService } from '../../node/service.ts';
import { wrongCell } from '../../state/cells.ts';
import { maxStreamMessageBytes } from '../../wire/stream.ts';
import { awaitsFloor, reachFloor } from '../below-floor.ts';
import { type Access, anyone, bearerOf, type Caller } from '../callers.ts';
import type { BrowserGuard } from '../port/access.ts';
import { isAnswering } from '../port/client-port.ts';
import type { NodeDrain } from '../port/node-drain.ts';
import type { SocketOwners } from '../port/socket-owners.ts';
import { sourceOf } from '../port/source.ts';
import { foreignUser, pathOf, problem, problemOf, rawProblem, removedNode, type Problem } from '../problem.ts';
import { ClientConnection } from './connection.ts';
import { failureOf } from './requests.ts';

/** Enough for the largest message in fragments of 4 KiB. */
const maxFragments = maxStreamMessageBytes / 4096 + 1;

interface StreamParts {
  readonly guard: BrowserGuard;
  /** Set if the node serves only its own user. */
  readonly owners?: SocketOwners | undefined;
  readonly access: Access;
  readonly drain: NodeDrain;
}

/**
 * Serves the WebSocket `/v1/stream`, the fast interface for the client library, workers and the benchmark. One message
 * carries many requests or many replies. Returns a function that closes every connection.
 */
export function attachStream(server: Server, node: NodeService, { guard, owners, access, drain }: StreamParts, logger: Logger): () => void {
  const sockets = new WebSocketServer({
    noServer: true,
    maxPayload: maxStreamMessageBytes,
    maxFragments,
    perMessageDeflate: false,
    autoPong: false,
    // Browsers need one of the subprotocols that they offered. The token is not repeated if there is another.
    handleProtocols: (offered) => [...offered].toSorted((a, b) => Number(isToken(a)) - Number(isToken(b)))[0] ?? false,
  });
  sockets.on('wsClientError', ({ message }, socket) => {
    socket.end(rawProblem(problem(400, 'invalid_argument', message)), () => socket.destroy());
    node.onRequest({ method: 'GET', route: '/v1/stream', code: 400, seconds: 0 });
  });
  const room = streamLimitsOf(backgroundTimers);
  const reads = new ReadThrottle(backgroundTimers, () => sockets.clients);
  // Outside of the upgrade, or each stream's listeners would keep its request in memory.
  const serve = (client: WebSocket, socket: Duplex, caller: Caller, source: string): void => {
    const connection = new ClientConnection(client, node, logger, backgroundTimers, room, caller, source);
    drain.onStream(client);
    answerPings(client);
    let beganMs = 0;
    socket.prependListener('data', (chunk: Buffer) => {
      beganMs = systemClock.monotonicMs();
      connection.onBytes(chunk);
    });
    socket.on('data', ({ length }: Buffer) => reads.charge(client, systemClock.monotonicMs() - beganMs, length));
  };
  const onError = (error: Error): void => logger.debug({ error: error.message }, 'protocol upgrade failed');
  server.on('upgrade', (request: IncomingMessage, socket: Duplex, head: Buffer) => {
    // Node would mix the answers, or never send the second one and never close it.
    if (isAnswering(socket)) return socket.destroy();
    // The HTTP server has removed its own error listener. Without one, a connection reset would crash the process.
    socket.on('error', onError);
    // And that for silence: a client may never read its refusal. An accepted stream has pings, and `ws` ends the timer.
    socket.on('timeout', destroySelf);
    const refuse = (refused: Problem): unknown => {
      node.onRequest({ method: 'GET', route: '/v1/stream', code: refused.status, seconds: 0 });
      return socket.end(rawProblem(refused), () => socket.destroy());
    };
    const refused = guard(request) ?? upgradeRefusal(request, node);
    if (refused !== undefined) return refuse(refused);
    const open = (caller: Caller): void =>
      sockets.handleUpgrade(request, socket, head, (client) => serve(client, socket, caller, sourceOf(request.socket.remoteAddress)));
    const accept = (caller: Caller): void => {
      if (!awaitsFloor(node, '/v1/stream')) return open(caller);
      // It opens in either case, because a client shows the refusal of a request, but only the status of a handshake.
      return void Promise.allSettled([reachFloor(node)]).then(() => open(caller));
    };
    if (owners !== undefined)
      return Promise.resolve(owners.isOwn(request.socket)).then((isOwn) => (isOwn ? accept(anyone) : refuse(foreignUser)));
    if (!access.asksFor('token')) return accept(anyone);
    return access.admit('token', tokenOf(request)).then(accept, (error: unknown) => refuse(problemOf(failureOf(error, logger))));
  });
  const letGo = (why: string): void => {
    for (const client of sockets.clients) client.close(1001, why);
    for (const client of sockets.clients) client.terminate();
  };
  node.onMembers(() => {
    for (const stream of room.streams) if (stream instanceof ClientConnection) stream.onMembers();
  });
  // The clients move to another node with all pending requests.
  node.onRemoved(() => letGo('the node was removed from the cluster'));
  return () => {
    letGo('the node is stopping');
    sockets.close();
  };
}

function destroySelf(this: Duplex): void {
  this.destroy();
}

/**
 * Answers one ping at a time, and then the newest (RFC 6455 §5.5.3). `ws` would answer each with a part of the chunk in
 * which it came. That keeps the whole chunk in memory for as long as the client doesn't read.
 */
export function answerPings(client: Pick<WebSocket, 'pong'> & { on(event: 'ping', listener: (data: Buffer) => void): unknown }): void {
  let isSending = false;
  let newest: string | undefined;
  const send = (): void => {
    const data = newest;
    isSending = data !== undefined;
    newest = undefined;
    if (data !== undefined) client.pong(Buffer.alloc(data.length, data, 'latin1'), false, send);
  };
  client.on('ping', (data) => {
    newest = data.toString('latin1');
    if (!isSending) send();
  });
}

/** Subprotocol with which scripts in browsers send a token, because they can't set headers. */
const tokenProtocol = 'quorate.token.';

const isToken = (protocol: string): boolean => protocol.startsWith(tokenProtocol);

function tokenOf({ headers }: IncomingMessage): string | undefined {
  const offered = headers['sec-websocket-protocol']?.split(',').map((protocol) => protocol.trim());
  return bearerOf(headers.authorization) ?? offered?.find(isToken)?.slice(tokenProtocol.length);
}

function upgradeRefusal({ url = '/', headers }: IncomingMessage, node: NodeService): Problem | undefined {
  const path = pathOf(url);
  if (path !== '/v1/stream') return problem(404, 'not_found', `there is no WebSocket at ${path}; use /v1/stream`);
  // Browsers of version 8 name their origin in a header that the guard doesn't read.
  if (headers['sec-websocket-version'] !== '13') return problem(400, 'invalid_argument', 'Sec-WebSocket-Version must be 13');
  const cell = node.cells && /[?&]cell=(\d{1,4})(?:&|$)/.exec(url)?.[1];
  if (node.cells !== undefined && cell !== undefined && Number(cell) !== node.cells.number)
    return problemOf(wrongCell(Number(cell), node.cells));
  return node.isRemoved ? problemOf(removedNode) : undefined;
}
