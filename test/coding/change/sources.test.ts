import { join } from 'node:path';
import { expect } from 'chai';
import {
  endOf,
  idOf,
  quorate,
  resultOf,
  shop,
  start,
  startPlain,
  submit,
  submitNight,
  textIn,
  useWorkshop,
} from '../../support/executor/workshop.ts';
import { until } from '../../support/polling.ts';

describe('agent run --worktree: a change knows where it belongs @slow @soak', () => {
  useWorkshop();

  function blog(): string {
    shop.git(shop.root, 'init', 'blog');
    shop.commit(join(shop.root, 'blog'), { 'post.md': '' });
    return join(shop.root, 'blog');
  }
  const explained = (id: string, reason: RegExp) =>
    until('the reason', async () => reason.exec((await quorate(shop.first, `explain task ${id}`)).out)?.[0]);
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
    const stranger = start(blog(), 'true');
    const own = start(shop.first, 'true');
    await Promise.all([stranger, own].map(idOf));
    await own.stop('SIGTERM');

    const { err } = await submitNight(shop.first, 1);
    await stranger.says('it is left to the workers of');
    await explained('night-1', /start one with --worktree/);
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

  it('gives a batch from outside any repository one base', async () => {
    const exec = 'git -C "$QUORATE_CHECKOUT" -c user.name=T -c user.email=t@example.org commit -q --allow-empty -m Next';
    await Promise.all([start(shop.first, exec, '--concurrency', '1'), start(blog(), exec, '--types', 'post')].map(idOf));

    const { err } = await submitNight(shop.root, 3);

    expect(err).to.contain('This folder is in no git repository');
    expect(await basesOf(3)).to.deep.equal(Array(3).fill(shop.base));
  });

  it('refuses a task that names no repository, if the workers of two would take it', async () => {
    await Promise.all([blog(), shop.first].map((clone) => idOf(start(clone, 'touch new'))));

    await submit('t');

    expect((await endOf('t')).error).to.contain('the task names no repository, and workers of both');
  });

  it('waits for a first worker of its repository, and says so', async () => {
    const other = blog();
    const stranger = start(other, 'touch new');
    await idOf(stranger);

    const { err } = await quorate(shop.first, 'task submit fix --id t');
    await stranger.says('it is left to the workers of');
    await explained('t', /no worker of the repository remote-\S+ is up/);
    start(shop.first, 'touch new');

    expect(err).to.contain(`Changes wait for a worker of ${shop.remote}`);
    expect(await resultOf('t')).to.include({ base: shop.base });
    expect(shop.refs(other, 'refs')).to.have.length(1);
  });

  it('goes to no worker that counts words, also while its own worker is stopped', async () => {
    const coding = start(shop.first, 'touch new', '--concurrency', '1');
    await Promise.all([coding, startPlain('wc -w')].map(idOf));

    await submitNight(shop.first, 4);
    expect(await basesOf(4)).to.deep.equal(Array(4).fill(shop.base));

    await coding.stop('SIGTERM');
    await quorate(shop.first, 'task submit fix --id t');
    await explained('t', /start one with --worktree/);
    await submit('words', { type: 'count' });
    expect(await endOf('words')).to.include({ result: 3 });
    start(shop.first, 'touch new');
    expect(await resultOf('t')).to.include({ base: shop.base });
  });

  it('leaves a task to the worker that has named its type', async () => {
    await idOf(startPlain('wc -w', '--types', 'count', '--concurrency', '1'));
    await submit('first', { type: 'count' }).then(() => endOf('first'));
    await idOf(start(shop.first, 'touch new'));

    await quorate(shop.first, 'task submit count --from - --format text --id words', 'to be\n'.repeat(4));

    for (const row of [1, 2, 3, 4]) expect(await endOf(`words-${row}`)).to.include({ result: 2 });
  });

  it('refuses a base whose name is both a branch and a tag', async () => {
    shop.git(shop.first, 'tag', 'main');
    const tip = shop.commit(shop.first, { newer: '' });
    start(shop.first, 'touch new');

    await submit('short', { payload: { prompt: 'Go.', base: 'main' } });
    await submit('whole', { payload: { prompt: 'Go.', base: 'refs/heads/main' } });

    expect((await endOf('short')).error).to.contain('write refs/tags/main or refs/heads/main');
    expect(await resultOf('whole')).to.include({ base: tip });
  });

  for (const [how, payload] of Object.entries({ 'its HEAD': 'Go.', 'a named base': { prompt: 'Go.', base: 'main' } }))
    it(`pushes no commit of the user below ${how}, and goes on once that is pushed`, async () => {
      const own = shop.commit(shop.first, { secret: '' });
      const base = shop.commit(shop.first, { further: '' });
      start(shop.first, 'touch new', '--push', 'origin', '--id', 'a');
      await submit('t', { payload, maxAttempts: 1 });

      await explained('t', new RegExp(`the commit ${base.slice(0, 12)} is not pushed`));
      expect(() => shop.git(shop.remote, 'cat-file', '-e', own)).to.throw();

      shop.git(shop.first, 'push', 'origin', 'main');
      await quorate(shop.first, 'agent wake a');
      expect(await resultOf('t')).to.include({ base });
    });

  it('begins at a pushed base that only commits of another clone lead to', async () => {
    shop.commit(shop.second, { newer: '' });
    shop.git(shop.second, 'push', 'origin', 'main');
    start(shop.first, 'touch new', '--push', 'origin');

    expect(await submit('t').then(() => resultOf('t'))).to.include({ base: shop.base });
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
