import { expect } from 'chai';
import { createClient, createWorker } from '../../src/client/index.ts';
import { createChangeExecutor } from '../../src/coding/change-executor.ts';
import { shellDriver } from '../../src/executor/drivers/shell.ts';
import { localNode } from '../support/api/local-node.ts';
import { Shop } from '../support/executor/shop.ts';

describe('executor @slow', () => {
  it('makes a worktree handler with one call', async () => {
    const node = await localNode();
    const shop = new Shop();
    const client = createClient({ endpoints: [node.base] });
    const worker = createWorker({ client, agent: { id: 'a', capabilities: [] } });
    const driver = shellDriver({ command: 'echo 2 > price.txt' });
    try {
      worker.onTask(
        'fix',
        await createChangeExecutor({ client, driver, folder: shop.first, env: shop.env, worktree: { check: 'grep 2 price.txt' } }),
      );
      await worker.start();

      await client.tasks.submit({ id: 't', type: 'fix' });
      const { result } = await client.tasks.result('t');

      expect(shop.git(shop.first, 'show', `${(result as { branch: string }).branch}:price.txt`)).to.equal('2');
    } finally {
      await worker.drain();
      client.close();
      await node.stop();
      shop.remove();
    }
  });
});
