import { expect } from 'chai';
import { setTimeout as delay } from 'node:timers/promises';
import { createWorker, QuorateClient } from '../../../src/client/index.ts';
import { json, until } from '../../support/polling.ts';
import { inProcess, type Outcome, servedCommand } from '../../support/processes/executable.ts';
import { ProcessCluster } from '../../support/processes/process-cluster.ts';

describe('end to end: what the registry shows through splits and restarts', function () {
  this.timeout(120_000);
  let cluster: ProcessCluster;

  before(async () => {
    cluster = await ProcessCluster.up(4, '--no-guard-membership');
  });

  afterEach(async () => {
    await dev('heal');
    for (const node of [1, 2, 3, 4]) if (node !== 3 || !isRemoved) await served(node, 'kv', 'list');
  });

  after(() => cluster.down());

  let isRemoved = false;
  const flagsFor = (node: number): string[] => ['--endpoints', cluster.endpoints[node - 1] ?? '', '--no-learn-voters'];
  const at = (node: number, ...args: string[]): Promise<Outcome> => inProcess(...flagsFor(node), ...args);
  const served = (node: number, ...args: string[]): Promise<Outcome> => servedCommand(...flagsFor(node), ...args);
  const dev = (...args: string[]): Promise<Outcome> => inProcess('dev', ...args, '--dir', cluster.directory);
  const shown = (node: number, agent: string) => json(`${cluster.endpoints[node - 1]}/v1/agents/${agent}?consistency=local`);
  const cutOff = (node: number): Promise<true> =>
    until(
      `node ${node} to have no majority`,
      async () => (await json(`${cluster.endpoints[node - 1]}/v1/agents`))?.['code'] === 'no_quorum' || undefined,
    );

  it('answers without a majority and says so, and keeps an idle worker available', async () => {
    await served(1, 'agent', 'register', 'box', '--capabilities', 'gpu,ssd', '--swarms', 'farm', '--ttl', '5m');
    const client = new QuorateClient({ endpoints: cluster.endpoints.slice(0, 2) });
    const worker = createWorker({ client, agent: { id: 'idle' }, onError() {} });
    worker.onTask('work', async () => 'done');
    await worker.start();
    await dev('partition', '1,2/3,4');
    await cutOff(1);

    const lines = [
      ['agent', 'query', '--all', 'gpu, ssd'],
      ['agent', 'get', 'box'],
      ['swarm', 'members', 'farm'],
      ['swarm', 'list'],
      ['explain', 'agent', 'box'],
    ];
    const answers = await Promise.all(lines.map((line) => at(1, ...line)));
    const strict = await at(1, 'agent', 'query', '--all', 'gpu', '--consistency', 'linearizable');
    const statuses = new Set<unknown>();
    for (let look = 0; look < 30; look++, await delay(100)) statuses.add((await shown(1, 'idle'))?.['status']);
    await dev('heal');
    await worker.drain();
    client.close();

    for (const { code, stdout, stderr } of answers) expect(`${code} ${stderr} ${stdout}`).to.match(/^0 No leader answers.*(box|farm)/s);
    expect(strict.code).to.equal(4);
    expect([...statuses]).to.deep.equal(['available']);
  });

  it('shows the true last sign of a silent agent after a change of the leader, and after a restart @soak', async () => {
    await served(1, 'agent', 'register', 'silent', '--ttl', '5m');
    await served(1, 'agent', 'heartbeat', 'silent');
    const heardMs = Date.now();
    await delay(3000);

    await served(1, 'member', 'transfer-leader');
    await cluster.dev('kill', 4);
    await cluster.dev('restart', 4);
    await served(4, 'kv', 'list');

    for (const node of [1, 2, 3, 4]) {
      const silenceMs = Date.now() - heardMs;
      expect((await shown(node, 'silent'))?.['lastSeenMs'], `node ${node}`).to.be.above(silenceMs - 1000);
    }
  });

  it("says that it can't know an agent that it has yet to apply again after a restart @soak", async () => {
    await served(4, 'agent', 'register', 'last', '--ttl', '5m');
    await dev('partition', '1,2,3/4');
    await cluster.dev('kill', 4);
    await cluster.dev('restart', 4);
    await cutOff(4);

    const answers = [await at(4, 'agent', 'heartbeat', 'last', '--set', 'gpu=free'), await at(4, 'agent', 'get', 'last')];

    for (const { code, stderr } of answers) expect(`${code} ${stderr}`).to.match(/^0 |^4 .*can't know/s);
  });

  it('keeps the later of two concurrent values when its node is removed @soak', async () => {
    const shows = (gpu: string, nodes: readonly number[]): Promise<true> =>
      until(`gpu=${gpu}`, async () => {
        const agents = await Promise.all(nodes.map((node) => shown(node, 'box')));
        return agents.every((agent) => JSON.stringify(agent?.['values']) === JSON.stringify({ gpu })) || undefined;
      });
    await served(1, 'agent', 'register', 'box', '--ttl', '5m');
    await served(3, 'kv', 'list');
    await dev('partition', '1,2/3,4');
    await at(1, 'agent', 'heartbeat', 'box', '--set', 'gpu=free');
    await at(3, 'agent', 'heartbeat', 'box', '--set', 'gpu=busy');
    await dev('heal');
    await shows('busy', [1, 2, 3, 4]);

    isRemoved = true;
    const removal = await served(1, 'member', 'remove', 'node-3');
    for (const node of [1, 2, 4]) await served(node, 'kv', 'list');

    expect(removal.code, removal.stderr).to.equal(0);
    for (const node of [1, 2, 4]) expect((await shown(node, 'box'))?.['values']).to.deep.equal({ gpu: 'busy' });
  });
});
