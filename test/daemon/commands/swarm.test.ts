import { expect } from 'chai';
import { type LocalNode, localNode } from '../../support/api/local-node.ts';
import { run } from '../../support/processes/run.ts';

describe('swarm: commands @slow', () => {
  let local: LocalNode;
  let generation: unknown;
  const swarm = (...args: string[]) => run('swarm', ...args, '--endpoints', local.base);
  const call = async (method: string, path: string, body: unknown): Promise<Record<string, unknown>> =>
    (await (await fetch(local.base + path, { method, body: JSON.stringify(body) })).json()) as Record<string, unknown>;

  before(async () => {
    local = await localNode();
    ({ generation } = await call('PUT', '/v1/agents/ruby', { capabilities: ['x'], swarms: ['red/team', 'blue'] }));
    await call('PUT', '/v1/agents/sapphire', { capabilities: ['x'], swarms: ['blue'] });
  });
  after(() => local.stop());

  it('lists the swarms with the number of their agents', async () => {
    const { out } = await swarm('list');

    expect(out).to.match(/blue\W+2\W+2\W+red\/team\W+1\W+1\W/);
  });

  it('lists the agents of one swarm only', async () => {
    const { out } = await swarm('members', 'red/team');

    expect(out).to.contain('ruby').and.not.to.contain('sapphire');
  });

  it('broadcasts JSON to the agents of one swarm, and says how many got it', async () => {
    const { out } = await swarm('broadcast', 'red/team', '{"pause":true}');
    const { commands } = await call('POST', '/v1/agents/ruby/heartbeat', { generation });

    expect(out).to.equal('delivered to 1 of 1 reachable agents\n');
    expect(commands).to.deep.equal([{ type: 'message', swarm: 'red/team', message: { pause: true } }]);
  });
});
