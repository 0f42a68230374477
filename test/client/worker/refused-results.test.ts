import { expect } from 'chai';
import { createWorker } from '../../../src/client/worker/worker.ts';
import { MemoryCluster } from '../../support/api/memory-cluster.ts';

describe('client: results for which the cluster has no room @slow', () => {
  it('do not hold up another worker of the client, whose tasks would make room', async () => {
    const cluster = new MemoryCluster(3, { maxTaskText: 200_000, maxTerminalText: 200_000 });
    const client = cluster.client();
    const start = (type: string, result: string): Promise<void> => {
      const worker = createWorker({ client, agent: { id: type, capabilities: [], concurrency: 2 } });
      return cluster.outcome(worker.onTask(type, () => new Promise((resolve) => cluster.after(300, () => resolve(result)))).start());
    };
    for (let i = 0; i < 40; i++) {
      await cluster.outcome(client.tasks.submit({ id: `a${i}`, type: 'a' }));
      await cluster.outcome(client.tasks.submit({ type: 'b', after: [`a${i}`] }));
    }
    await start('a', 'x'.repeat(40_000));
    await cluster.run(10_000);
    const { assigned, running } = cluster.state.tasks.counts();

    await start('b', '');
    await cluster.run(60_000);

    client.close();
    expect(assigned + running, 'the refused results').to.be.within(2, 4);
    expect(cluster.state.tasks.live).to.equal(0);
  });
});
