import { expect } from 'chai';
import { soundStatus } from '../../support/api/sound-status.ts';
import { run } from '../../support/processes/run.ts';
import { fakeNode } from './fake-node.ts';

describe('status --wait', () => {
  it('does not wait for nodes that refuse the token', async () => {
    const node = await fakeNode({ 'GET /v1/status': [401, { code: 'unauthorized', detail: 'this needs a token' }] });

    const { code } = await run('status', '--wait', '1h', ...node.at);
    node.stop();

    expect(code).to.equal(7);
  });
});

describe('status --check', () => {
  it('fails while a member is draining, so that no script stops the next one', async () => {
    const self = { nodeId: 'n1', name: 'node-1', http: 'http://127.0.0.1:1', peer: '', voter: true };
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
    const status = { ...self, ...place, members: [self], partition: { state: 'healthy', reachable: [] }, isDraining: true };
    const node = await fakeNode({ 'GET /v1/status': [200, status] });

    const { code, out, err } = await run('status', '--check', ...node.at).finally(() => node.stop());

    expect(code).to.equal(8);
    expect(out).to.match(/node-1 .* draining/);
    expect(err).to.contain('stop no other node');
  });
});

describe('status --check live|ready', () => {
  it('passes live without a quorum and without a token, and fails ready with the reason', async () => {
    const node = await fakeNode({
      'GET /livez': [200, { status: 'ok' }],
      'GET /readyz': [503, { code: 'unavailable', detail: 'no leader is known' }],
    });

    const live = await run('status', '--check', 'live', ...node.at);
    const ready = await run('status', '--check', 'ready', ...node.at);
    node.stop();

    expect(live).to.include({ code: 0 });
    expect(ready).to.include({ code: 4 });
    expect(ready.err).to.contain('is not ready: no leader is known');
  });

  it('fails with 4 if no node answers in time, and with 2 for another probe', async () => {
    expect(await run('status', '--check', 'live', '--wait', '10ms', '--endpoints', 'http://127.0.0.1:1')).to.include({ code: 4 });
    expect(await run('status', '--check', 'alive')).to.include({ code: 2 });
  });
});
