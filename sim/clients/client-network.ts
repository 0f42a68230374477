import { ClientConnection } from '../../src/api/stream/connection.ts';
import type { HttpAnswer, HttpInit } from '../../src/client/link/secure-fetch.ts';
import { type Logger, silentLogger } from '../../src/core/logger.ts';
import type { Random } from '../../src/core/random.ts';
import type { Timers } from '../../src/core/time.ts';
import { type StreamLimits, streamLimitsOf } from '../../src/intake/stream-limits.ts';
import type { NodeService } from '../../src/node/service.ts';
import type { EventQueue } from '../event-queue.ts';
import { hold } from '../violation.ts';
import type { HttpApi } from './http-api.ts';
import { type Travel, VirtualSocket } from './virtual-socket.ts';

/** The parts of one life of a node that its clients reach. */
interface ReachableApi {
  readonly service: NodeService;
  readonly http: Pick<HttpApi, 'answer'>;
  readonly timers: Timers;
}

export interface ClientNetworkParts {
  readonly queue: EventQueue;
  readonly random: Random;
  /** Returns undefined while the node is down. */
  apiOf(node: number): ReachableApi | undefined;
  /** Rooms that all these streams share. By default each stream has its own. */
  readonly rooms?: Partial<StreamLimits>;
}

/** The network between users of the client library and the nodes: streams over virtual sockets, and HTTP. */
export class ClientNetwork {
  readonly #parts: ClientNetworkParts;
  /** The clients' ends of their connections, by node. */
  readonly #sockets = new Map<number, Set<VirtualSocket>>();
  /** By node, the functions that break its open HTTP streams. */
  readonly #streams = new Map<number, Set<() => void>>();

  constructor(parts: ClientNetworkParts) {
    this.#parts = parts;
  }

  /**
   * Called when a node's process has ended. A killed process resets its connections; a machine without power doesn't,
   * and its clients must detect it.
   */
  onCrash(node: number): void {
    const { queue, random } = this.#parts;
    const sockets = this.#sockets.get(node) ?? [];
    this.#sockets.delete(node);
    const streams = this.#streams.get(node) ?? [];
    this.#streams.delete(node);
    if (random.below(2) !== 0) return;
    for (const socket of sockets) queue.after(1000, () => socket.breakOff());
    for (const breakOff of streams) queue.after(1000, breakOff);
  }

  breakAll(): void {
    for (const sockets of this.#sockets.values()) for (const socket of sockets) socket.snap();
  }

  /** The request is answered by the life of the node that received it, or never. */
  fetch(url: URL, { method, headers, body, signal }: HttpInit): Promise<HttpAnswer> {
    const { queue, random } = this.#parts;
    return new Promise((resolve, reject) => {
      if (signal.aborted) return reject(new Error('aborted'));
      signal.addEventListener('abort', () => reject(new Error('aborted')));
      return queue.after(1000, () => {
        const api = this.#parts.apiOf(nodeOf(url.href));
        if (api === undefined) return reject(new Error('connection refused'));
        const reply = async (): Promise<void> => {
          const { status, text, bytes, chunks, onEnded } = await api.http.answer({ method, url, headers, body, signal });
          // Late, so that faults often come between the answer and what the node does next.
          if (onEnded !== undefined) api.timers.after(random.below(500), () => onEnded(signal.aborted ? 'part' : 'all'));
          const whole = bytes === undefined ? null : chunksOf(bytes);
          const sent = chunks === undefined ? whole : this.#carry(chunks[Symbol.asyncIterator](), nodeOf(url.href), api.timers, signal);
          api.timers.defer(() =>
            queue.after(1000, () => resolve({ ok: status < 300, status, body: sent, text: () => Promise.resolve(text) })),
          );
        };
        return api.timers.defer(() => void reply().catch((error: unknown) => queue.fail(error)));
      });
    });
  }

  /** Brings the chunks of a stream to its reader. They stop when the node's process ends. */
  async *#carry(chunks: AsyncIterator<Uint8Array>, node: number, timers: Timers, signal: AbortSignal): AsyncGenerator<Uint8Array> {
    const { queue } = this.#parts;
    const broken = Promise.withResolvers<never>();
    const breakOff = (): void => broken.reject(new Error('connection reset'));
    const streams = this.#streams.getOrInsert(node, new Set()).add(breakOff);
    signal.addEventListener('abort', breakOff);
    const next = (): Promise<IteratorResult<Uint8Array>> =>
      new Promise((resolve, reject) => {
        broken.promise.catch(reject);
        const send = (chunk: IteratorResult<Uint8Array>): void => timers.defer(() => queue.after(100, () => resolve(chunk)));
        timers.defer(() => void chunks.next().then(send, (error: unknown) => queue.fail(error)));
      });
    try {
      for (let chunk = await next(); chunk.done !== true; chunk = await next()) yield chunk.value;
    } finally {
      streams.delete(breakOff);
      timers.defer(() => void chunks.return?.());
    }
  }

  connect({ href, pathname }: URL): VirtualSocket {
    const node = nodeOf(href);
    const { queue, random } = this.#parts;
    const travel: Travel = (from, job) => {
      from.arrivesUs = Math.max(from.arrivesUs + 1, queue.nowUs + 200 + random.below(800));
      queue.after(from.arrivesUs - queue.nowUs, job);
    };
    const socket = VirtualSocket.connect(travel, () => {
      const api = this.#parts.apiOf(node);
      if (api === undefined || socket.isCut || pathname !== '/v1/stream') return undefined;
      const { service, timers } = api;
      // A stream catches what its requests throw, broken invariants included, and only logs it.
      const logger: Logger = { ...silentLogger, error: ({ err }) => queue.fail(err) };
      this.#sockets.set(node, (this.#sockets.get(node) ?? new Set()).add(socket));
      const room = { ...streamLimitsOf(timers), ...this.#parts.rooms };
      return { enter: (job) => timers.defer(job), accept: (far) => void new ClientConnection(far, service, logger, timers, room) };
    });
    // The node would suspect the client's agents, although they run (docs/guide/agents.md).
    const hasLeft = (): boolean => socket.readyState !== socket.OPEN || !socket.hasSent;
    socket.on('terminate', () => {
      try {
        hold(hasLeft(), 'clients-say-goodbye', () => `a running client breaks its connection to n${node + 1} without a goodbye`);
      } catch (error) {
        queue.fail(error);
      }
    });
    return socket;
  }
}

export const nodeOf = (url: string): number => Number(/n(\d+):/.exec(url)?.[1]) - 1;

async function* chunksOf(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  yield bytes;
}
