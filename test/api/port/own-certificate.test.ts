import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import type { Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect } from 'chai';
import { memberAt } from '../../../daemon/node/roster.ts';
import { askStanding } from '../../../daemon/node/succession.ts';
import { clientServer, closeServer, type Tls } from '../../../src/api/port/client-port.ts';

function certificate(name: string): Tls {
  const key = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-keyout', '-'];
  const pem = execFileSync('openssl', ['req', '-x509', '-subj', `/CN=${name}`, ...key], { stdio: ['ignore', 'pipe', 'ignore'] });
  return { cert: pem, key: pem, clientCa: pem };
}

describe('api: a member that wants the certificate of another node', () => {
  let server: Server;
  let url: string;
  const { signal } = new AbortController();

  before(async () => {
    server = clientServer((_request, response) => response.end(), {}, certificate('ours'));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    url = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  });
  after(() => closeServer(server, 0));

  it('does not count as lost for a promotion if it refuses that', async () => {
    for (const own of [undefined, certificate('theirs')])
      expect(await askStanding(url, () => Promise.resolve(memberAt(url, signal, own)))).to.equal('unclear');
  });
});
