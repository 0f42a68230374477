import { EventEmitter, once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { expect } from 'chai';
import { WebSocket, WebSocketServer } from 'ws';
import { ClientConnection } from '../../src/api/connection.ts';
import { streamRoom } from '../../src/api/stream-room.ts';
import { failure } from '../../src/core/errors.ts';
import { silentLogger } from '../../src/core/logger.ts';
import type { NodeService } from '../../src/node/service.ts';
import { encodeStreamMessage, type StreamRequest } from '../../src/wire/stream.ts';
import { collectGarbage } from '../garbage.ts';
import { type LocalNode, localNode } from './local-node.ts';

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

describe('api: what arrives on a stream', () => {
  let local: LocalNode;
  let service: NodeService;

  before(async () => {
    local = await localNode({}, (own) => (service = own));
  });

  after(() => local.stop());

  /** A stream with a room of 1 MiB, in a turn that never ends. */
  function stream(node = service) {
    const timers = { after: () => () => {}, defer() {} };
    const [socket, room] = [new QuietSocket(), streamRoom(timers, 2 ** 20)];
    const connection = new ClientConnection(socket, node, silentLogger, timers, room);
    const arrive = (bytes: number, event: string, data?: Buffer): void => {
      connection.onBytes(bytes);
      socket.emit(event, data);
    };
    return { socket, room, arrive };
  }

  it('counts with its memory, also if it is thousands of tiny messages that wait', () => {
    const { socket, arrive } = stream();
    const message = Buffer.from(encodeStreamMessage([[1, 'x']]));

    for (let i = 0; i < 5000; i++) arrive(6 + message.length, 'message', message);

    expect(socket.readyState).to.equal(3);
  });

  it('is not kept by a request that waits, whose unread fields may take far more memory than it counts with', async () => {
    const never = new Promise<never>(() => {});
    const waiting = { leader: service.leader, status: () => service.status(), state: () => service.state(), onMessage: () => () => {} };
    const { arrive } = stream({ ...waiting, heartbeat: () => never, readPoint: () => never } as never);
    const send = (request: StreamRequest): WeakRef<object> => {
      const message = Buffer.from(new Uint8Array(encodeStreamMessage([request])).buffer);
      arrive(message.length, 'message', message);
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

    for (let i = 0; i < 100; i++) arrive(6, i % 2 === 0 ? 'pong' : 'ping');

    expect(room.messages.items).to.equal(0);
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
    void new ClientConnection(socket, service, silentLogger, timers, streamRoom(timers), caller);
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
