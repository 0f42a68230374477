import { execFile, execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer, type IncomingMessage } from 'node:http';
import { createServer as createSecureServer, type Server } from 'node:https';
import { type AddressInfo, connect, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect } from 'chai';

/** Asks as a forge and as a model. It is a process, because Node.js reads NODE_EXTRA_CA_CERTS only at its start. */
const program = `
  const [source, url] = process.argv.slice(1);
  const [{ ForgeHttp }, { ChatServer }] = await Promise.all(['coding/forge/forge-http.js', 'models/chat-server.js'].map((path) => import(source + path)));
  const { env } = process;
  // As on a busy machine, the server answers the greeting before the client goes on.
  const tls = process.getBuiltinModule('tls');
  tls.connect = new Proxy(tls.connect, {
    apply(connect, self, args) {
      const socket = Reflect.apply(connect, self, args);
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 100);
      return socket;
    },
  });
  const forge = new ForgeHttp(url + '/repos/me/shop', { token: 'forge-secret', env });
  console.log(await forge.get('', { parse: (json) => json.id }).catch((error) => error.constructor.name + ' ' + error.message));
  const reply = await new ChatServer({ baseUrl: new URL(url), key: 'model-secret', env }).complete({}, AbortSignal.timeout(30_000));
  console.log(reply.is, reply.is === 'answer' ? '' : reply.text);`;

describe('executor: a forge and a model behind a proxy @slow', function () {
  this.timeout(60_000);
  let folder = '';
  let port = 0;
  let proxyPort = 0;
  let seen = '';
  let keys: unknown[] = [];
  let server: Server;
  const proxy = createServer().on('connect', ({ url, headers }: IncomingMessage, socket: Socket) => {
    seen += `CONNECT ${url} ${JSON.stringify(headers)}\n`;
    socket.on('error', () => {});
    if (headers['proxy-authorization'] !== `Basic ${btoa('me:p@ss')}`) return void socket.end('HTTP/1.1 403 Forbidden\r\n\r\n');
    socket.write('HTTP/1.1 200 OK\r\n\r\n');
    socket.on('data', (bytes) => (seen += bytes.toString('latin1')));
    socket.pipe(connect(port, '127.0.0.1').on('error', () => {})).pipe(socket);
  });

  async function ask(host: string, password: string, more = {}): Promise<string> {
    const env = { HTTPS_PROXY: `http://me:${password}@127.0.0.1:${proxyPort}`, NODE_EXTRA_CA_CERTS: join(folder, 'pem'), ...more };
    const args = ['--input-type=module', '-e', program, new URL('../../src/', import.meta.url).href, `https://${host}:${port}`];
    seen = '';
    keys = [];
    return (await promisify(execFile)(process.execPath, args, { env })).stdout;
  }

  before(async () => {
    folder = mkdtempSync(join(tmpdir(), 'quorate-proxy-'));
    const made = '-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key -out pem -subj /CN=far';
    const names = '-addext subjectAltName=DNS:far.invalid,IP:127.0.0.1';
    execFileSync('openssl', `req -x509 ${made} ${names}`.split(' '), { cwd: folder, stdio: 'ignore' });
    server = createSecureServer(
      { key: readFileSync(join(folder, 'key')), cert: readFileSync(join(folder, 'pem')) },
      (request, response) => {
        keys.push(request.headers.authorization);
        response.end(JSON.stringify({ id: 7, choices: [{ message: { content: 'Hello.' }, finish_reason: 'stop' }] }));
      },
    );
    await Promise.all([server, proxy].map((each) => once(each.listen(0, '127.0.0.1'), 'listening')));
    [port = 0, proxyPort = 0] = [server, proxy].map((each) => (each.address() as AddressInfo).port);
  });
  after(() => {
    for (const each of [server, proxy]) each.close().closeAllConnections();
    rmSync(folder, { recursive: true });
  });

  it('reach a host that only the proxy knows, and show it no key', async () => {
    expect(await ask('far.invalid', 'p%40ss')).to.equal('7\nanswer \n');
    expect(keys).to.deep.equal(['Bearer forge-secret', 'Bearer model-secret']);
    expect(seen).to.contain(`CONNECT far.invalid:${port}`).and.not.contain('secret');
  });

  it('go around it for a host in NO_PROXY', async () => {
    expect([await ask('127.0.0.1', 'wrong', { NO_PROXY: '127.0.0.0/8' }), seen]).to.deep.equal(['7\nanswer \n', '']);
  });

  it("take the proxy's refusal for an outage, and name no password", async () => {
    const printed = await ask('far.invalid', 'wrong');

    expect(printed)
      .to.match(/^ForgeBusyError .*refuses a tunnel.*403.*\noutage .*refuses a tunnel/)
      .and.not.contain('wrong');
  });

  it('check the name on the certificate', async () => {
    expect((await ask('other.invalid', 'p%40ss')).match(/does not match certificate/g)).to.have.length(2);
    expect(keys).to.deep.equal([]);
  });
});
