import { expect } from 'chai';
import { node, quorate, resultOf, shop, submit, useWorkshop } from '../support/executor/workshop.ts';
import { permitting } from '../support/coding-tools/cases.ts';
import { homeFor } from '../support/coding-tools/home.ts';
import { shell, startModel } from '../support/coding-tools/model.ts';
import { WorkerProcess } from '../support/coding-tools/worker-process.ts';

describe('a landing with claude', () => {
  useWorkshop();

  it('has the tool resolve a conflict in its conversation', async () => {
    const moves = [shell("printf '2\\n' >> price.txt"), { text: 'Raised.' }, shell("sed -i '/^[<=>]/d' price.txt"), { text: 'Kept both.' }];
    let prompts = '';
    const model = await startModel((conversation) => {
      prompts = conversation.prompts.join('\n');
      return moves.shift() ?? { text: 'Nothing more.' };
    });
    const flags = ['--preset', 'claude', '--worktree', '--push', 'origin', '--', ...permitting.claude];
    const worker = new WorkerProcess(node.base, flags, { cwd: shop.first, env: homeFor('claude', model.url, 'subscription').env });
    try {
      await submit('raise');
      await resultOf('raise');
      await quorate(shop.first, 'task review raise --approve');
      shop.commit(shop.second, { 'price.txt': '1\n9\n' });
      shop.git(shop.second, 'push', 'origin', 'HEAD:main');

      const { code, err } = await quorate(shop.first, 'land raise --onto main --accept-resolutions --wait');

      expect(code, err).to.equal(0);
      expect(shop.git(shop.remote, 'show', 'main:price.txt')).to.equal('1\n9\n2');
      expect(prompts).to.contain('Raise the price.').and.contain('conflicts in: price.txt').and.not.contain('earlier work');
    } finally {
      await worker.stop('SIGTERM');
      model.close();
    }
  });
});
