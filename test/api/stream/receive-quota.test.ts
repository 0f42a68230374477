import { EventEmitter, once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { expect } from 'chai';
import { WebSocket, WebSocketServer } from 'ws';
import { ClientConnection } from '../../../src/api/stream/connection.ts';
import { failure } from '../../../src/core/errors.ts';
import { silentLogger } from '../../../src/core/logger.ts';
import { streamLimitsOf } from '../../../src/intake/stream-limits.ts';
import type { NodeService } from '../../../src/node/service.ts';
import { encodeStreamMessage, type StreamRequest } from '../../../src/wire/stream.ts';
import { type LocalNode, localNode } from '../../support/api/local-node.ts';
import { collectGarbage } from '../../support/garbage.ts';

class QuietSocket extends EventEmitter {
  readonly OPEN = 1;
  readonly bufferedAmount = 0;
  readyState = 1;

  send(): void {}
  ping(): void {}
  close(): void {}

  terminate(): void {
    this.readyState = 3;
  }
}

/** A client's frame with a payload of zeros. */
function frame(flags: number, length: number): Buffer {
  const size =
    length < 126
      ? [0x80 | length]
      : length < 65_536
        ? [0xfe, length >> 8, length]
        : [0xff, 0, 0, 0, 0, 0, length >> 16, length >> 8, length];
  return Buffer.concat([Buffer.from([flags, ...size]), Buffer.alloc(4 + length)]);
}

describe('api: what arrives on a stream', () => {
  let local: LocalNode;
  let service: NodeService;

  before(async () => {
    local = await localNode({}, (own) => (service = own));
  });

  after(() => local.stop());

  /** A stream with a room of 1 MiB, in a turn that never ends. */
  function stream(node = service, logger = silentLogger) {
    const timers = { after: () => () => {}, defer() {} };
    const socket = new QuietSocket();
    const room = streamLimitsOf(timers, 2 ** 20);
    const connection = new ClientConnection(socket, node, logger, timers, room);
    const arrive = (event: 'message' | 'ping' | 'pong', data: Buffer = Buffer.alloc(0)): void => {
      connection.onBytes(frame({ message: 0x82, ping: 0x89, pong: 0x8a }[event], data.length));
      socket.emit(event, data);
    };
    return { socket, room, arrive, connection };
  }

  it('counts with its memory, also if it is thousands of tiny messages that wait', () => {
    const { socket, arrive } = stream();
    const message = Buffer.from(encodeStreamMessage([[1, 'x']]));

    for (let i = 0; i < 5000; i++) arrive('message', message);

    expect(socket.readyState).to.equal(3);
  });

  it('may meet a bug of the node, which is logged, unlike a mistake of the client', async () => {
    const bug = new TypeError('a bug');
    const logged = new Array<unknown>();
    const node = { leader: service.leader, state: () => service.state(), status: () => service.status() };
    const { arrive } = stream(node as never, { ...silentLogger, error: ({ err }) => logged.push(err) });
    node.status = () => {
      throw bug;
    };

    for (const [id, kind] of ['unknown', 'status'].entries()) arrive('message', Buffer.from(encodeStreamMessage([[id + 1, kind]])));
    await new Promise(setImmediate);

    expect(logged).to.deep.equal([bug]);
  });

  it('is not kept by a request that waits, whose unread fields may take far more memory than it counts with', async () => {
    const never = new Promise<never>(() => {});
    const waiting = { leader: service.leader, status: () => service.status(), state: () => service.state(), onMessage: () => () => {} };
    const { arrive } = stream({ ...waiting, heartbeat: () => never, readPoint: () => never } as never);
    const send = (request: StreamRequest): WeakRef<object> => {
      const message = Buffer.from(new Uint8Array(encodeStreamMessage([request])).buffer);
      arrive('message', message);
      return new WeakRef(message.buffer);
    };
    const junk = Buffer.alloc(1);

    const messages = [
      send([1, 'beat', 'a', 0, { junk }]),
      send([2, 'beats', [['a', 0, { junk }]]]),
      send([3, 'claim', 'a', 2 ** 50, 1, 0, null, junk]),
      send([4, 'beat', 'a', 0, {}]),
    ];
    await new Promise(setImmediate);
    collectGarbage();

    // The decoder may keep the last one.
    expect(messages.slice(0, -1).map((message) => message.deref() !== undefined)).to.deep.equal([false, false, false]);
    // Otherwise the requests could be collected with it.
    expect(never).to.be.a('promise');
  });

  it('takes no room for good if it is only pings and pongs, as from a client that watches', () => {
    const { room, arrive } = stream();

    for (let i = 0; i < 100; i++) arrive(i % 2 === 0 ? 'pong' : 'ping');

    expect(room.messages.items).to.equal(0);
  });

  it('counts the fragments of a message, also behind the end of another and between pongs', () => {
    const together = stream();
    const single = stream();
    const fragments = Array.from({ length: 200 }, (_, k) => frame(k === 0 ? 0x02 : 0, 1));

    together.connection.onBytes(Buffer.concat([frame(0x82, 1), ...fragments]));
    for (const fragment of fragments) {
      single.connection.onBytes(Buffer.concat([fragment, frame(0x8a, 0)]));
      single.socket.emit('pong');
    }

    expect([together.socket.readyState, single.socket.readyState]).to.deep.equal([3, 3]);
  });

  it('takes no room once its messages have ended, wherever the chunks end', () => {
    const bytes = Buffer.concat([frame(0x02, 125), frame(0x89, 3), frame(0, 0), frame(0, 126), frame(0x80, 70_000), frame(0x82, 0)]);

    for (const size of [100, 127, 131, 132, 133, 4096, bytes.length]) {
      const { socket, room, connection, arrive } = stream();
      for (let at = 0; at < bytes.length; at += size) connection.onBytes(bytes.subarray(at, at + size));
      arrive('pong');
      expect([room.messages.items, socket.readyState], `chunks of ${size}`).to.deep.equal([0, 1]);
    }
  });

  it('may not be a message in thousands of fragments, which take far more memory than their bytes', async () => {
    const socket = new WebSocket(`${local.base.replace('http', 'ws')}/v1/stream`);
    await once(socket, 'open');

    for (let i = 0; i < 2000; i++) socket.send(Buffer.from([0]), { fin: false });
    socket.send(Buffer.from([0]));

    expect((await once(socket, 'close'))[0]).to.equal(1008);
  });

  it('may be its end, from a client that reads nothing and whose token expires; the stream is closed all the same', async () => {
    const server = new WebSocketServer({ host: '127.0.0.1', port: 0 });
    await once(server, 'listening');
    const address = server.address();
    const client = new WebSocket(`ws://127.0.0.1:${typeof address === 'object' ? address?.port : 0}`);
    client.on('open', () => client.pause()).on('upgrade', ({ socket }) => setImmediate(() => socket.end()));
    const [socket, request] = await new Promise<[WebSocket, IncomingMessage]>((resolve) => {
      server.once('connection', (...both) => resolve(both));
    });
    const due: (() => void)[] = [];
    const timers = { after: (_ms: number, job: () => void) => (due.push(job), () => {}), defer() {} };
    const caller = { id: 'brief', refusalOf: () => (request.socket.readableEnded ? failure('unauthorized', 'expired') : undefined) };
    void new ClientConnection(socket, service, silentLogger, timers, streamLimitsOf(timers), caller);
    socket.emit('pong');
    socket.send(Buffer.alloc(16 * 1024 * 1024));
    await once(request.socket, 'end');

    for (let pings = 0; pings < 2; pings++) due.shift()?.();

    const isClosed = request.socket.destroyed;
    client.terminate();
    server.close();
    expect(isClosed).to.equal(true);
  });
});
