import { expect } from 'chai';
import { createClient, createWorker } from '../../src/index.ts';
import { runWith } from '../support/processes/run.ts';
import { until } from '../support/polling.ts';
import { joinAs, modernAt } from '../support/api/mcp-clients.ts';
import { type LocalNode, localNode } from '../support/api/local-node.ts';

describe('api: a wait for a task', () => {
  let node: LocalNode;
  before(async () => {
    node = await localNode();
  });
  after(() => node.stop());

  it('names its reason once, on stderr', async () => {
    const client = createClient({ endpoints: [node.base] });
    const worker = createWorker({ client, agent: { id: 'ada', capabilities: ['research'] } }).onTask('other', async () => 1);
    await worker.start();
    await client.tasks.submit({ id: 'followed', type: 'x', requires: ['reserch'] });
    async function toldBy(id: string, ...args: string[]): Promise<string> {
      let told = '';
      const run = runWith({ err: (text) => void (told += text) }, '--endpoints', node.base, 'task', ...args);
      await until(`the reason of ${id}`, () => told || undefined);
      await client.tasks.cancel(id);
      await run;
      return told;
    }

    const [misspelt, unclaimed, followed] = await Promise.all([
      toldBy('misspelt', 'submit', 'x', '--id', 'misspelt', '--requires', 'reserch', '--wait'),
      toldBy('unclaimed', 'submit', 'x', '--id', 'unclaimed', '--wait'),
      toldBy('followed', 'output', 'followed', '--follow'),
    ]);
    await worker.drain();
    client.close();

    for (const told of [misspelt, followed]) expect(told.match(/no agent has reserch; closest: ada/g)).to.have.length(1);
    expect(unclaimed).to.contain('waits until an agent asks for a task of the type x');
  });

  it('names its reason over MCP, whose client may send empty arguments and numbers as text', async () => {
    await until('the key of handles', () => node.node.service.state().handleKey);
    const client = await modernAt(node.base);
    const bob = await joinAs(client, 'bob');
    await bob('submit_work', { items: '[{"id":"m","type":"x","requires":["reserch"],"title":null,"to":""}]' });

    const listed = await bob('work', { limit: '5', cursor: '', state: 'pending', work: null });
    const waited = await bob('wait', { work: 'm', seconds: '0', cursor: '' });
    await client.close();

    expect(JSON.stringify(listed['items'])).to.contain('"m"');
    expect(JSON.stringify(waited)).to.contain('no agent has reserch');
  });
});
