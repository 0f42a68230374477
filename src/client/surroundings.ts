import { randomFillSync } from 'node:crypto';
import { hostname } from 'node:os';
import { promiseHooks } from 'node:v8';
// It must come before `ws`.
import { takeBackRequire } from './link/lent-require.ts';
import { type ClientOptions, WebSocket } from 'ws';
import type { Timers } from '../core/time.ts';
import type { StreamSocket } from '../wire/stream.ts';
import { type HttpAnswer, type HttpInit, secureFetch } from './link/secure-fetch.ts';
import { realTime } from './real-time.ts';
import type { ClientTls } from './types.ts';
import type { TaskHandler } from './worker/handler.ts';

takeBackRequire();

/**
 * Everything external that the client and the worker use: connections, time and randomness. Programs omit this argument
 * and get the real ones. A simulator passes its own, `new QuorateClient(options, virtual)`, and then runs the
 * production client, its workers included, in virtual time:
 *
 * - `connect` returns a socket whose other end is passed to `new ClientConnection(socket, node, logger, timers)` of
 *   `src/api/stream/connection.ts`;
 * - `fetch` answers like the node's routes. In a simulator without HTTP it rejects, and the calls that need it fail
 *   with `unavailable`;
 * - `now`, `after` and `defer` follow the virtual clock;
 * - `id` and `random` come from the seed.
 *
 * Promises are the only other asynchronous feature that the client uses, so the simulator runs microtasks after each of
 * its events. `test/support/api/memory-cluster.ts` is a small example.
 */
export interface Surroundings extends Timers {
  /** Opens a WebSocket. It never throws if the node is unreachable: `error` and `close` follow. */
  connect(url: string, headers: Readonly<Record<string, string>>, handshakeMs?: number): StreamSocket;
  fetch(url: string, init: HttpInit): Promise<HttpAnswer>;
  /** Monotonic time in milliseconds, from an arbitrary start. */
  now(): number;
  /** 128 random bits as text, for ids of sessions and tasks. */
  id(): string;
  /** A random number in [0, 1), so that many clients don't act at the same moment. */
  random(): number;
  /** Returns what a worker calls in place of this handler. A simulator aims its faults by it. */
  watched?(handler: TaskHandler): TaskHandler;
  /** The host and the process, by which people recognise the holder of a lock. */
  readonly processName?: string;
  /** A simulator has none, because paths and line numbers would change its runs. */
  readonly stackOf?: (error: Error) => string | undefined;
  /** Shows a handler's work outside steps (`worker/own-work.ts`). A simulator that also runs in a browser has none. */
  readonly promiseHooks?: Pick<typeof promiseHooks, 'createHook'>;
}

/** How long a node may take to accept a connection. */
const usualHandshakeMs = 3000;
/** The time to connect for an HTTP request, and for which an unused connection stays open. */
const connectionMs = 10_000;

/**
 * Masks protect proxies from scripts in web pages (RFC 6455, 10.3), and a program is none. With zeros, neither side
 * spends time on them.
 */
const generateMask = (mask: Buffer): void => void mask.fill(0);

function openSocket(url: string, options: ClientOptions, handshakeTimeout = usualHandshakeMs): StreamSocket {
  const socket = new WebSocket(url, { perMessageDeflate: false, handshakeTimeout, generateMask, ...options });
  let hasEnded = false;
  const onData = ({ length }: Buffer): void => {
    if (!hasEnded) socket.emit('part', length);
    hasEnded = false;
  };
  socket.on('message', () => (hasEnded = true));
  // Once it is open, so that `ws` reads each chunk first.
  return socket.once('upgrade', (answer) => socket.once('open', () => answer.socket.on('data', onData)));
}

/** Draws the bytes for 256 ids at once, because each call of the system's source takes microseconds. */
function randomIds(): () => string {
  const idBytes = 16;
  const pool = Buffer.alloc(4096);
  let at = 0;
  return () => {
    if (at === 0) randomFillSync(pool);
    const id = pool.toString('hex', at, at + idBytes);
    at = (at + idBytes) % pool.length;
    return id;
  };
}

export const realSurroundings: Surroundings = {
  ...realTime,
  connect: (url, headers, handshakeMs) => openSocket(url, { headers }, handshakeMs),
  fetch: secureFetch({ timeout: connectionMs }),
  id: randomIds(),
  random: () => Math.random(),
  processName: `${hostname()}:${process.pid}`,
  stackOf: ({ stack }) => stack,
  promiseHooks,
};

/** The same with certificates of the client's own choice. */
export const secureSurroundings = (tls: ClientTls): Surroundings => ({
  ...realSurroundings,
  connect: (url, headers, handshakeMs) => openSocket(url, { headers, ...tls }, handshakeMs),
  fetch: secureFetch({ ...tls, timeout: connectionMs }),
});
