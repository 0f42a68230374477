import { expect } from 'chai';
import type { QuorateClient } from '../../../src/client/client.ts';
import type { TaskHandler } from '../../../src/client/worker/handler.ts';
import { TaskRunner } from '../../../src/client/worker/task-runner.ts';
import { createWorker } from '../../../src/client/worker/worker.ts';
import { drawnId } from '../../../src/core/cell.ts';
import { agentId } from '../../../src/core/ids.ts';
import { SlowLink } from '../slow-uplink.ts';

const nothing = (): void => {};

describe('client: cells', () => {
  let cluster: SlowLink;
  let client: QuorateClient;

  beforeEach(() => {
    cluster = new SlowLink(Infinity);
    const urls = cluster.nodes.map(({ url }) => url);
    cluster.cells = [urls.slice(0, 2), urls.slice(2)];
    client = cluster.client({ endpoints: urls.slice(1, 2) });
  });

  afterEach(() => client.close());

  /** A runner that has just been given tasks of cell 1, one for each of its slots. */
  async function runnerWith(concurrency: number, handler: TaskHandler): Promise<TaskRunner> {
    const ids = Array.from({ length: concurrency }, (_, at) => drawnId(`t${at}`, { number: 1, of: 2 }));
    await cluster.outcome(client.tasks.submitAll(ids.map((id) => ({ id, type: 't', leaseMs: 600_000 }))));
    const { generation } = await cluster.outcome(client.agents.register({ id: 'w', capabilities: [], concurrency }));
    const tasks = await cluster.outcome(client.agents.claim('w', generation, { max: concurrency }, { cell: 1 }));
    const hooks = { isLeaving: () => false, onChange: nothing, onBehind: nothing, onUnhurriedRenewal: nothing, onError: nothing };
    const runner = new TaskRunner({ client, concurrency, ttlMs: 600_000, handlerOf: () => handler, ...hooks });
    runner.take(tasks);
    return runner;
  }

  it("sends an operator's token only to the node that it was given", async () => {
    const told: string[] = [];
    const connect = cluster.connect.bind(cluster);
    cluster.connect = (url, headers?: object) => (told.push(`${new URL(url).hostname} ${JSON.stringify(headers)}`), connect(url));
    const operator = cluster.client({ endpoints: ['http://n2:7401'], token: 'qo_1' });

    await cluster.outcome(operator.kv.put(drawnId('k', { number: 1, of: 2 }), 'v'));
    operator.close();

    expect(told).to.deep.equal(['n2 {"authorization":"Bearer qo_1"}', 'n3 {}']);
  });

  it('gets the result of a quick task soon, although it waits for hundreds of slow ones in that cell', async () => {
    const idOf = (name: string): string => drawnId(name, { number: 1, of: 2 });
    const id = idOf('quick');
    await cluster.outcome(client.tasks.submit({ id, type: 't' }));
    cluster.fetch = async (url) => {
      const { pathname, searchParams } = new URL(url);
      const isQuick = pathname.endsWith(id);
      if (!isQuick) await new Promise<void>((resolve) => cluster.after(Number.parseInt(searchParams.get('wait') ?? '0', 10), resolve));
      const text = JSON.stringify({ state: isQuick ? 'succeeded' : 'running' });
      return { ok: true, status: 200, body: null, text: () => Promise.resolve(text) };
    };
    // The streams refuse the request, so results come by long polls.
    for (const node of cluster.nodes) node.refusal = 'invalid_argument';
    for (let i = 0; i < 300; i++) client.tasks.result(idOf(`slow-${i}`)).catch(nothing);

    await cluster.outcome(client.tasks.result(id));

    expect(cluster.now()).to.be.below(1500);
  });

  it('frees the slot of a task whose cell is lost before it has begun', async () => {
    const runner = await runnerWith(1, () => Promise.resolve());

    cluster.nodes[2]?.crash();
    await cluster.run(500);

    expect(runner.room).to.equal(1);
  });

  it('has room for other cells while a lost one takes no results', async () => {
    const runner = await runnerWith(5, () => new Promise((resolve) => cluster.after(300, () => resolve('x'.repeat(250_000)))));
    await cluster.run(200);

    cluster.nodes[2]?.crash();
    await cluster.run(500);

    expect(runner.room).to.equal(5);
  });

  it('still sends the results in turn over a slow link, after their cell was lost for a moment', async () => {
    await runnerWith(30, () => new Promise((resolve) => cluster.after(300, () => resolve('x'.repeat(50_000)))));
    cluster.speed = 62;
    await cluster.run(500);

    cluster.nodes[2]?.crash();
    await cluster.run(500);
    for (const node of cluster.nodes) node.isDown = false;
    await cluster.run(40_000);

    expect(cluster.state.tasks.counts().succeeded).to.equal(30);
    expect(cluster.longestMs).to.be.below(3333);
  });

  it('starts a worker in another cell after the one that greeted has failed', async () => {
    for (const node of cluster.nodes.slice(0, 2)) node.refusal = 'no_quorum';
    const worker = createWorker({ client, agent: { id: 'w', capabilities: [] }, onError: nothing });

    await cluster.outcome(worker.start().catch(() => worker.start()));

    expect(worker.generation).to.be.above(0);
  });

  it('keeps a judge at its node, although another one leads', async () => {
    cluster.leader = cluster.nodes[0]?.url;

    const { generation } = await cluster.outcome(client.agents.register({ id: 'j', capabilities: ['opinion:deploy'] }));
    await cluster.outcome(client.agents.heartbeat('j', generation));

    expect(cluster.nodes.map(({ asked }) => asked.includes('beat'))).to.deep.equal([false, true, false]);
    expect(cluster.state.registry.get(agentId('j'))?.node).to.equal(cluster.nodes[1]?.url);
  });
});
