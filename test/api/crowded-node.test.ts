import { expect } from 'chai';
import { createClient } from '../../src/client/index.ts';
import { defined } from '../../src/core/assert.ts';
import { fleetTasks } from '../../src/node/work/heartbeat-batcher.ts';
import { localNode } from '../support/api/local-node.ts';

describe('api: a crowded node', () => {
  it('asks for less output, unless a reader follows the task @slow', async () => {
    const node = await localNode();
    const client = createClient({ endpoints: [node.base] });
    try {
      const { generation } = await client.agents.register({ id: 'a', capabilities: [], concurrency: fleetTasks, ttlMs: 60_000 });
      await client.tasks.submitAll(Array.from({ length: fleetTasks }, () => ({ type: 't', leaseMs: 60_000 })));
      const tasks = await client.agents.claim('a', generation, { max: fleetTasks, waitMs: 5000 });
      const hurried = async (): Promise<number> => {
        const renewals = tasks.map(({ taskId, fence }) => client.tasks.heartbeat(taskId, fence, 0, { output: { text: 'x' } }));
        return (await Promise.all(renewals)).filter(({ unhurried }) => unhurried !== true).length;
      };

      expect(await hurried()).to.equal(fleetTasks);
      await hurried();
      expect(await hurried()).to.equal(0);
      expect(await client.tasks.output(defined(tasks[0], 'it has tasks').taskId)).to.include({ text: 'xxx' });
      expect(await hurried()).to.equal(1);
    } finally {
      client.close();
      await node.stop();
    }
  });
});
