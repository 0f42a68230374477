import { type ChildProcess, execFile, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect } from 'chai';
import type { Browser } from 'playwright-core';
import { startBrowser } from '../../support/dashboard/browser.ts';
import { Tab } from '../../support/dashboard/dashboard-tab.ts';
import { json, posting, served, until, untilSlowly } from '../../support/polling.ts';
import { executable, servedCommand } from '../../support/processes/executable.ts';
import { freePorts } from '../../support/processes/ports.ts';
import { ProcessCluster, steady } from '../../support/processes/process-cluster.ts';

/** The worker's command. The first two rows change adjacent lines, and the third a distant line of the same file. */
const edit = String.raw`
case "$QUORATE_TASK_ID" in
  night-1) seq 1 30 | sed 's/^5$/five/' > numbers.txt;;
  night-2) seq 1 30 | sed 's/^6$/six/' > numbers.txt; echo kept > approved.txt;;
  night-2.rev-*) seq 1 30 | sed 's/^5$/five/; s/^6$/six/' > numbers.txt;;
  *) seq 1 30 | sed "s/^20$/$QUORATE_TASK_ID/" > numbers.txt;;
esac`;

// The tests tell one story. Ended tasks are only in the history.
describe('end to end: the morning after a batch of changes @soak', function () {
  this.timeout(180_000);
  let cluster: ProcessCluster;
  let browser: Browser;
  let env: NodeJS.ProcessEnv;
  let base = '';
  let ntfy = '';
  const children: ChildProcess[] = [];
  const at = (name: string): string => join(cluster.directory, name);
  const cli = (...args: string[]) => servedCommand(...args, '--endpoints', base);
  const sh = (script: string): string => execFileSync('sh', ['-ec', script], { cwd: at('.'), env, encoding: 'utf8', stdio: 'pipe' });
  const notifierIs = (state: string) =>
    until(`the notifier to be ${state}`, async () => (await json(`${base}/v1/notifier`))?.['state'] === state || undefined);
  const waitingIs = (wanted: RegExp) =>
    until(`${wanted} to wait`, async () => {
      const items = (await json(`${base}/v1/waiting`))?.['items'] as { gate: string; task: string }[] | undefined;
      return (items && wanted.test(items.map(({ gate, task }) => `${gate} ${task}`).join())) || undefined;
    });
  const messages = (count: number) =>
    untilSlowly(`${count} messages`, async () => {
      const { stdout } = await promisify(execFile)('ntfy', ['subscribe', '--poll', `http://${ntfy}/morning`]);
      const lines = stdout.split('\n').filter(Boolean);
      return lines.length < count ? undefined : lines.map((line) => JSON.parse(line) as { title: string; message: string });
    });

  before(async () => {
    [cluster, browser] = await Promise.all([ProcessCluster.up(3, ...steady), startBrowser()]);
    [base = ''] = cluster.endpoints;
    ntfy = `127.0.0.1:${await freePorts(1)}`;
    writeFileSync(at('gitconfig'), '[user]\nname = Test\nemail = test@example.com\n[init]\ndefaultBranch = main\n');
    writeFileSync(at('changes.txt'), 'Spell out <b>five</b>\nSpell out six\nName the twentieth line\n');
    writeFileSync(
      at('ntfy.yml'),
      `listen-http: "${ntfy}"\nvisitor-request-limit-exempt-hosts: 127.0.0.1\nvisitor-request-limit-burst: 100000\n`,
    );
    env = { ...process.env, GIT_CONFIG_GLOBAL: at('gitconfig'), QUORATE_ENDPOINTS: cluster.endpoints.join() };
    sh('git init shop; cd shop; seq 1 30 > numbers.txt; git add .; git commit -m Begin');
    sh('cd shop; git switch -c red; touch broken; git add .; git commit -m Break; git switch main');
    await served(`${base}/v1/queues/default`, { ...posting({ keepMs: 0 }), method: 'PUT' });
  });

  after(async () => {
    await browser?.close();
    await Promise.all(children.filter((child) => child.kill()).map((child) => once(child, 'exit')));
    await cluster?.down();
  });

  it('tells ntfy of a stall and of the end once each, although ntfy was down and the leader is killed', async () => {
    await cli('notify', 'set', 'ntfy', `http://${ntfy}/morning`, '--stalled-after', '1s');
    await cli('task', 'submit', 'fix', '--from', at('changes.txt'), '--id', 'night');
    await notifierIs('failing');
    const leader = await cluster.leader();
    base = `${cluster.endpoints[leader % 3]}`;

    process.kill(cluster.pid(leader), 'SIGKILL');
    children.push(spawn('ntfy', ['serve', '--config', at('ntfy.yml')], { stdio: 'ignore' }));
    await notifierIs('working');
    await cli('notify', 'set', 'ntfy', `http://${ntfy}/morning`);
    const flags = ['--worktree', '--exec', edit, '--check', 'test ! -e broken'];
    children.push(
      spawn(process.execPath, [executable, 'agent', 'run', '--id', 'coder', ...flags], { cwd: at('shop'), env, stdio: 'ignore' }),
    );

    const told = await messages(2);
    expect(told.map(({ title }) => title)).to.deep.equal(['Batch night has stalled', 'Batch night has ended']);
    expect(told[0]?.message).to.contain('3 rows: 3 waiting\nnight-1: no agent is up');
    expect(told[1]?.message).to.match(/^3 rows: 3 succeeded\n.*Next: quorate batch changes night$/s);
  });

  it('reviews by keys, marks the conflict, lands, and shows only the resolution', async () => {
    const tab = await Tab.open(browser, `${base}/ui/`);
    const press = async (key: string, ...texts: (string | RegExp)[]): Promise<void> => {
      await tab.isCalm();
      await tab.page.keyboard.press(key);
      await tab.sees(...texts);
    };
    await tab.sees(/Needs you.*Spell out <b>five<\/b>.*night-3: its change waits for a review/s);
    await tab.go('/tasks?view=table', 'fix · Spell out six');
    await press('r', '3 changes to review', 'conflicts with night-2 in numbers.txt', 'conflicts with night-1 in numbers.txt');
    expect(await tab.page.locator('.pill', { hasText: 'conflicts' }).count()).to.equal(2);
    await tab.check('reviews', 'phone', 'light');

    await press('n', '5+five');
    await tab.doubleClick(tab.button('Approve'));
    await tab.sees('6+six');
    await press('a', '20+night-3');
    await press('c');
    await tab.page.keyboard.type('Try again.');
    await press('Control+Enter', /approved.*approved.*night-3\.rev-/s);
    await tab.doubleClick(tab.button('Land approved'));
    await tab.sees('1 of 2 landed', 'git merge --ff-only refs/heads/quorate/landed/main', '2 changes to review');
    await waitingIs(/^review night-2\.rev-\w+,review night-3\.rev-\w+$/);
    await tab.check('landing', 'phone', 'light');
    await press('n', '−=======');
    expect(await tab.page.locator('.diff code').allInnerTexts()).to.deep.equal(['numbers.txt']);
    await tab.button('Show the whole change').click();
    await tab.sees('approved.txt new');
    await press('a', '20+night-3.rev-');

    await tab.go('/batches/night', /five.*merged.*six.*merged.*twentieth/s);
    await waitingIs(/^review night-3\.rev-\w+$/);
    expect(sh('git -C shop show quorate/landed/main:numbers.txt')).to.contain('4\nfive\nsix\n7');
    expect(tab.faults).to.deep.equal([]);
    await tab.page.close();
  });

  it('lists a single change with its prompt, and then its landing while that waits for a red target', async () => {
    await served(`${base}/v1/tasks`, posting({ id: 'solo', type: 'fix', payload: { prompt: 'Two\nlines\u001b[2J' } }));
    await waitingIs(/review solo/);
    expect((await cli('waiting')).stdout)
      .to.contain('prompt: Two lines\\u001b[2J')
      .and.contain('next: quorate task diff solo');

    await cli('task', 'review', 'solo', '--approve');
    const { id } = await served(`${base}/v1/landings`, posting({ tasks: ['solo'], onto: 'red' }));
    await waitingIs(/^landing land-\w+,review night-3\.rev-\w+$/);
    await cli('task', 'cancel', String(id));

    await waitingIs(/^review night-3\.rev-\w+$/);
    expect(await messages(2)).to.have.length(2);
  });
});
