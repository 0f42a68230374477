import { execFile, execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempDisposableSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { createSecureServer } from 'node:http2';
import type { AddressInfo, Server, Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { localNode } from '../support/api/local-node.ts';

const library = new URL('../../src/quorate.js', import.meta.url).href;

/** The output of a program with a `client` of this endpoint. Node.js reads the variables only at its start. */
async function outputOf(program: string, endpoint: string, env: NodeJS.ProcessEnv): Promise<string> {
  const whole = `
    import { createClient } from '${library}';
    await using client = createClient({ endpoints: ['${endpoint}'], token: 'secret', learnVoters: false });
    ${program}`;
  return (await promisify(execFile)(process.execPath, ['--input-type=module', '--eval', whole], { env })).stdout.trim();
}

async function portOf(server: Server): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
}

describe('api: the connections of the library', () => {
  it('go around the proxy of the environment', async () => {
    const node = await localNode();
    let connections = 0;
    await using proxy = createServer().on('connection', (socket) => {
      connections++;
      socket.destroy();
    });
    const env = { NODE_USE_ENV_PROXY: '1', HTTP_PROXY: `http://127.0.0.1:${await portOf(proxy)}` };

    const program = "await client.kv.put('key', ''); console.log((await client.status()).role)";
    const output = await outputOf(program, node.base, env).finally(() => node.stop());

    expect({ output, connections }).to.deep.equal({ output: 'leader', connections: 0 });
  });

  it('are replaced after one has fallen silent, at a balancer that offers HTTP/2', async () => {
    using folder = mkdtempDisposableSync(join(tmpdir(), 'quorate-h2-'));
    const key = join(folder.path, 'key.pem');
    const cert = join(folder.path, 'cert.pem');
    const request = 'req -x509 -newkey ed25519 -nodes -subj /CN=balancer -addext subjectAltName=IP:127.0.0.1';
    execFileSync('openssl', [...request.split(' '), '-keyout', key, '-out', cert], { stdio: 'ignore' });
    const sockets: Socket[] = [];
    const silent = new Set<number | undefined>();
    let answers = 0;
    const balancer = createSecureServer({ key: readFileSync(key), cert: readFileSync(cert), allowHTTP1: true }, ({ socket }, answer) => {
      if (silent.has(socket.remotePort)) return;
      answer.end('{"name":"answered"}');
      if (++answers === 3) for (const { remotePort } of sockets) silent.add(remotePort);
    }).on('secureConnection', (socket) => sockets.push(socket));
    const program = `
      const ask = (timeoutMs) => client.queues.get('any', { timeoutMs }).then(({ name }) => name, ({ code }) => code);
      await Promise.all([ask(), ask(), ask()]);
      console.log(await ask(200), await ask());`;

    const output = await outputOf(program, `https://127.0.0.1:${await portOf(balancer)}`, { NODE_EXTRA_CA_CERTS: cert });
    balancer.close();
    for (const socket of sockets) socket.destroy();

    expect(output).to.equal('timeout answered');
  });
});
