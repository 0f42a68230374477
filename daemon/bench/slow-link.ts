import { once } from 'node:events';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { setTimeout } from 'node:timers/promises';
import { assert } from '../../src/core/assert.ts';

export interface LinkSpeed {
  readonly roundTripMs: number;
  /** For each direction, shared by all connections. */
  readonly mbitPerSecond: number;
}

/** Bytes that a direction holds beyond those that are travelling, like the queue of a router. */
const queuedBytes = 256 * 1024;

/** A port that passes all connections on to another one, as over a long or slow link. */
export class SlowLink {
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();

  private constructor(server: Server) {
    this.#server = server;
  }

  static async to(port: number, speed: LinkSpeed): Promise<SlowLink> {
    const server = createServer({ noDelay: true });
    const link = new SlowLink(server);
    const there = pathOf(speed);
    const back = pathOf(speed);
    server.on('connection', (from) => {
      const to = connect({ port, host: '127.0.0.1', noDelay: true });
      for (const socket of [from, to]) {
        link.#sockets.add(socket);
        socket.on('error', () => {});
        socket.on('close', () => {
          link.#sockets.delete(socket);
          from.destroy();
          to.destroy();
        });
      }
      there(from, to);
      back(to, from);
    });
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    return link;
  }

  get port(): number {
    const address = this.#server.address();
    assert(address !== null && typeof address === 'object', 'the server listens on a port');
    return address.port;
  }

  close(): void {
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
  }
}

/** One direction. Returns a function that carries what one socket gets to another one. */
function pathOf({ roundTripMs, mbitPerSecond }: LinkSpeed): (from: Socket, to: Socket) => void {
  const bytesPerMs = (mbitPerSecond * 1000) / 8;
  let freeMs = 0;
  return (from, to) => {
    // Timers of different lengths may overtake each other.
    let sent = Promise.resolve();
    from.on('data', (bytes: Buffer) => {
      const nowMs = performance.now();
      freeMs = Math.max(freeMs, nowMs) + bytes.length / bytesPerMs;
      const waitMs = freeMs - nowMs;
      const arrived = setTimeout(waitMs + roundTripMs / 2);
      sent = sent.then(() => arrived).then(() => void to.write(bytes));
      if (waitMs <= queuedBytes / bytesPerMs) return;
      from.pause();
      void setTimeout(waitMs - queuedBytes / bytesPerMs).then(() => from.resume());
    });
  };
}
