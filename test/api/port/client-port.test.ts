import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import type { IncomingMessage, Server } from 'node:http';
import { connect, type Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { text as textOf } from 'node:stream/consumers';
import { expect } from 'chai';
import { clientServer, closeServer, connectionsOfAddress, connectionsWithin, refuseBroken } from '../../../src/api/port/client-port.ts';
import { sourceOf } from '../../../src/api/port/source.ts';

describe('api: clients that misbehave', () => {
  let server: Server | undefined;
  let sockets: Socket[] = [];

  afterEach(async () => {
    for (const socket of sockets) socket.destroy();
    sockets = [];
    if (server !== undefined) await closeServer(server, 0);
  });

  /** Starts a server that answers requests only when the test lets it. */
  async function listen(limits: Partial<Parameters<typeof clientServer>[1]> = {}): Promise<() => void> {
    const answers: (() => void)[] = [];
    server = clientServer((_request, response) => answers.push(() => response.end('done')), {
      requestMs: 60_000,
      headersMs: 60_000,
      silenceMs: 60_000,
      connections: 10,
      checkMs: 10,
      ...limits,
    });
    server.on('clientError', refuseBroken);
    await new Promise<void>((resolve) => server?.listen(0, '127.0.0.1', resolve));
    return () => {
      for (const answer of answers) answer();
    };
  }

  /** Sends bytes and returns the server's answer once it closes the connection. */
  async function say(bytes: string, localAddress = '127.0.0.1'): Promise<string> {
    const address = server?.address();
    const port = typeof address === 'object' ? (address?.port ?? 0) : 0;
    const socket = connect({ port, host: '127.0.0.1', localAddress });
    sockets.push(socket);
    socket.write(bytes);
    let text = '';
    for await (const chunk of socket) text += String(chunk);
    return text;
  }

  it('makes one error for all writes that wait when it closes a connection', async () => {
    await listen();
    const asked = once(server as Server, 'request');
    const said = say('GET / HTTP/1.1\r\nHost: x\r\n\r\n');
    const [{ socket }] = (await asked) as [IncomingMessage];
    socket.cork();
    const writes = Array.from({ length: 100 }, () => new Promise((resolve) => socket.write('x', resolve)));

    socket.destroy();

    expect(new Set(await Promise.all(writes)).size).to.equal(1);
    expect(await said).to.equal('');
  });

  const head = 'POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 9\r\n';

  const cases: readonly (readonly [string, string, RegExp])[] = [
    ['a body that never ends', `${head}\r\n{"a"`, /^HTTP\/1.1 408 .*"code":"timeout"/s],
    ['headers that never end', head, /^HTTP\/1.1 408 .*"code":"timeout"/s],
    ['headers of 20 KiB', `${head}X: ${'x'.repeat(20_000)}\r\n\r\n`, /^HTTP\/1.1 431 .*"code":"too_large"/s],
    ['129 headers', `${head}Connection: close\r\n${'X: x\r\n'.repeat(126)}\r\n`, /^HTTP\/1.1 431 .*more than 128 headers/s],
    ['a query of 129 fields', `GET /?${'a&'.repeat(128)}a HTTP/1.1\r\n\r\n`, /^HTTP\/1.1 400 .*more than 128 fields/s],
    ['a request without a host', 'GET / HTTP/1.1\r\n\r\n', /^HTTP\/1.1 400 .*"code":"invalid_argument"/s],
    ['what is no HTTP', 'hello\r\n\r\n', /^HTTP\/1.1 400 .*"code":"invalid_argument"/s],
  ];
  for (const [what, bytes, answer] of cases) {
    it(`answers ${what} with a problem, and closes`, async () => {
      await listen(what.includes('never end') ? { requestMs: 50, headersMs: 50 } : {});

      const said = await say(bytes);

      expect(said).to.match(answer);
      expect(said).to.include('application/problem+json');
    });
  }

  it('serves a request that offers another protocol as if it had not', async () => {
    server = clientServer((request, response) => {
      void textOf(request).then((body) => response.end(`${request.method} ${request.url} ${body}.`));
    });
    const port = server;
    server.on('upgrade', (_request: IncomingMessage, socket: Duplex) => socket.destroy());
    await new Promise<void>((resolve) => port.listen(0, '127.0.0.1', resolve));
    const offer = 'Connection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\nHTTP2-Settings: AAEAAEAAAAIAAAABAAMAAABkAAQBAAAAAAUAAEAA\r\n';
    const next = 'GET /b HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n';
    server.once('request', (_request, response) => response.once('close', () => sockets.at(-1)?.write(next)));

    const said = await say(`POST /a HTTP/1.1\r\nHost: x\r\n${offer}Content-Length: 4\r\n\r\nbody`);

    expect(said.match(/(GET|POST) .*?\./g)).to.deep.equal(['POST /a body.', 'GET /b .']);
  });

  async function listenWithTls(handshakeMs: number): Promise<Server> {
    const made = ['-newkey', 'ed25519', '-nodes', '-keyout', '-', '-subj', '/CN=x'];
    const pem = execFileSync('openssl', ['req', '-x509', ...made], { stdio: 'pipe' });
    server = clientServer(() => {}, { handshakeMs }, { cert: pem, key: pem, clientCa: undefined });
    server.on('clientError', refuseBroken);
    await new Promise<void>((resolve) => server?.listen(0, '127.0.0.1', resolve));
    return server;
  }

  it('does not wait for a TLS handshake when it closes', async () => {
    const own = await listenWithTls(600_000);
    const said = say('');
    await once(own, 'connection');

    await closeServer(own, 0);

    expect(await said).to.equal('');
  });

  it('does not wait for a connection that is changing its protocol when it closes', async () => {
    const own = (server = clientServer(() => {}));
    await once(own.listen(0, '127.0.0.1'), 'listening');
    const said = say('GET / HTTP/1.1\r\nHost: x\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n');
    await once(own, 'upgrade');

    await closeServer(own, 0);

    expect(await said).to.equal('');
  });

  it('closes a connection whose TLS handshake never ends', async () => {
    await listenWithTls(20);

    expect(await Promise.all([say(''), say('\u0016\u0003\u0001')])).to.deep.equal(['', '']);
  });

  it('closes a connection that is silent for too long', async () => {
    await listen({ silenceMs: 50 });

    expect(await say('')).to.equal('');
  });

  it('never answers an earlier request with the error of a later one', async () => {
    await listen();

    expect(await say('GET /waits HTTP/1.1\r\nHost: x\r\n\r\nhello\r\n\r\n')).to.equal('');
  });

  it('serves a waiting request in a later turn, also if each is answered at once', async () => {
    const order: string[] = [];
    server = clientServer((_request, response) => {
      order.push('served');
      setImmediate(() => order.push('turn'));
      response.end('done');
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');

    await say(`${'GET / HTTP/1.1\r\nHost: x\r\n\r\n'.repeat(3)}GET / HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n`);

    expect(order.join(' ')).to.match(/^served turn served turn served turn served/);
  });

  it('serves a target in absolute form, unless its host is longer than a host name', async () => {
    server = clientServer((_request, response) => response.end('done'));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const long = 'x'.repeat(300);

    const said = await Promise.all(
      [`http://x/${long}`, `http://x?${long}`, `//${long}`, `http://${long}/`, `HTTPS://u@${long}`].map((target) =>
        say(`GET ${target} HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n`),
      ),
    );

    expect(said.map((text) => text.slice(9, 12))).to.deep.equal(['200', '200', '200', '400', '400']);
  });

  it('serves the requests of one connection one after the other', async () => {
    let open = 0;
    let most = 0;
    server = clientServer((_request, response) => {
      most = Math.max(most, ++open);
      setImmediate(() => {
        open--;
        response.end('done');
      });
    });
    await new Promise<void>((resolve) => server?.listen(0, '127.0.0.1', resolve));
    const request = 'POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\n';

    const said = await say(`${`${request}\r\n{}`.repeat(32)}${request}Connection: close\r\n\r\n{}`);

    expect(most).to.equal(1);
    expect(said.match(/done/g)).to.have.length(33);
  });

  for (const [when, answerIn] of [
    ['at once', (answer: () => void): void => answer()],
    ['later', setImmediate],
  ] as const)
    it(`serves no request after the last answer of its connection, given ${when}`, async () => {
      const served: (string | undefined)[] = [];
      server = clientServer(({ url }, response) => {
        served.push(url);
        answerIn(() => response.writeHead(200, { connection: 'close' }).end('done'));
      });
      await new Promise<void>((resolve) => server?.listen(0, '127.0.0.1', resolve));

      await say('GET /a HTTP/1.1\r\nHost: x\r\n\r\nGET /b HTTP/1.1\r\nHost: x\r\n\r\n');

      expect(served).to.deep.equal(['/a']);
    });

  for (const [what, headers] of [
    ['requests', 'Host: x\r\n'],
    ['requests without a host', ''],
    ['requests with an unknown expectation', 'Host: x\r\nExpect: x\r\n'],
  ]) {
    it(`closes a connection with too many waiting ${what}, and does not read the rest of the packet`, async () => {
      await listen();
      let count = 0;
      for (const event of ['request', 'checkExpectation']) server?.on(event, () => count++);

      const said = await say(`GET / HTTP/1.1\r\nHost: x\r\n\r\n${`GET / HTTP/1.1\r\n${headers}\r\n`.repeat(1000)}`).catch(() => '');

      expect(said).to.equal('');
      expect(count).to.equal(34);
    });
  }

  for (const [what, rest] of [
    ['headers', `X: ${'x'.repeat(10_000)}\r\n\r\n`],
    ['bodies', `Content-Length: 10000\r\n\r\n${'x'.repeat(10_000)}`],
  ])
    it(`closes a connection whose waiting ${what} have no room, and frees what it held`, async () => {
      server = clientServer((request, response) => request.url === '/wait' || response.end('done'), {
        waitingBytes: 100_000,
        silenceMs: 1000,
      });
      let count = 0;
      server.on('request', () => count++);
      const closed = new Promise((resolve) => server?.once('connection', (socket: Socket) => socket.once('close', resolve)));
      await new Promise<void>((resolve) => server?.listen(0, '127.0.0.1', resolve));
      const get = ' HTTP/1.1\r\nHost: x\r\n';
      const large = `POST / HTTP/1.1\r\nHost: x\r\n${rest}`;

      await say(`GET /wait${get}\r\n${large.repeat(32)}`).catch(() => '');
      await closed;

      expect(count).to.be.within(5, 8);
      expect((await say(`GET /${get}\r\n${large.repeat(3)}GET /${get}Connection: close\r\n\r\n`)).match(/done/g)).to.have.length(5);
    });

  it('takes no more connections than it may', async () => {
    await listen({ connections: 1 });
    const first = say('GET / HTTP/1.1\r\nHost: x\r\n\r\n');
    await new Promise((resolve) => server?.once('request', resolve));

    expect(await say('GET / HTTP/1.1\r\nHost: x\r\n\r\n').catch(() => 'reset')).to.be.oneOf(['', 'reset']);
    sockets[0]?.destroy();
    await first.catch(() => {});
  });

  it('keeps connections for other addresses when one takes all that it may have', async () => {
    const answer = await listen({ connections: 4 });
    const request = 'GET / HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n';
    const served = Array.from({ length: 3 }, () => say(request));
    for (let count = 0; count < 3; count++) await new Promise((resolve) => server?.once('request', resolve));

    const refused = await say(request).catch(() => '');
    const other = say(request, '127.0.0.2');
    await new Promise((resolve) => server?.once('request', resolve));
    answer();

    expect(refused).to.equal('');
    expect(await Promise.all([...served, other])).to.satisfy((texts: string[]) => texts.every((text) => text.endsWith('done')));
  });

  it('takes all addresses of one IPv6 network for one client', () => {
    const network = ['2001:db8:0:7::1', '2001:db8:0:7:ffff:1:2:3', '2001:db8::7:0:0:0:9'].map(sourceOf);

    expect(new Set(network)).to.deep.equal(new Set(['2001:db8:0:7']));
    expect(['2001:db8:0:8::1', '::1', 'fe80::1%eth0'].map(sourceOf)).to.deep.equal(['2001:db8:0:8', '0:0:0:0', 'fe80:0:0:0']);
    expect(['10.0.0.1', '::ffff:10.0.0.1', undefined].map(sourceOf)).to.deep.equal(['10.0.0.1', '::ffff:10.0.0.1', '']);
  });

  it('leaves the process files for its store and peers', () => {
    expect([100, 300, 1024, 4096].map(connectionsWithin)).to.deep.equal([16, 112, 691, 3148]);
    expect([20_000, 65_536, Infinity].map(connectionsWithin)).to.deep.equal([17_824, 63_360, Infinity]);
  });

  it('lets one address have neither all connections, nor more than the heap holds', () => {
    expect([1, 1600, 63_360, Infinity].map((all) => connectionsOfAddress(all, 2 ** 32))).to.deep.equal([1, 1500, 59_400, 65_536]);
    expect(connectionsOfAddress(Infinity, 2 ** 28)).to.equal(15_360);
  });

  it('lets an answer out before it closes', async () => {
    const answer = await listen();
    const waiting = say('GET / HTTP/1.1\r\nHost: x\r\n\r\n');
    await new Promise((resolve) => server?.once('request', resolve));

    const closed = closeServer(server as Server, 60_000);
    answer();
    await closed;

    expect(await waiting).to.match(/done$/);
  });
});
