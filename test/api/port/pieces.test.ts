import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import type { IncomingMessage, RequestListener, Server } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { Duplex } from 'node:stream';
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
  async function prepare(texts: readonly string[]): Promise<{ readonly send: () => void; readonly closed: Promise<unknown> }> {
    const socket = connect((server.address() as AddressInfo).port, '127.0.0.1').on('error', () => {});
    const records: Buffer[] = [];
    let write = (chunk: Buffer): unknown => socket.write(chunk);
    const wire = new Duplex({ read() {}, write: (chunk: Buffer, _encoding, done) => done(void write(chunk)) });
    socket.on('data', (chunk) => wire.push(chunk));
    const secure = connectSecurely({ socket: wire, rejectUnauthorized: false });
    await once(server, 'secureConnection');
    write = (chunk) => records.push(chunk);
    for (const text of texts) await new Promise((resolve) => secure.write(text, resolve));
    return { send: () => void socket.write(Buffer.concat(records)), closed: new Promise((resolve) => socket.once('close', resolve)) };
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

  for (const [what, byte, event] of [
    ['empty lines', '\n', 'request'],
    ['no HTTP', '\x01', 'clientError'],
  ] as const)
    it(`are read in several turns of the event loop if they are ${what}`, async () => {
      await listen((_request, response) => response.end());
      server.on('clientError', refuseBroken);
      const clients = [];
      for (let k = 0; k < 20; k++) clients.push(await prepare([...repeated(2700, byte), get('Connection: close\r\n')]));
      const seen = new Set<unknown>();
      const inFirstTurn = new Promise((resolve) => server.once(event, () => setImmediate(() => resolve(seen.size))));
      server.on(event, (first: unknown, second: unknown) => seen.add(event === 'request' ? first : second));

      for (const { send } of clients) send();
      await Promise.all(clients.map(({ closed }) => closed));

      expect(await inFirstTurn).to.be.at.most(14);
      expect(seen.size).to.equal(20);
    });
});
