import { execFileSync } from 'node:child_process';
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import {
  client,
  endOf,
  idOf,
  quorate,
  resultOf,
  shop,
  start,
  submit,
  submitNight,
  textIn,
  useWorkshop,
} from '../../support/executor/workshop.ts';
import { until } from '../../support/polling.ts';

describe('agent run --worktree: a verdict is about the commit @slow @soak', () => {
  useWorkshop();

  const upgrade = ['--setup', 'cp price.txt built', '--check', 'grep -v 2 built'];

  it('fails an upgrade that only a new setup reveals, and describes the whole change once it is mended', async () => {
    start(
      shop.first,
      'case $QUORATE_ROUND in 1) echo 2 > price.txt; echo Upgraded.;; *) echo 3 > price.txt; echo Mended.;; esac',
      ...upgrade,
    );
    const payload = 'Raise the price of all the articles that our shop has been selling internationally.';

    const { summary, commit } = await submit('{t}', { payload }).then(() => resultOf('{t}'));

    expect(summary).to.equal('Upgraded.\n\nMended.');
    expect(shop.git(shop.first, 'log', '-1', '--format=%B', commit)).to.equal(
      `Raise the price of all the articles that our shop has been selling…\n\n> ${payload}\n\n${summary}\n\nQuorate-Task: {t}`,
    );
  });

  it('passes the same upgrade with --check-in-worktree', async () => {
    start(shop.first, 'echo 2 > price.txt', ...upgrade, '--check-in-worktree');

    await submit('t');

    expect(await textIn(shop.first, 't', 'price.txt')).to.equal('2');
  });

  const flaws: Record<string, [edit: string, flags: string[], feedback: RegExp]> = {
    'breaks the setup': ['touch flaw', ['--setup', '! test -e flaw'], /the setup `.*`: exit 1/],
    'needs an ignored file': ['touch flaw built', ['--check', '! test -e flaw || test -e built'], /git ignores them: built/],
    'fails, with the paths of its own worktree': ['touch flaw', ['--check', '! ls "$PWD/flaw"'], /\.work\/t-\d+\/flaw/],
    'links to its own worktree': ['ln -s "$PWD/price.txt" flaw', [], /broken in a clone: flaw/],
  };
  for (const [what, [edit, flags, feedback]] of Object.entries(flaws))
    it(`tells the tool of a change that ${what}`, async () => {
      start(shop.first, `if [ $QUORATE_ROUND = 1 ]; then ${edit}; else rm flaw; cat "$QUORATE_FEEDBACK_FILE"; fi`, ...flags);

      await submit('t');

      expect((await resultOf('t')).summary).to.match(feedback);
    });

  it("commits the setup's files with --commit-setup-files", async () => {
    start(shop.first, 'true', '--setup', 'echo 7 > lock', '--commit-setup-files');

    await submit('t');

    expect(await textIn(shop.first, 't', 'lock')).to.equal('7');
  });

  it('runs setup, tool and check in the folder of --dir', async () => {
    start(
      join(shop.first, 'test'),
      'cp ready new',
      '--dir',
      'test',
      '--setup',
      'ls *.js > ready',
      '--check',
      'cat new ready price.test.js',
    );

    await submit('t');

    expect(await textIn(shop.first, 't', 'test/new')).to.equal('price.test.js');
    expect(await resultOf('t')).to.include({ files: 1 });
  });

  it("lists a change of no file with the tool's answer, and not as passed", async () => {
    start(shop.first, 'echo I may not write.', '--check', 'true');

    await submitNight(shop.first, 1).then(() => endOf('night-1'));

    expect((await quorate(shop.first, 'batch wait night')).err).to.contain('night-1 made no changes');
    for (const line of ['batch changes night', 'task review night-1'])
      expect((await quorate(shop.first, line)).out)
        .to.match(/no changes.*I may not write/s)
        .and.not.contain('passed');
  });

  it('lets no tool win a race by changing nothing', async () => {
    start(shop.first, 'echo I may not write.', '--capabilities', 'idle');
    await submit('t', { race: ['idle', 'busy'] });
    await until('the runners', async () => (await client.tasks.get('t')).runners);
    expect((await endOf('t.idle')).error).to.match(/^no changes.*I may not write/);

    start(shop.first, 'touch new', '--capabilities', 'busy');

    expect(await resultOf('t')).to.include({ files: 1 });
  });

  it('refuses a Python environment that imports the checkout', async () => {
    const environment = join(shop.root, 'environment');
    shop.commit(shop.first, { 'src/shop.py': '' });
    execFileSync('python3', ['-m', 'venv', '--without-pip', environment]);
    const [python = ''] = readdirSync(join(environment, 'lib'));
    writeFileSync(join(environment, 'lib', python, 'site-packages/shop.pth'), join(shop.first, 'src'));
    const plain = start(shop.first, 'true', '--check', 'true', '--id', 'plain');
    shop.env.PATH = `${environment}/bin:${shop.env.PATH}`;

    const active = start(shop.first, 'true', '--check', 'true');
    await Promise.all([idOf(plain), active.exited]);

    expect(active.log)
      .to.match(/editable install that points into the checkout.*python3 -m venv/s)
      .and.not.contain('registered');
    expect(plain.log).to.not.match(/warning: (?!this cluster asks for no token)/);
  });

  it('refuses to start if a search path leads into the checkout', async () => {
    Object.assign(shop.env, { PYTHONPATH: shop.first });
    const worker = start(shop.first, 'true', '--check', 'true');

    await worker.exited;

    expect(worker.log).to.contain('$PYTHONPATH points into the checkout').and.not.contain('registered');
  });

  it("makes no unsigned commit if the user signs commits, and git can't sign", async () => {
    const settings = { 'commit.gpgsign': 'yes', 'gpg.format': 'ssh', 'user.signingkey': join(shop.root, 'missing') };
    for (const setting of Object.entries(settings)) shop.git(shop.first, 'config', ...setting);
    const worker = start(shop.first, 'echo 2 > price.txt');

    await submit('t');

    await worker.says("the commit can't be signed");
    expect(worker.log).to.contain("this worker can't sign");
    expect(shop.refs(shop.first, 'refs/heads/quorate')).to.deep.equal([]);
  });

  it('signs the commit if the user signs commits', async () => {
    const key = join(shop.root, 'key');
    execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', key]);
    writeFileSync(`${key}.allowed`, `* ${await shop.written('key.pub')}`);
    const settings = {
      'commit.gpgsign': 'yes',
      'gpg.format': 'ssh',
      'user.signingkey': key,
      'gpg.ssh.allowedSignersFile': `${key}.allowed`,
    };
    for (const setting of Object.entries(settings)) shop.git(shop.first, 'config', ...setting);
    start(shop.first, 'echo 2 > price.txt');

    const { branch } = await submit('t').then(() => resultOf('t'));

    expect(shop.git(shop.first, 'log', '-1', '--format=%G? %P', branch)).to.equal(`G ${shop.base}`);
  });
});
