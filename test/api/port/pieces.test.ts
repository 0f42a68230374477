import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import type { IncomingMessage, RequestListener, Server } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { Duplex } from 'node:stream';
import { text as textOf } from 'node:stream/consumers';
import { connect as connectSecurely } from 'node:tls';
import { expect } from 'chai';
import { clientServer, closeServer, refuseBroken } from '../../../src/api/port/client-port.ts';

describe('api: bytes that arrive in many records of TLS', () => {
  let server: Server;
  let pem: Buffer;

  before(() => {
    const key = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-keyout', '-'];
    pem = execFileSync('openssl', ['req', '-x509', '-subj', '/CN=test', ...key], { stdio: ['ignore', 'pipe', 'ignore'] });
  });
  afterEach(() => closeServer(server, 0));

  async function listen(handler: RequestListener, limits: Parameters<typeof clientServer>[1] = {}): Promise<void> {
    server = clientServer(handler, limits, { cert: pem, key: pem, clientCa: undefined });
    await once(server.listen(0, '127.0.0.1'), 'listening');
  }

  /** Connects, and encrypts each text as a record of its own. The returned function sends them all at once. */
  async function prepare(texts: readonly string[], localAddress = '127.0.0.1') {
    const socket = connect({ port: (server.address() as AddressInfo).port, host: '127.0.0.1', localAddress }).on('error', () => {});
    const records: Buffer[] = [];
    let write = (chunk: Buffer): unknown => socket.write(chunk);
    const wire = new Duplex({ read() {}, write: (chunk: Buffer, _encoding, done) => done(void write(chunk)) });
    socket.on('data', (chunk) => wire.push(chunk));
    const secure = connectSecurely({ socket: wire, rejectUnauthorized: false });
    let said = '';
    secure.on('data', (chunk) => (said += String(chunk)));
    await once(server, 'secureConnection');
    write = (chunk) => records.push(chunk);
    for (const text of texts) await new Promise((resolve) => secure.write(text, resolve));
    const closed = new Promise<string>((resolve) => socket.once('close', () => setImmediate(() => resolve(said))));
    return { send: () => void socket.write(Buffer.concat(records)), closed };
  }

  /** Sends each text as a record, and returns the server's answer once it closes the connection. */
  async function say(texts: readonly string[], localAddress?: string): Promise<string> {
    const { send, closed } = await prepare(texts, localAddress);
    send();
    return await closed;
  }

  const repeated = (count: number, text: string): string[] => Array.from({ length: count }, () => text);
  const get = (fields = ''): string => `GET / HTTP/1.1\r\nHost: x\r\n${fields}\r\n`;

  for (const [what, head] of [
    ['a body', get('Content-Length: 16000\r\n')],
    ['what follows an upgrade', get('Connection: Upgrade\r\nUpgrade: websocket\r\n')],
  ] as const)
    it(`close their connection if they are ${what} that no one reads, and there is no room for them`, async () => {
      await listen(() => {}, { waitingBytes: 100_000 });
      server.on('upgrade', () => {});
      const { send, closed } = await prepare([head, ...repeated(1000, 'x')]);

      send();

      await closed;
    });

  it('take no room once they are read', async () => {
    await listen(() => {}, { waitingBytes: 100_000 });
    const { send } = await prepare([get('Content-Length: 1000\r\n'), ...repeated(1000, 'x')]);
    const length = new Promise((resolve) =>
      server.once('request', (request: IncomingMessage) => {
        let read = 0;
        request.on('data', (chunk: Buffer) => (read += chunk.length)).on('close', () => resolve(read));
      }),
    );

    send();

    expect(await length).to.equal(1000);
  });

  /** Twenty clients send 2,700 records of this byte each. Resolves to the server's events in its first turn, and in all. */
  async function flood(byte: string, event: string): Promise<{ inFirstTurn: number; inAll: number }> {
    await listen((_request, response) => response.end());
    server.on('clientError', refuseBroken);
    const clients = [];
    for (let k = 0; k < 20; k++) clients.push(await prepare([...repeated(2700, byte), get('Connection: close\r\n')]));
    let count = 0;
    const inFirstTurn = new Promise<number>((resolve) => server.once(event, () => setImmediate(() => resolve(count))));
    server.on(event, () => count++);

    for (const { send } of clients) send();
    await Promise.all(clients.map(({ closed }) => closed));

    return { inFirstTurn: await inFirstTurn, inAll: count };
  }

  it('are read in several turns of the event loop if they are empty lines', async () => {
    const { inFirstTurn, inAll } = await flood('\n', 'request');

    expect(inFirstTurn).to.be.at.most(14);
    expect(inAll).to.equal(20);
  });

  // Node.js 26.10 makes an error of each record, even after the connection is closed. 26.15 drops the rest by itself.
  it('cause a limited number of errors in one turn if they are no HTTP', async () => {
    const { inFirstTurn, inAll } = await flood('\x01', 'clientError');

    expect(inFirstTurn).to.be.at.most(14 * 2701);
    expect(inAll).to.be.at.least(20);
  });

  // Each chunk has a record of its own, because Node.js 26.15 joins the chunks that it reads together.
  describe('and are tiny chunks', () => {
    const chunked = 'Transfer-Encoding: chunked\r\n';
    const tiny = '1\r\na\r\n';
    const end = '0\r\n\r\n';
    const close = 'Connection: close\r\n';
    const noPools = { sharedChunks: 0, ownChunks: 0 };

    for (const [count, limits, isServed] of [
      [4000, { sharedChunks: 0 }, true],
      [40_000, { sharedChunks: 1000 }, false],
      [60_000, {}, true],
      [3000, { sharedChunks: 0, ownChunks: 1000 }, false],
      [8, noPools, true],
    ] as const)
      it(`${isServed ? 'leave their connection open' : 'close their connection'} if ${count} are a body that no one wants`, async () => {
        await listen((request, response) => response.end(`${request.headers.connection}.`), limits);

        const said = await say([get(chunked), ...repeated(count, tiny), end, get(close)]);

        expect(said.includes('close.')).to.equal(isServed);
      });

    it('never pass for a complete body after some were dropped', async () => {
      const bodies: Promise<string>[] = [];
      await listen((request) => bodies.push(textOf(request).catch(() => 'broken')), noPools);

      await say([get(chunked), ...repeated(12, tiny), `40\r\n${'b'.repeat(64)}\r\n${end}`]);

      expect(await Promise.all(bodies)).to.deep.equal(['broken']);
    });

    it('are taken from one address while another floods the server with them', async () => {
      await listen((request, response) => request.resume().on('end', () => response.end('done')), { sharedChunks: 0, ownChunks: 1000 });
      const bodyOf = (count: number): string[] => [get(chunked + close), ...repeated(count, tiny), end];

      expect(await say(bodyOf(3000), '127.0.0.2')).to.equal('');
      expect(await say(bodyOf(200))).to.include('done');
    });

    for (const [what, next] of [
      ['nothing', ''],
      ['an upgrade', get('Connection: Upgrade\r\nUpgrade: x\r\n')],
    ])
      it(`are skipped on a closed connection, with ${what} behind them, but not on the next`, async () => {
        let pushed = 0;
        await listen((request, response) => {
          const push = request.push.bind(request);
          request.push = (chunk: unknown) => ++pushed > 0 && push(chunk);
          textOf(request).then(
            (body) => response.end(`${body}.`),
            () => {},
          );
        }, noPools);
        const closed = new Promise((resolve) => server.once('secureConnection', (socket: Duplex) => socket.once('close', resolve)));

        await say([get(chunked), ...repeated(12, tiny), `${tiny.repeat(1000)}${end}${next}`]);
        await closed;

        expect(pushed).to.be.below(20);
        expect(await say([get(`Content-Length: 9\r\n${close}`), 'nine here'])).to.include('nine here.');
      });
  });
});
