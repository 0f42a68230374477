import { expect } from 'chai';
import { VirtualSocket } from '../../../sim/clients/virtual-socket.ts';
import type { QuorateClient } from '../../../src/client/client.ts';
import { createWorker } from '../../../src/client/worker/worker.ts';
import { MemoryCluster } from '../../support/api/memory-cluster.ts';

describe("client: a worker's heartbeats @slow", () => {
  let cluster: MemoryCluster;
  let client: QuorateClient;

  beforeEach(() => {
    cluster = new MemoryCluster();
    client = cluster.client();
  });

  afterEach(() => client.close());

  const beats = (): number => cluster.nodes.flatMap(({ asked }) => asked).filter((what) => what === 'beat').length;

  it('are two in its time to live while it is idle, and four while it has a task', async () => {
    const worker = createWorker({ client, agent: { id: 'w', capabilities: [], ttlMs: 10_000 } });
    await cluster.outcome(worker.onTask('t', () => new Promise(() => {})).start());

    await cluster.run(100_000);
    const idle = beats();
    await cluster.outcome(client.tasks.submit({ type: 't' }));
    await cluster.run(100_000);

    expect(idle).to.be.closeTo(20, 1);
    expect(beats() - idle).to.be.closeTo(40, 1);
  });

  it('reach the third node within its time to live if two freeze while it is idle', async () => {
    const worker = createWorker({ client, agent: { id: 'w', capabilities: [], ttlMs: 10_000 } });
    await cluster.outcome(worker.onTask('t', () => Promise.resolve()).start());
    while (beats() < 3) await cluster.run(10);

    for (const node of cluster.nodes.slice(0, 1)) node.isSilent = true;
    const connect = cluster.connect.bind(cluster);
    const never = (): undefined => undefined;
    cluster.connect = (url) => (url.includes('n2') ? VirtualSocket.connect(never, never) : connect(url));
    await cluster.run(9500);

    expect(cluster.nodes[2]?.asked).to.include('beat');
  });

  it('are four while it judges: a vote may end within two of them', async () => {
    const worker = createWorker({ client, agent: { id: 'w', capabilities: ['opinion:deploy'] } });
    await cluster.outcome(worker.onTask('t', () => Promise.resolve()).start());

    await cluster.run(100_000);

    expect(beats()).to.be.closeTo(40, 1);
  });

  it('are four while it claims nothing: it has no other sign of life', async () => {
    await cluster.outcome(createWorker({ client, agent: { id: 'w', capabilities: [] } }).start());

    await cluster.run(100_000);

    expect(beats()).to.be.closeTo(40, 1);
  });

  it('travel in the same messages as those of other workers of its process', async () => {
    const workers = Array.from({ length: 200 }, (_, i) => createWorker({ client, agent: { id: `w${i}`, capabilities: [] } }));
    for (const each of workers) await cluster.outcome(each.start());
    await cluster.run(5000);

    const before = { beats: beats(), messages: cluster.messages };
    await cluster.run(10_000);

    expect(beats() - before.beats).to.equal(800);
    expect(cluster.messages - before.messages).to.be.within(10, 50);
    for (const each of workers) await cluster.outcome(each.drain());
  });
});
