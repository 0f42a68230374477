import { join } from 'node:path';
import { expect } from 'chai';
import { until } from '../../support/polling.ts';
import {
  idOf,
  outputOf,
  quorate,
  resultOf,
  shop,
  start,
  submit,
  submitNight,
  textIn,
  useWorkshop,
} from '../../support/executor/workshop.ts';

describe('agent run --worktree: a change knows where it belongs @slow', () => {
  useWorkshop();

  function blog(): string {
    shop.git(shop.root, 'init', 'blog');
    shop.commit(join(shop.root, 'blog'), { 'post.md': '' });
    return join(shop.root, 'blog');
  }
  const basesOf = (rows: number) => Promise.all(Array.from({ length: rows }, async (_, at) => (await resultOf(`night-${at + 1}`)).base));

  it('makes all rows in the repository in which they were submitted', async () => {
    const other = blog();
    await Promise.all([other, shop.first].map((clone) => idOf(start(clone, 'touch new'))));

    const { err } = await submitNight(join(shop.second, 'test'), 6);

    expect(err)
      .to.contain(`repository ${shop.remote}, base ${shop.base.slice(0, 12)}`)
      .and.not.contain('warning');
    expect(await basesOf(6)).to.deep.equal(Array(6).fill(shop.base));
    expect(shop.refs(other, 'refs')).to.have.length(1);
  });

  it('waits for the stopped worker of its repository', async () => {
    const [stranger, own] = [start(blog(), 'true'), start(shop.first, 'true')];
    await Promise.all([stranger, own].map(idOf));
    await own.stop('SIGTERM');

    const { err } = await submitNight(shop.first, 1);
    await stranger.says('it is left to the workers of');
    await until('the reason', async () => /start one with --worktree/.exec((await quorate(shop.first, 'explain task night-1')).out)?.[0]);
    start(shop.first, 'touch new');

    expect(err).to.contain('wait for a worker');
    expect(await basesOf(1)).to.deep.equal([shop.base]);
  });

  it('keeps the base of the submission, also for rows that are added on another branch', async () => {
    await submitNight(shop.first, 1);
    shop.git(shop.first, 'checkout', '-b', 'wip');
    shop.commit(shop.first, { wip: '' });

    const { err } = await submitNight(shop.first, 2);
    start(shop.first, 'touch new');

    expect(err).to.contain(shop.base.slice(0, 12));
    expect(await basesOf(2)).to.deep.equal([shop.base, shop.base]);
  });

  it('gives a batch from outside any repository one base, with a warning', async () => {
    const exec = 'git -C "$QUORATE_CHECKOUT" -c user.name=T -c user.email=t@example.org commit -q --allow-empty -m Next';
    await Promise.all([blog(), shop.first].map((clone) => idOf(start(clone, exec, '--concurrency', '1'))));

    const { err } = await submitNight(shop.root, 3);

    expect(err).to.contain('warning: this folder is in no git repository');
    expect(new Set(await basesOf(3)).size).to.equal(1);
  });

  it("makes a change in the workers' repository if no worker of its own takes its type, with a warning", async () => {
    const other = blog();
    await Promise.all([start(other, 'true', '--types', 'post'), start(shop.first, 'touch new')].map(idOf));

    const { err } = await quorate(other, 'task submit fix --id t');

    expect(err).to.contain('warning: no worker runs in the repository blog');
    expect(await resultOf('t')).to.include({ base: shop.base });
    expect(await outputOf('t')).to.contain('warning: it was submitted in blog');
  });

  it("waits while the worker's clone lacks the base", async () => {
    shop.commit(shop.second, { unpushed: '' });
    await submitNight(shop.second, 1);

    await start(shop.first, 'true').says('lacks the base');

    expect(shop.refs(shop.first, 'refs/quorate')).to.deep.equal([]);
  });

  it('begins with all predecessors merged, and has the tool resolve their conflict', async () => {
    start(shop.first, 'sh -c "$(cat)"', '--stdin', 'text');
    for (const [id, payload] of Object.entries({ a: 'echo 2 > price.txt', b: 'echo b > b', c: 'echo 3 > price.txt' }))
      await submit(id, { payload });

    await submit('clean', { payload: 'cat price.txt b', after: ['a', 'b'] });
    await submit('clash', {
      payload: 'cat "$QUORATE_FEEDBACK_FILE"; [ $QUORATE_ROUND = 1 ] || echo 5 > price.txt',
      after: ['a', 'c', 'b'],
    });

    expect((await resultOf('clean')).summary).to.equal('2\nb');
    expect((await resultOf('clash')).summary).to.match(/conflict in: price.txt.*still have conflict markers: price.txt/s);
    expect([await textIn(shop.first, 'clash', 'price.txt'), await textIn(shop.first, 'clash', 'b')]).to.deep.equal(['5', 'b']);
  });
});
