import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { type LocalNode, localNode } from '../../support/api/local-node.ts';
import { WorkerProcess } from '../../support/coding-tools/worker-process.ts';
import { Shop } from '../../support/executor/shop.ts';
import { json, post, until } from '../../support/polling.ts';

describe('end to end: the cluster that the command of a worker or a lock asks', () => {
  let usual: LocalNode;
  let chosen: LocalNode;
  let shop: Shop;
  const shell = (line: string) => promisify(execFile)('sh', ['-c', line], { cwd: shop.first, env: shop.env });
  const valuesOf = (key: string) => Promise.all([usual, chosen].map(async ({ base }) => (await json(`${base}/v1/kv/${key}`))?.['value']));

  before(async () => {
    shop = new Shop();
    usual = await localNode();
    chosen = await localNode();
    await shell(`quorate context add usual --endpoints ${usual.base} && quorate context add chosen --endpoints ${chosen.base}`);
    await shell('quorate context use usual');
  });
  after(async () => {
    await Promise.all([usual.stop(), chosen.stop()]);
    shop.remove();
  });

  for (const [key, flags, hasVariable] of [
    ['context', [], false],
    ['variable', [], true],
    ['worktree', ['--worktree'], true],
  ] as const)
    it(`is that of \`agent run --endpoints\`: ${key}`, async () => {
      const env = { ...shop.env, QUORATE_ENDPOINTS: hasVariable ? usual.base : undefined };
      const worker = new WorkerProcess(chosen.base, ['--id', key, '--exec', `quorate kv put ${key} 1`, ...flags], { cwd: shop.first, env });

      await post(`${chosen.base}/v1/tasks`, { id: key, type: 't' });
      await until('the result', async () => (await json(`${chosen.base}/v1/tasks/${key}`))?.['result']).finally(() => worker.stop());

      expect(await valuesOf(key)).to.deep.equal([undefined, '1']);
    });

  it('is that of `lock --context` or `lock --endpoints`, whatever the variables say', async () => {
    await shell(`QUORATE_ENDPOINTS=${usual.base} quorate lock a --context chosen -- quorate kv put named 1`);
    await shell(`quorate lock a --endpoints ${chosen.base} -- quorate kv put listed 1`);

    for (const key of ['named', 'listed']) expect(await valuesOf(key)).to.deep.equal([undefined, '1']);
  });

  it('is another if the command names one', async () => {
    await shell(`quorate lock a --endpoints ${chosen.base} -- quorate kv put own 1 --context usual`);

    expect(await valuesOf('own')).to.deep.equal(['1', undefined]);
  });
});
