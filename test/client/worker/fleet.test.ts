import { expect } from 'chai';
import type { QuorateClient } from '../../../src/client/client.ts';
import { createWorker, type Worker } from '../../../src/client/worker/worker.ts';
import { defined } from '../../../src/core/assert.ts';
import { MemoryCluster } from '../../support/api/memory-cluster.ts';

describe('client: a worker in a fleet', () => {
  let cluster: MemoryCluster;
  let client: QuorateClient;
  let worker: Worker;
  beforeEach(() => {
    cluster = new MemoryCluster();
    client = cluster.client();
    worker = createWorker({ client, agent: { id: 'w', capabilities: [], concurrency: 4 } });
  });
  afterEach(() => client.close());

  const nodeAt = (at: number) => defined(cluster.nodes[at], 'there are three nodes');
  const asked = (): number => cluster.nodes.reduce((sum, node) => sum + node.asked.length, 0);

  it('sends output only with its renewals while the node is unhurried, and at once afterwards', async () => {
    const { heartbeat } = client.tasks;
    const moments = new Set<number>();
    let unhurried = true;
    let written = 0;
    client.tasks.heartbeat = async (...renewal) => (moments.add(cluster.now()), { ...(await heartbeat(...renewal)), unhurried });
    worker.onTask('t', async (_, context) => {
      for (;;) {
        await new Promise<void>((resolve) => cluster.after(1000, resolve));
        context.output('x');
        written++;
      }
    });
    await cluster.outcome(worker.start());
    for (let task = 0; task < 4; task++) await cluster.outcome(client.tasks.submit({ type: 't' })).then(() => cluster.run(400));
    await cluster.run(5000);

    moments.clear();
    const before = asked();
    await cluster.run(20_000);

    // Four renewals every 2.5 s, and the agent's heartbeat every 5 s.
    expect([moments.size, asked() - before]).to.deep.equal([8, 36]);
    unhurried = false;
    await cluster.run(3100);
    expect(cluster.outputs.join('')).to.have.length(written);
  });

  it('leaves a crowded node that freezes, and keeps its renewal and its task', async () => {
    const { heartbeat } = client.tasks;
    const troubles: unknown[] = [];
    client.tasks.heartbeat = (...renewal) =>
      heartbeat(...renewal).then(
        (answer) => ({ ...answer, unhurried: true }),
        (error: unknown) => (troubles.push(error), Promise.reject(error)),
      );
    for (let other = 0; other < 256; other++) nodeAt(0).room.streams.add({});
    worker.onTask('t', (_, { signal }) => new Promise(() => signal.addEventListener('abort', () => troubles.push(signal.reason))));
    await cluster.outcome(worker.start());
    await cluster.outcome(client.tasks.submit({ type: 't' }));
    await cluster.run(10_000);

    nodeAt(0).isFrozen = true;
    await cluster.run(20_000);

    expect(troubles).to.deep.equal([]);
    expect(nodeAt(1).sockets.length + nodeAt(2).sockets.length).to.equal(1);
  });

  it('opens one connection after the loss of a crowded node, and stays there', async () => {
    for (let other = 0; other < 256; other++) nodeAt(0).room.streams.add({});
    await cluster.outcome(worker.onTask('t', () => Promise.resolve()).start());

    nodeAt(0).crash();
    for (const leader of [1, 2]) {
      cluster.leader = nodeAt(leader).url;
      await cluster.run(8000);
    }

    expect(nodeAt(1).sockets.length + nodeAt(2).sockets.length).to.equal(1);
  });

  it('needs few timers, and sends only its heartbeats, while it is idle at a crowded node', async () => {
    for (let other = 0; other < 256; other++) nodeAt(0).room.streams.add({});
    await cluster.outcome(worker.onTask('t', () => Promise.resolve()).start());
    await cluster.run(5000);
    const { surroundings } = client;
    const after = surroundings.after.bind(surroundings);
    let timers = 0;
    let messages = 0;
    // The cluster's own steps are shorter.
    surroundings.after = (ms, job) => ((timers += Number(ms > 10)), after(ms, job));
    for (const socket of nodeAt(0).sockets) socket.on('message', () => messages++);

    await cluster.run(60_000);

    expect(timers).to.be.within(30, 120);
    expect(messages).to.equal(12);
  });

  it('waits at its start until the node has room for its session', async () => {
    for (const { room } of cluster.nodes) {
      room.sessions.add('others', 0, 2500);
      cluster.after(15_000, () => room.sessions.free('others', 0, 2500));
    }

    await cluster.outcome(worker.start());

    expect(cluster.now()).to.be.within(15_000, 18_000);
  });
});
