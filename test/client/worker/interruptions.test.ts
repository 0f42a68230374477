import { expect } from 'chai';
import type { QuorateClient } from '../../../src/client/client.ts';
import { createWorker, type Worker } from '../../../src/client/worker/worker.ts';
import { taskId } from '../../../src/core/ids.ts';
import { MemoryCluster } from '../../support/api/memory-cluster.ts';

describe('client: a worker that is interrupted for longer than a lease', () => {
  let cluster: MemoryCluster;
  let client: QuorateClient;
  let signals: AbortSignal[];
  let errors: string[];

  afterEach(() => client.close());

  const task = () => cluster.state.tasks.get(taskId('a'));
  const expire = () => cluster.apply({ op: 'ExpireLeases', leases: [{ task: taskId('a'), fence: task()?.fence ?? 0 }] });
  const aborted = () => signals.map((signal) => signal.aborted);

  /** A task with one attempt, whose handler has 4 s left. */
  async function begin(leaseMs = 10_000): Promise<Worker> {
    cluster = new MemoryCluster();
    client = cluster.client();
    signals = [];
    errors = [];
    const worker = createWorker({ client, agent: { id: 'w', capabilities: [] }, onError: (error) => errors.push(String(error)) });
    worker.onTask('t', (_, { signal }) => (signals.push(signal), new Promise<void>((resolve) => cluster.after(5000, resolve))));
    await cluster.outcome(worker.start());
    await cluster.outcome(client.tasks.submit({ id: 'a', type: 't', maxAttempts: 1, leaseMs }));
    await cluster.run(1000);
    return worker;
  }

  function pauseProcess(ms: number): void {
    const now = cluster.now.bind(cluster);
    cluster.now = () => now() + ms;
  }

  for (const leaseMs of [1000, 10_000, 60_000])
    it(`goes on after pauses if the cluster still holds its task, with a lease of ${leaseMs} ms`, async () => {
      await begin(leaseMs);

      for (const ms of [15_000, 8 * 3_600_000]) {
        pauseProcess(ms);
        await cluster.run(3500);
      }

      expect([task()?.state, aborted(), errors]).to.deep.equal(['succeeded', [false], []]);
    });

  it("doesn't count a pause towards the deadline of its drain", async () => {
    const drained = (await begin()).drain({ deadlineMs: 10_000 });
    await cluster.run(500);

    pauseProcess(45_000);
    await cluster.outcome(drained);

    expect([task()?.state, aborted()]).to.deep.equal(['succeeded', [false]]);
  });

  it('stops the handler right after a pause if the cluster has taken its task', async () => {
    await begin();

    pauseProcess(15_000);
    expire();
    await cluster.run(60);

    expect(aborted()).to.deep.equal([true]);
  });

  it('stops the handler 3 s after a pause if no node answers', async () => {
    await begin();

    pauseProcess(15_000);
    for (const node of cluster.nodes) node.crash();
    await cluster.run(3100);

    expect(aborted()).to.deep.equal([true]);
  });

  it('begins no handler whose task was taken while its large inputs were read', async () => {
    await begin();
    const begun: string[] = [];
    const other = createWorker({ client, agent: { id: 'other', capabilities: [] } });
    await cluster.outcome(other.onTask('large', async ({ id }) => (begun.push(id), 'x'.repeat(100_000))).start());
    cluster.fetch = async () => {
      pauseProcess(15_000);
      cluster.apply({ op: 'ExpireLeases', leases: [{ task: taskId('c'), fence: cluster.state.tasks.get(taskId('c'))?.fence ?? 0 }] });
      return { ok: true, status: 200, body: null, text: async () => '{"state":"succeeded","result":1}' };
    };

    await cluster.outcome(client.tasks.submit({ id: 'b', type: 'large' }));
    await cluster.outcome(client.tasks.submit({ id: 'c', type: 'large', after: ['b'] }));
    await cluster.run(1000);

    expect(begun).to.deep.equal(['b']);
  });

  for (const isHeld of [true, false])
    it(`keeps a result through an outage, and ${isHeld ? 'completes the task' : 'says so if it comes too late'}`, async () => {
      await begin();

      for (const node of cluster.nodes) node.crash();
      await cluster.run(180_000);
      if (!isHeld) expire();
      for (const node of cluster.nodes) node.isDown = false;
      await cluster.run(10_000);

      expect([task()?.state, aborted()]).to.deep.equal([isHeld ? 'succeeded' : 'dead', [false]]);
      expect(errors.filter((error) => /task a .* its lease ended first/.test(error))).to.have.length(isHeld ? 0 : 1);
    });
});
