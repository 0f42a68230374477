import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { client, diffOf, endOf, quorate, resultOf, shop, start, submit, useWorkshop } from '../../support/executor/workshop.ts';
import { until } from '../../support/polling.ts';

/** The payload is a shell command. With feedback, the tool runs `$ROOT/mend` instead, and keeps that feedback. */
const tool = 'if [ -n "$QUORATE_FEEDBACK_FILE" ]; then cat "$QUORATE_FEEDBACK_FILE" >> $ROOT/feedback; sh $ROOT/mend; else sh; fi';
/** Fails with a file `red`, and with both `cat` and `dog`. It runs `$ROOT/meanwhile` once. */
const check = '! mv $ROOT/meanwhile $ROOT/ran 2>/dev/null || sh $ROOT/ran; ! ls red && ! ls cat dog';
const keepBoth = "sed -i '/^[<=>]/d' price.txt; [ ! -e dog ] || mv dog hound";

const script = (name: string, text: string) => writeFileSync(join(shop.root, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
const line = (text: string) => quorate(shop.first, text);
const land = (flags = '') => line(`land --batch night --onto main --wait ${flags}`.trim());
const subjects = (cwd = shop.remote, branch = 'main') =>
  shop.git(cwd, 'log', '--reverse', '--format=%s', `${shop.base}..${branch}`).split('\n');
const ownRefs = (cwd: string) => shop.refs(cwd, 'refs').filter((ref) => ref.includes('quorate'));
const changeOf = async (id: string) => JSON.parse((await line(`task review ${id} -o json`)).out);
const feedback = () => readFileSync(join(shop.root, 'feedback'), 'utf8');

async function worker(clone: string, ...flags: string[]) {
  const started = start(clone, tool, '--stdin', 'text', '--check', check, '--concurrency', '1', ...flags);
  await started.says('passes --check');
  return started;
}

async function approvedNight(...rows: string[]): Promise<void> {
  await quorate(shop.first, 'task submit fix --from - --format text --id night', rows.join('\n'));
  const ids = rows.map((_, at) => `night-${at + 1}`);
  for (const id of ids) await resultOf(id);
  await line(`task review ${ids.join(' ')} --approve`);
}

function personPushes(files: Record<string, string>): void {
  shop.commit(shop.second, files);
  shop.git(shop.second, 'push', 'origin', 'HEAD:main');
}

describe('landing @slow', () => {
  useWorkshop();

  it('lands in row order, has misfits resolved, begins again after a push by a person, and clears its refs @soak', async () => {
    await worker(shop.first, '--push', 'origin', '--types', 'fix');
    await approvedNight('echo 2 >> price.txt; touch cat', 'echo 3 >> price.txt', 'touch dog', 'touch bad', 'touch last');
    await line('task review night-4 --reject');
    shop.commit(shop.second, { person: '' });
    script('meanwhile', `git -C '${shop.second}' push origin HEAD:main`);
    script('mend', keepBoth);

    const { code, out, err } = await land('--accept-resolutions');

    expect(code, err).to.equal(0);
    expect(out).to.contain('4 of 4 landed on main');
    expect(subjects()).to.deep.equal(['Add files', 'echo 2 >> price.txt; touch cat', 'touch last', 'echo 3 >> price.txt', 'touch dog']);
    expect(shop.git(shop.remote, 'show', 'main:price.txt')).to.equal('1\n2\n3');
    expect(feedback()).to.contain('conflicts in: price.txt').and.contain('passes by itself').and.contain('cat\ndog');
    expect((await land()).code).to.equal(0);
    expect(subjects()).to.have.length(5);
    expect((await line('batch changes night')).out.match(/merged/g)).to.have.length(4);
    expect((await line('task review night-1 --ask more')).err).to.contain('is merged');
    expect(ownRefs(shop.remote).map((ref) => /night-\d/.exec(ref)?.[0])).to.deep.equal(['night-4', 'night-4']);
    expect((await line('land --prune')).out).to.contain('pruned night-4');
    expect([...ownRefs(shop.remote), ...ownRefs(shop.first)]).to.deep.equal([]);
  });

  it('has a person read a resolution that points a landed link elsewhere', async () => {
    await worker(shop.first);
    await approvedNight('echo 2 >> price.txt; ln -s price.txt link', 'echo 3 >> price.txt');
    script('mend', `${keepBoth}; ln -sfn other link`);

    expect((await land('--accept-resolutions')).err).to.contain('its resolution drops edits');
  });

  it('advises no merge of a change that the user has already, and says for which worker it waits', async () => {
    const first = await worker(shop.first);
    await approvedNight('touch one', 'touch two');
    shop.commit(shop.first, { one: '' });

    const { out } = await line('land night-1 --onto main --wait');
    await first.stop('SIGTERM');
    const { err } = await line('land night-2 --onto main --wait --timeout 4s');

    expect(out).to.contain('1 of 1 landed on main').and.not.contain('git merge');
    expect(err).to.match(/land-\w+ waits at gate agent/);
  });

  it("blames no green branch of the user's for changes that no longer fit it", async () => {
    await worker(shop.first);
    await approvedNight('touch cat', 'touch other');
    await line('land night-1 --onto main --wait');
    shop.commit(shop.first, { dog: '' });

    const { code, out } = await line('land night-2 --onto main --wait');

    expect(code).to.equal(1);
    expect(out).to.contain('blocked').and.contain('main with the changes on quorate/landed/main fails').and.not.contain('is red');
  });

  it('lands a change once if its worker is killed between the push and the record', async () => {
    const first = await worker(shop.first, '--push', 'origin', '--ttl', '3s');
    await approvedNight('echo 2 >> price.txt');
    personPushes({ person: '' });
    script('remote.git/hooks/post-receive', `rm "$0"; kill -9 ${first.child.pid}`);
    await line('land --batch night --onto main');
    await first.exited;
    // After this commit, the change would apply cleanly a second time.
    shop.git(shop.second, 'pull', '--ff-only');
    personPushes({ 'price.txt': '1\n' });
    await worker(shop.second, '--push', 'origin');

    expect((await land()).err).to.contain('main has undone it since');
    expect(subjects()).to.deep.equal(['Add files', 'echo 2 >> price.txt', 'Add files']);
  });

  it('says that a reset has taken landed changes away, and lands them again from their diffs in another clone @soak', async () => {
    const first = await worker(shop.first, '--push', 'origin');
    await approvedNight('touch one', 'touch two', 'touch three');
    await land();
    await first.stop('SIGTERM');
    shop.git(shop.second, 'push', '--force', 'origin', 'HEAD:main');
    shop.git(shop.remote, 'gc', '--prune=now');

    const unseen = await land();
    await worker(shop.second, '--push', 'origin');
    const lost = await land();
    const again = await land();

    expect(unseen.out).to.contain('3 of 3 were merged earlier; no worker has looked').and.not.contain('landed');
    expect([lost.code, again.code], again.err).to.deep.equal([1, 0]);
    expect(lost.out).to.contain('0 of 3 landed').and.contain('main no longer has it');
    expect(again.out).to.contain('3 of 3 landed');
    expect(subjects()).to.deep.equal(['touch one', 'touch two', 'touch three']);
  });

  it('calls no change landed if the repeated landing dies before it has looked at the target', async () => {
    await worker(shop.first, '--push', 'origin');
    await approvedNight('touch one');
    await land();
    shop.git(shop.remote, 'branch', '-m', 'main', 'elsewhere');

    const started = await line('land --batch night --onto main');
    const followed = await land();

    for (const { out } of [started, followed]) expect(out).to.contain('1 of 1 were merged earlier').and.not.contain('landed');
    expect(followed.code).to.equal(1);
  });

  it('says why a change that one target has gets no resolution for another', async () => {
    await worker(shop.first, '--push', 'origin');
    await approvedNight('echo 2 >> price.txt');
    shop.git(shop.remote, 'branch', 'release', 'main');
    personPushes({ 'price.txt': '3\n' });
    await line('land night-1 --onto release --wait');

    const { code, err } = await land();

    expect(code).to.equal(1);
    expect(err).to.contain('conflicts with main, in price.txt').and.contain('merged into release; submit a new task');
  });

  it('gives a fresh clone the content of the first file of Git LFS @soak', async () => {
    shop.git(shop.root, 'lfs', 'install', '--skip-repo');
    const first = await worker(shop.first, '--push', 'origin');
    await approvedNight(`echo '*.bin filter=lfs -text' > .gitattributes; echo content > a.bin`);
    await first.stop('SIGTERM');
    personPushes({ person: '' });
    await worker(shop.second, '--push', 'origin');

    expect((await land()).code).to.equal(0);
    shop.git(shop.root, 'clone', `file://${shop.remote}`, 'fresh');
    expect(shop.git(shop.remote, 'show', 'main:a.bin')).to.contain('oid sha256:');
    expect(readFileSync(join(shop.root, 'fresh', 'a.bin'), 'utf8')).to.equal('content\n');
  });

  it("repeats a check that fails by chance, lands past a refused change, and leaves a tool's orders to the forge inert", async () => {
    await worker(shop.first, '--push', 'origin');
    await approvedNight('touch secret', `touch a; printf 'Fix%s #12 [skip%sci]' es ' ' # Closes #7`);
    script('remote.git/hooks/update', '[ $1 != refs/heads/main ] || ! git cat-file -e $3:secret');
    script('meanwhile', 'mv $ROOT/later $ROOT/meanwhile');
    script('later', 'touch red');

    const { code, out, err } = await land();

    expect([code, existsSync(join(shop.root, 'feedback'))], err).to.deep.equal([1, false]);
    expect(out).to.match(/night-1 +failed .*refuses the push/);
    expect((await changeOf('night-2')).landing)
      .to.include({ state: 'merged' })
      .and.have.property('detail')
      .that.contains('flaky');
    expect(shop.git(shop.remote, 'log', '-1', '--format=%B', 'main'))
      .to.contain('Closes #7')
      .and.contain('Fixes (see #12) (skip ci)');
  });

  it("has a resolution approved by its own diff, and without --push leaves the user's checkout alone @soak", async () => {
    await worker(shop.first);
    await approvedNight('echo 2 >> price.txt', 'echo 3 >> price.txt; echo x > approved');
    script('mend', keepBoth);

    const waiting = await land();
    const { revision } = await changeOf('night-2');

    expect([waiting.code, subjects(shop.first, 'quorate/landed/main').length], waiting.err).to.deep.equal([1, 1]);
    expect(waiting.err).to.contain(`quorate task review ${revision} --approve`);
    expect(await diffOf(revision))
      .to.contain('-<<<<<<<')
      .and.not.contain('approved');
    expect((await line(`task diff ${revision} --whole`)).out).to.contain('approved');
    const head = shop.commit(shop.first, { person: '' });
    await line(`task review ${revision} --approve`);
    expect((await land()).out).to.contain('git merge --ff-only refs/heads/quorate/landed/main');
    expect([shop.git(shop.first, 'rev-parse', 'HEAD'), shop.git(shop.first, 'status', '--porcelain')]).to.deep.equal([head, '']);
    shop.git(shop.first, 'merge', '--ff-only', 'quorate/landed/main');
    expect(readFileSync(join(shop.first, 'price.txt'), 'utf8')).to.equal('1\n2\n3\n');

    shop.git(shop.first, 'reset', '--hard', 'HEAD^');
    await submit('other', { payload: 'touch other' }).then(() => resultOf('other'));
    await line('task review other --approve');
    await line('land other --onto main --wait');
    shop.git(shop.first, 'merge', '--ff-only', 'quorate/landed/main');
    expect(shop.git(shop.first, 'diff', '--name-only', 'HEAD@{1}'), 'the dropped commit stays out').to.equal('other');
  });

  it('offers no merge that fails the check, and lets a further change fix that @soak', async () => {
    await worker(shop.first);
    await approvedNight('touch cat');
    await land();
    const offered = shop.git(shop.first, 'rev-parse', 'quorate/landed/main');
    shop.commit(shop.first, { dog: '' });

    const { code, out, err } = await line('land --batch night --onto main --wait');

    expect([code, shop.git(shop.first, 'rev-parse', 'quorate/landed/main')]).to.deep.equal([1, offered]);
    expect(out).to.not.match(/1 landed|git merge/);
    expect(err).to.contain('main with the changes on quorate/landed/main fails the check');
    await submit('rename', { payload: 'mv dog hound' }).then(() => resultOf('rename'));
    await line('task review rename --approve');
    expect((await line('land night-1 rename --onto main --wait')).out).to.contain('2 of 2 landed');
    shop.git(shop.first, 'merge', '--ff-only', 'quorate/landed/main');
    expect(shop.git(shop.first, 'ls-files', 'cat', 'dog', 'hound')).to.equal('cat\nhound');
  });

  it('has a person approve a resolution that removes a landed file, and then names the loss @soak', async () => {
    await worker(shop.first, '--push', 'origin');
    await approvedNight('touch cat', 'touch dog');
    script('mend', 'rm cat');

    const waiting = await land('--accept-resolutions');
    await line(`task review ${(await changeOf('night-2')).revision} --approve`);
    await until('the loss', async () => /main has undone it/.exec((await changeOf('night-1')).landing?.detail) ?? undefined);

    expect(waiting.code).to.equal(1);
    expect(waiting.out).to.contain('1 of 2 landed').and.contain('drops edits');
  });

  it('shows text as text, and lands it whatever the attributes of the checkout have become', async () => {
    await worker(shop.first);
    await approvedNight(String.raw`printf '# \0\nhidden\n' >> price.txt; echo drawn > a.svg`);
    shop.commit(shop.first, { '.gitattributes': '*.svg -diff\n' });

    expect(await diffOf('night-1')).to.contain('\n+hidden\n');
    expect((await land()).out).to.contain('1 of 1 landed');
  });

  it('lets a change die whose file of Git LFS has no content, and names the file', async () => {
    const pointer = `version https://git-lfs.github.com/spec/v1\noid sha256:${'1'.repeat(64)}\nsize 5\n`;
    start(shop.first, tool, '--stdin', 'text', '--push', 'origin');

    await submit('lost', { payload: `echo '*.bin filter=lfs' > .gitattributes; printf '${pointer}' > a.bin`, maxAttempts: 1 });

    expect(await endOf('lost'))
      .to.include({ state: 'dead' })
      .and.have.property('error')
      .that.contains('(missing) a.bin');
  });

  it('shows a file that a resolution brings back, and has a person approve that', async () => {
    await worker(shop.first);
    await approvedNight('echo 2 >> price.txt');
    shop.git(shop.first, 'rm', 'price.txt');
    shop.commit(shop.first, {});
    script('mend', 'touch other');

    expect((await land('--accept-resolutions')).err).to.contain('has left a conflicting file');
    expect(await diffOf((await changeOf('night-1')).revision)).to.match(/b\/price\.txt\nnew file/);
  });

  it('waits while the target is red, and gives a tool three rounds for its conflict @soak', async () => {
    await worker(shop.first, '--push', 'origin');
    await approvedNight('echo 2 >> price.txt', 'touch last');
    personPushes({ red: '', 'price.txt': '1\n9\n' });
    script('mend', 'echo called >> $ROOT/feedback');

    await line('land --batch night --onto main --accept-resolutions');
    await until('the queue to wait', async () => /main is red/.exec((await changeOf('night-2')).landing?.detail) ?? undefined);
    shop.git(shop.second, 'rm', 'red');
    personPushes({});
    const { code, err } = await land('--accept-resolutions');

    expect([code, feedback().match(/called/g)?.length, subjects().at(-1)], err).to.deep.equal([1, 3, 'touch last']);
    expect(err).to.contain('1 of 2 changes have not landed').and.contain('conflict markers');
  });

  it('has the conflict of the change that mends a red target resolved, and spends one turn on any other @soak', async () => {
    personPushes({ 'other.txt': '1\n' });
    shop.git(shop.first, 'pull', '--ff-only');
    await worker(shop.first, '--push', 'origin');
    await approvedNight('echo 2 >> other.txt', 'echo 2 >> price.txt');
    personPushes({ red: '', 'price.txt': '1\n9\n', 'other.txt': '1\n9\n' });
    script('mend', `echo called >> $ROOT/feedback; ! grep -q '^<' price.txt || rm red; sed -i '/^[<=>]/d' *.txt`);

    const { code, err } = await land('--accept-resolutions');

    expect([code, feedback().match(/called/g)?.length], err).to.deep.equal([0, 2]);
    expect(subjects().slice(-2)).to.deep.equal(['echo 2 >> price.txt', 'echo 2 >> other.txt']);
  });

  it('keeps changes in their repository beside the worker of a fork', async () => {
    const fork = join(shop.root, 'bob', 'remote.git');
    const clone = join(shop.root, 'bob', 'shop');
    shop.git(shop.root, 'clone', '--bare', shop.remote, fork);
    shop.git(shop.root, 'clone', fork, clone);
    await Promise.all([worker(clone, '--push', 'origin'), worker(shop.first, '--push', 'origin')]);

    await approvedNight('touch one', 'touch two');

    expect((await land()).out).to.contain('2 of 2 landed');
    expect([subjects(), shop.refs(fork, 'refs'), shop.git(fork, 'rev-parse', 'main')]).to.deep.equal([
      ['touch one', 'touch two'],
      ['refs/heads/main'],
      shop.base,
    ]);
  });

  it('lands nothing unapproved: neither a predecessor, nor a change that is rejected during its check', async () => {
    await worker(shop.first, '--push', 'origin');
    await submit('a', { payload: 'touch a' });
    await submit('b', { payload: 'touch b', after: ['a'] });
    await resultOf('b');
    await line('task review b --approve');

    expect((await line('land a --onto main')).err).to.contain('not approved');
    expect((await line('land b --onto main --wait')).err).to.contain('builds on a');
    await line('task review a --approve');
    script('meanwhile', 'echo yes > $ROOT/checking; until [ -e $ROOT/go ]; do sleep 0.1; done');
    await client.tasks.submit({ id: 'by-hand', type: 'quorate.land', payload: { changes: ['a', 'b'], onto: 'main' } });
    await shop.written('checking');
    await line('task review a --reject');
    script('go', '');

    expect((await endOf('by-hand')).error).to.contain('a: rejected');
    expect(shop.git(shop.remote, 'rev-parse', 'main')).to.equal(shop.base);
  });

  it('moves a change to a newer base, and shows only its own work, also if the tool rebases', async () => {
    await worker(shop.first);
    await approvedNight('echo 1 > one', 'echo 2 > two');
    const base = shop.commit(shop.first, { person: 'x\n', other: 'y\n' });
    const revised = async (id: string, flags: string, mend: string) => {
      script('mend', mend);
      await line(`task review ${id} ${flags}`);
      return await resultOf((await changeOf(id)).revision);
    };
    const git = 'git -c user.name=Tool -c user.email=tool@example.org';

    expect(await revised('night-1', '--base main', 'true')).to.include({ base, files: 1 });
    expect(await revised('night-2', '--ask Rebase', `git switch -c own; git add -A; ${git} commit -m own; ${git} rebase main`)).to.include({
      base,
      files: 1,
    });
  });
});
