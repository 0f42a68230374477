import { expect } from 'chai';
import { json, until } from '../../support/polling.ts';
import { inProcess, type Outcome, servedCommand } from '../../support/processes/executable.ts';
import { ProcessCluster } from '../../support/processes/process-cluster.ts';

describe('end to end: published values in a split @soak', function () {
  this.timeout(120_000);
  let cluster: ProcessCluster;

  before(async () => {
    cluster = await ProcessCluster.up(4);
  });

  after(() => cluster.down());

  const at = (node: number, line: string): Promise<Outcome> =>
    inProcess('--endpoints', cluster.endpoints[node - 1] ?? '', '--no-learn-voters', ...line.split(' '));
  const shows = (node: number, values: object): Promise<true> =>
    until(`node ${node} to show ${JSON.stringify(values)}`, async () => {
      const agent = await json(`${cluster.endpoints[node - 1]}/v1/agents/a?consistency=local`);
      return JSON.stringify(agent?.['values']) === JSON.stringify(values) || undefined;
    });

  it('spread on both sides without a leader, and merge at the heal', async () => {
    await servedCommand('--endpoints', cluster.endpoints.join(), 'agent', 'register', 'a', '--ttl', '5m', '--labels', 'zone=eu');
    await at(1, 'agent heartbeat a --set gpu=old --set tmp=old');
    for (const node of [2, 3, 4]) await shows(node, { gpu: 'old', tmp: 'old' });
    expect((await inProcess('dev', 'partition', '1,2/3,4', '--dir', cluster.directory)).code).to.equal(0);

    const left = await at(1, 'agent heartbeat a --set gpu=busy --set left=1 --set tmp=');
    const right = await at(3, 'agent heartbeat a --set gpu=free --set right=1');
    await shows(2, { gpu: 'busy', left: '1' });
    await shows(4, { gpu: 'free', right: '1', tmp: 'old' });
    const query = await at(2, 'agent query --where gpu=busy --where zone=eu');
    await inProcess('dev', 'heal', '--dir', cluster.directory);

    expect([left.code, right.code, query.code]).to.deep.equal([0, 0, 0]);
    expect(query.stdout).to.include('gpu=busy,left=1');
    expect(query.stderr).to.include('No leader answers');
    for (const node of [1, 2, 3, 4]) await shows(node, { gpu: 'free', left: '1', right: '1' });
  });
});
