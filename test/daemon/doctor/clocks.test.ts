import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { soundStatus } from '../../support/api/sound-status.ts';
import { run } from '../../support/processes/run.ts';

describe('daemon: clocks of a cluster', () => {
  it('are compared also at a node that only --ca makes trusted', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'quorate-clocks-'));
    const cert = join(directory, 'cert.pem');
    const key = join(directory, 'key.pem');
    const made = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-keyout', key, '-out', cert];
    execFileSync('openssl', ['req', '-x509', ...made, '-subj', '/CN=n', '-addext', 'subjectAltName=IP:127.0.0.1'], { stdio: 'ignore' });
    const server = createServer({ cert: readFileSync(cert), key: readFileSync(key) }).listen(0, '127.0.0.1');
    await once(server, 'listening');
    const member = { nodeId: 'n', name: 'n', http: `https://127.0.0.1:${(server.address() as AddressInfo).port}`, peer: '', voter: true };
    const raft = { role: 'leader', term: 1, leader: member, commitIndex: 1, appliedIndex: 1, members: [member] };
    const status = {
      ...soundStatus,
      ...member,
      ...raft,
      clusterId: 'c',
      version: '1.0.0',
      partition: { state: 'healthy', reachable: ['n'] },
    };
    server.on('request', ({ url = '' }, response) => {
      response.writeHead(['/v1/status', '/livez'].includes(url) ? 200 : 404, { date: new Date(0).toUTCString() });
      response.end(JSON.stringify(status));
    });

    const { out } = await run('doctor', '--endpoints', member.http, '--ca', cert);
    server.close().closeAllConnections();
    rmSync(directory, { recursive: true });

    expect(out).to.match(/^no +clocks +n is \d+ s behind/m);
  }).timeout(20_000);
});
