import { createServer, type IncomingMessage, type RequestListener, type Server, type ServerResponse } from 'node:http';
import { createServer as createSecureServer, type Server as SecureServer } from 'node:https';
import { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { getHeapStatistics } from 'node:v8';
import { addToCount } from '../../core/collections.ts';
import { problem, rawProblem, type Problem } from '../problem.ts';
import { maxHostLength } from './access.ts';
import type { Authority } from './authority.ts';
import { openFilesLimit } from './open-files.ts';
import { cutOff, type PieceLimits, ReadCostLimiter } from './pieces.ts';
import { sourceOf } from './source.ts';

/** Limits on what clients may cost a node. */
interface PortLimits extends PieceLimits {
  /** Time for a whole request to arrive, including its body. */
  readonly requestMs: number;
  readonly headersMs: number;
  /** Time for a TLS handshake. Until it is done, the limits of HTTP don't apply. */
  readonly handshakeMs: number;
  /** Longest silence of a connection; longer than the longest blocking read, which takes a minute. */
  readonly silenceMs: number;
  /** Maximum number of connections. Each agent that waits for work has one. */
  readonly connections: number;
  /** How often `requestMs` and `headersMs` are checked. */
  readonly checkMs: number;
}

/** Certificate and key of the client port, in PEM. */
export interface Tls {
  readonly cert: Buffer;
  readonly key: Buffer;
  /** If set, clients need a certificate that one of these signed. */
  readonly clientCa: Buffer | undefined;
  /** Set if the node issues its own certificate. It then trusts the other nodes by this authority. */
  readonly authority?: Authority | undefined;
}

const contextOf = ({ cert, key, clientCa }: Tls) => ({ cert, key, ...(clientCa === undefined ? {} : { ca: clientCa }) });

/** Uses another certificate for all later connections. @throws Error if it or its key is not valid. */
export function renewTls(server: Server | SecureServer, tls: Tls): void {
  if ('setSecureContext' in server) server.setSecureContext(contextOf(tls));
}

const defaults = {
  requestMs: 60_000,
  headersMs: 20_000,
  handshakeMs: 10_000,
  silenceMs: 120_000,
  checkMs: 5_000,
  sharedChunks: 65_536,
  ownChunks: 65_536,
  waitingBytes: 64 * 1024 * 1024,
};
/** Connections that the system keeps until the node accepts them: thousands of agents may come together. */
export const backlog = 4096;
/** Share of the connections that one address may have. */
const maxAddressShare = 15 / 16;
/** Memory of a connection with the largest headers and small body, which no other limit counts. */
const busyConnectionBytes = 64 * 1024;
/** So many connections of one address are allowed however small the heap is, because it may be a load balancer. */
const leastPerAddress = 15_360;
/** Files for the tables that LevelDB keeps open, 1,074 in both stores, and for the sockets of many peers. */
const maxStoreAndPeerFiles = 2048;
/** Files reserved for links to peers, snapshots, logs, keys and short-lived files. */
const reservedFiles = 128;

/** Number of connections that leaves the process enough files. */
export function connectionsWithin(files: number): number {
  // LevelDB keeps at most a fifth of them open (`MaxOpenFiles` of its env_posix.cc).
  return Math.max(16, files - Math.min(Math.ceil(files / 5), maxStoreAndPeerFiles) - reservedFiles);
}

/** Number of connections with which one address can neither lock out the others nor fill the heap. */
export function connectionsOfAddress(connections: number, heapBytes: number): number {
  const fitting = Math.max(leastPerAddress, Math.floor(heapBytes / busyConnectionBytes));
  return Math.max(1, Math.min(Math.floor(connections * maxAddressShare), fitting));
}

/** The current response of each connection. */
const answers = new WeakMap<Duplex, ServerResponse>();
/** The response to the newest request of each connection. It may have to wait for its turn. */
const newest = new WeakMap<Duplex, ServerResponse>();

/**
 * Limit on the requests of a connection that wait for an earlier one. Each takes 2 KB, and a single packet may hold
 * thousands.
 */
const maxWaiting = 32;
const waiting = new WeakMap<Duplex, number>();

/** Limit on a request's headers, and on the fields of its query. Thousands fit into 16 KiB, and take 200 KB parsed. */
const maxFields = 128;

/** The start of a target in absolute form whose host is too long. The router would parse it. */
const longHost = new RegExp(`^[^/]+//+[^/?]{${maxHostLength + 1}}`);

/** Why a request is too costly to parse, if it is. */
function excessOf({ rawHeaders, url = '' }: IncomingMessage): Problem | undefined {
  if (rawHeaders.length > 2 * maxFields) return problem(431, 'too_large', `the request has more than ${maxFields} headers`);
  if (longHost.test(url)) return problem(400, 'invalid_argument', 'the host in the target is longer than a host name');
  const query = url.length > maxFields ? url.slice(url.search(/[?#]|$/)) : '';
  if (query.split('&', maxFields + 1).length <= maxFields) return undefined;
  return problem(400, 'invalid_argument', `the query has more than ${maxFields} fields`);
}

const asksForWebSocket = ({ headers }: IncomingMessage): boolean => headers.upgrade?.toLowerCase() === 'websocket';

/** Whether a request of this connection is unanswered. */
export const isAnswering = (socket: Duplex): boolean => newest.get(socket)?.closed === false;

/** Drops the socket's references to a finished response, so that an idle connection keeps no request in memory. */
function forget(this: ServerResponse): void {
  const { socket } = this.req;
  if (answers.get(socket) === this) answers.delete(socket);
  if (newest.get(socket) === this) newest.delete(socket);
}

/** Passes on the requests that are within the limits, each once its connection has answered the one before. */
function oneByOne(handler: RequestListener, readCosts: ReadCostLimiter): RequestListener {
  return (request, response) => {
    const { socket } = request;
    const excess = excessOf(request);
    // Node has dropped the headers beyond the limit, and this one may be among them.
    readCosts.watchBody(request, response, excess !== undefined || request.headers['transfer-encoding'] !== undefined);
    const serve = (): void => {
      answers.set(socket, response);
      if (excess !== undefined) refuse(response, excess);
      else if (request.headers.host === undefined && request.httpVersion === '1.1') refuse(response, nameless);
      else handler(request, response);
    };
    const before = newest.get(socket);
    newest.set(socket, response);
    response.on('close', forget);
    if (before === undefined || before.closed) return serve();
    const count = waiting.get(socket) ?? 0;
    if (count === maxWaiting || excess !== undefined) return cutOff(socket);
    waiting.set(socket, count + 1);
    const free = readCosts.holdWaiting(request);
    // The socket is not paused, because only a read shows that the client has left. A large body pauses it by itself.
    const goOn = (): void => {
      free();
      // After the last answer of a connection, Node would neither send nor close another one.
      if (socket.writable) serve();
    };
    // Node reads 2 MiB of a socket in one turn. Requests that are refused at once would all be served in that turn.
    before.once('close', () => {
      waiting.set(socket, (waiting.get(socket) ?? 1) - 1);
      setImmediate(goOn);
    });
    return undefined;
  };
}

/**
 * An HTTP server that slow, silent or numerous clients can't exhaust. It serves the requests of one connection one
 * after another, because a single packet may hold requests for hundreds of large responses.
 */
export function clientServer(handler: RequestListener, limits: Partial<PortLimits> = {}, tls?: Tls): Server {
  const {
    requestMs,
    headersMs,
    handshakeMs,
    silenceMs,
    checkMs,
    connections = connectionsWithin(openFilesLimit()),
    ...rest
  } = { ...defaults, ...limits };
  const options = {
    requestTimeout: requestMs,
    headersTimeout: headersMs,
    connectionsCheckingInterval: checkMs,
    keepAlive: true,
    // Node would refuse such requests itself, thousands in one packet. So `oneByOne` does it.
    requireHostHeader: false,
    // The offer of another protocol, such as the `h2c` of Java's HTTP client, is ignored (RFC 9110 §7.8).
    shouldUpgradeCallback: asksForWebSocket,
  };
  const readCosts = new ReadCostLimiter(rest);
  const listener = oneByOne(handler, readCosts);
  const server =
    tls === undefined
      ? createServer(options, listener)
      : createSecureServer(
          { ...options, ...contextOf(tls), handshakeTimeout: handshakeMs, requestCert: tls.clientCa !== undefined },
          listener,
        );
  // Node would refuse unknown expectations itself, too. They may be ignored (RFC 9110 §10.1.1).
  server.on('checkExpectation', listener);
  // An answer of `refuseBroken` would wait for the handshake and keep the socket, even after the client has left.
  server.prependListener('tlsClientError', (_error: Error, socket: Duplex) => socket.destroy());
  server.on(tls === undefined ? 'connection' : 'secureConnection', (socket: Socket) => {
    socket.destroy = destroyCheaply;
    readCosts.watchConnection(socket);
  });
  server.keepAliveTimeout = 72_000;
  server.timeout = silenceMs;
  // One more, so that an excess shows.
  server.maxHeadersCount = maxFields + 1;
  server.maxConnections = connections;
  boundAddresses(server, connectionsOfAddress(connections, getHeapStatistics().heap_size_limit));
  return server;
}

const unsent = new Error('the connection was closed before the client had read everything');

/**
 * Replaces `destroy`, which makes an error for each write that waits unless it is given one. That takes seconds for the
 * 100,000 writes that a reader of events or a stream may leave unread.
 */
function destroyCheaply(this: Socket, error?: Error): Socket {
  const needsError = !error && !this.destroyed && this.writableLength > 0;
  if (needsError) this.on('error', () => {});
  return Socket.prototype.destroy.call(this, needsError ? unsent : error);
}

/** Time for which a connection with an unanswered claim may go unread. */
const maxUnreadMs = 1000;

/**
 * Closes the connection if a large request behind this one stops its reading for long. The node would not notice that
 * the client has left, and would give it tasks.
 */
export function closeIfUnread(response: ServerResponse): void {
  const { socket } = response.req;
  let timer: NodeJS.Timeout | undefined;
  const onPause = (): void => {
    clearTimeout(timer);
    timer = setTimeout(() => socket.isPaused() && !response.headersSent && socket.destroy(), maxUnreadMs);
  };
  if (response.closed) return;
  if (socket.isPaused()) onPause();
  socket.on('pause', onPause);
  response.once('close', () => {
    clearTimeout(timer);
    socket.off('pause', onPause);
  });
}

/** HTTP/1.1 demands a `Host` (RFC 9112 §3.2). */
const nameless = problem(400, 'invalid_argument', 'the request has no header Host');

function refuse(response: ServerResponse, why: Problem): void {
  response.writeHead(why.status, { connection: 'close', 'content-type': 'application/problem+json' });
  response.end(JSON.stringify(why));
}

/** All connections of each server. Node's own list lacks those in a TLS handshake or an upgrade. */
const accepted = new WeakMap<Server, ReadonlySet<Socket>>();

/** Refuses connections of an address that has `max`, so that one client can't lock out all others. */
function boundAddresses(server: Server, max: number): void {
  const counted = new Set<Socket>();
  accepted.set(server, counted);
  const open = new Map<string, number>();
  server.prependListener('connection', (socket: Socket) => {
    const address = sourceOf(socket.remoteAddress);
    if ((open.get(address) ?? 0) >= max) {
      socket.destroy();
      return;
    }
    counted.add(socket);
    addToCount(open, address, 1);
    socket.once('close', () => {
      counted.delete(socket);
      addToCount(open, address, -1);
    });
  });
}

/**
 * Rejects invalid or incomplete requests and closes their connection. If an earlier request on it is still unanswered,
 * only closes the connection.
 */
export function refuseBroken(error: Error & { readonly code?: string }, socket: Duplex): void {
  const answer = answers.get(socket);
  const isFree = answer === undefined || answer.writableFinished || (!answer.headersSent && !answer.req.complete);
  if (isFree && socket.writable && error.code !== 'ECONNRESET') socket.end(rawProblem(refusalOf(error)), () => socket.destroy());
  else socket.destroy();
}

function refusalOf({ code, message }: Error & { readonly code?: string }): Problem {
  if (code === 'ERR_HTTP_REQUEST_TIMEOUT') return problem(408, 'timeout', 'the request did not arrive in time');
  if (code === 'HPE_HEADER_OVERFLOW') return problem(431, 'too_large', 'the headers are larger than 16 KiB');
  if (code === 'HPE_CHUNK_EXTENSIONS_OVERFLOW') return problem(413, 'too_large', "the body's chunk extensions are too long");
  return problem(400, 'invalid_argument', `not an HTTP request: ${message}`);
}

/**
 * Stops accepting connections and closes each once it has its response, or after `graceMs`. Resolves when all are
 * closed.
 */
export async function closeServer(server: Server, graceMs: number): Promise<void> {
  const closed = new Promise((resolve) => server.close(resolve));
  const sweep = setInterval(() => server.closeIdleConnections(), 50);
  const force = setTimeout(() => {
    server.closeAllConnections();
    for (const socket of accepted.get(server) ?? []) socket.destroy();
  }, graceMs);
  await closed;
  clearInterval(sweep);
  clearTimeout(force);
}
