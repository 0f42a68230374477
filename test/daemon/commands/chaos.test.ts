import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect } from 'chai';
import { run } from '../../support/processes/run.ts';
import { soundStatus } from '../../support/api/sound-status.ts';

describe('daemon: chaos', function () {
  // The command waits 2 s beyond `--for` for a node's answer.
  this.timeout(30_000);

  it('fails if a node never begins its fault, instead of printing what that has cost @slow', async () => {
    const server = createServer(({ url }, response) => {
      if (url !== '/v1/chaos') response.end(JSON.stringify(url?.startsWith('/v1/status') === true ? status : {}));
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const self = {
      nodeId: 'n1',
      name: 'node-1',
      http: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
      peer: '',
      voter: true,
    };
    const place = {
      ...soundStatus,
      clusterId: 'c',
      version: '1.0.0',
      role: 'leader',
      term: 1,
      leader: self,
      commitIndex: 1,
      appliedIndex: 1,
    };
    const partition = { state: 'healthy', reachable: [] };
    const status = { ...self, ...place, members: [self], partition, chaos: { allowed: true, faults: [] } };

    const { code, out, err } = await run('chaos', 'kill', 'leader', '--for', '1s', '--budget', '100%', '--endpoints', self.http);
    server.close().closeAllConnections();

    expect(code, out + err).to.equal(4);
    expect(err).to.contain('node-1 did not confirm the fault');
    expect(out).to.not.contain('error budget');
  });
});
