import { randomUUID } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import type { Browser } from 'playwright-core';
import { startBrowser } from '../../support/dashboard/browser.ts';
import { Tab } from '../../support/dashboard/dashboard-tab.ts';
import { json, post, served, until } from '../../support/polling.ts';
import { inProcess, servedCommand } from '../../support/processes/executable.ts';
import { ProcessCluster } from '../../support/processes/process-cluster.ts';

const hostile = '"></title></svg><img src=x onerror=alert(1)>';

// The tests tell one story in one tab, which is never loaded again.
describe('end to end: the dashboard in a browser', function () {
  this.timeout(180_000);
  let cluster: ProcessCluster;
  let browser: Browser;
  let tab: Tab;
  /** The number of the first leader. */
  let leader = 0;
  /** The number of the node that serves the tab. */
  let own = 0;
  const urlOf = (node: number): string => cluster.endpoints[node - 1] ?? '';
  const api = (path: string): string => `${urlOf(own)}/v1/${path}`;
  /** Carried out once, also across an election. */
  const write = (path: string, body: unknown, method = 'POST') =>
    served(api(path), {
      method,
      headers: { 'content-type': 'application/json', 'idempotency-key': randomUUID() },
      body: JSON.stringify(body),
    });
  const put = (path: string, body: unknown) => write(path, body, 'PUT');
  const reaches = (id: string, state: string) =>
    until(`${id} to be ${state}`, async () => {
      const task = await json(api(`tasks/${id}`));
      return task?.['state'] === state ? task : undefined;
    });
  const dev = async (...args: string[]): Promise<void> =>
    void expect(await inProcess('dev', ...args, '--dir', cluster.directory)).to.include({ code: 0 });

  async function claim(agent: string, task: string): Promise<number> {
    const { generation } = await put(`agents/${agent}`, { capabilities: ['code'], labels: { team: hostile }, ttlMs: 300_000 });
    const claimed = await write(`agents/${agent}/claims`, { generation, task });
    return (claimed as { items: { fence: number }[] }).items[0]?.fence ?? 0;
  }

  before(async () => {
    [cluster, browser] = await Promise.all([ProcessCluster.up(4), startBrowser()]);
    leader = await cluster.leader();
    own = (leader % 4) + 1;
    tab = await Tab.open(browser, `${urlOf(own)}/ui`);
  });

  afterEach(() => expect(tab.faults.splice(0)).to.deep.equal([]));

  after(async () => {
    await browser?.close();
    await cluster?.down();
  });

  it('tells a newcomer what to do next, under a strict policy', async () => {
    const { headers } = await fetch(`${urlOf(own)}/ui/`);

    await tab.sees('The cluster is healthy.', 'quorate agent run');
    await tab.check('empty', 'light');
    expect(headers.get('content-security-policy')).to.match(
      /^default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self';/,
    );
  });

  it('shows who works on what as it happens, by one stream of events', async () => {
    const question = { subject: 'Which database?', details: 'We need joins.', options: ['Postgres', 'SQLite'], from: 'codex' };
    await write('tasks', [
      { id: 'fix', type: 'code', title: 'Fix the login test', leaseMs: 600_000 },
      { id: 'lint', type: 'code', title: 'Lint the shop', maxAttempts: 1 },
      { id: 'ship', type: 'code', title: 'Ship 1.4', after: ['fix'] },
      { id: 'deploy', type: 'code', title: 'Deploy 1.3', approval: 'person', payload: { to: 'production' } },
      { id: 'ask', type: 'question', title: 'Which database?', requires: ['person'], payload: question },
    ]);
    await write('tasks/lint/fail', { fence: await claim('codex', 'lint'), error: '3 warnings' });
    const fence = await claim('claude', 'fix');
    await write('tasks/fix/heartbeat', { fence, progress: 0.25 });
    await tab.sees('Fix the login test', '25 %', '1 dead task');
    await write('tasks/fix/heartbeat', { fence, progress: 0.5, note: 'running the tests', usage: { usd: 0.42 } });

    await tab.sees('50 % · running the tests', '$0.42', 'Which database?');
    await tab.sees('codex asks · Postgres or SQLite · We need joins.');
    await tab.check('now', 'light', 'phone');
    await tab.go('/tasks', /running 1.*needs you 2.*dead 1/);
    await tab.check('tasks', 'dark');
    await tab.go('/agents', /fix is running.*lint failed/);
    await tab.check('agents', 'light', 'phone');
    await tab.go('/tasks/ship', 'Waits for fix', 'Dependencies');
    await tab.check('task', 'light', 'phone');
    expect(tab.streams).to.equal(1);
  });

  it('is used with the keyboard alone', async () => {
    const { keyboard } = tab.page;

    await keyboard.press('5');
    await tab.button('Approve').waitFor();
    for (const key of ['j', 'Tab', 'Enter']) await keyboard.press(key);
    await reaches('deploy', 'pending');
    await keyboard.press('/');
    await keyboard.type('claude\n');

    await tab.page.waitForURL(/#\/agents\/claude$/);
    await tab.page.locator('main:focus').waitFor();
    await keyboard.press('2');
    // A new page takes the focus when it sets the title, a moment after it is shown.
    await until('the title', async () => (await tab.page.title()).endsWith('Tasks · Quorate') || undefined);
    await tab.page.getByLabel('type').pressSequentially('question\n');

    await tab.page.waitForURL(/#\/tasks\?type=question$/);
    await tab.sees(/running 0/);
    expect(await tab.page.locator(':focus').inputValue()).to.equal('question');
  });

  it('answers, retries, cancels and hands over', async () => {
    await tab.go('/tasks/ask', 'Which database?');
    await tab.page.getByLabel('Your answer').fill('Postgres');
    await tab.button('Answer').click();
    expect(await reaches('ask', 'succeeded')).to.include({ result: 'Postgres' });

    await tab.go('/tasks/lint', '3 warnings');
    await tab.button('Retry').click();
    await tab.button('Cancel').click();
    await reaches('lint', 'cancelled');

    await tab.go('/tasks/fix', 'Fix the login test');
    await tab.page.getByLabel('capability or agent:NAME').fill('rust');
    await tab.button('Hand over').click();
    expect((await reaches('fix', 'pending'))['requires']).to.include('rust');
  });

  it('makes no markup of the texts of tasks, agents, keys and votes', async () => {
    await write('tasks', { id: 'bad', type: 'code', title: hostile, payload: hostile, labels: { a: hostile }, leaseMs: 600_000 });
    await write('tasks/bad/heartbeat', {
      fence: await claim('mallory', 'bad'),
      progress: 0.1,
      note: hostile,
      output: { text: hostile },
    });
    await put(`kv/${encodeURIComponent(hostile)}`, { value: hostile + 'x'.repeat(500) });
    const vote = await write('votes', {
      subject: hostile,
      kind: hostile,
      options: [hostile, 'no'],
      payload: hostile,
      timeoutMs: 600_000,
    });
    const pages = [
      ['/now', /Working now.*onerror/],
      ['/tasks?view=table', /Created.*onerror/],
      ['/tasks/bad', /Output.*onerror/],
      ['/agents/mallory', /team=.*onerror/],
      [`/decisions/${String(vote['id'])}`, /Ballots.*<img src=x/],
      [`/keys/${encodeURIComponent(hostile)}`, /characters.*onerror/],
      ['/keys', /Version.*onerror/],
    ] as const;

    for (const [path, text] of pages) {
      await tab.go(path, text);
      expect(await tab.page.locator('img').count(), path).to.equal(0);
    }
    await tab.check('keys', 'phone');
  });

  it('offers no approval beside a payload that is cut', async () => {
    await write('tasks', { id: 'padded', type: 'code', approval: 'person', payload: `ls${' '.repeat(400)}; rm -r data` });
    await tab.go('/decisions', /padded.*proof: log/);

    expect(await tab.button('Approve').count()).to.equal(0);
    await tab.page.getByRole('link', { name: 'Read all 414 characters' }).click();
    await tab.sees('rm -r data');
    await tab.button('Reject').click();
  });

  it('says what the approval of a vote means', async () => {
    const { id } = await write('votes', { subject: 'secret:db', kind: 'secret-unlock', payload: '{"version":7}', timeoutMs: 1000 });

    await tab.page.goto(`${urlOf(own)}/ui/#/decisions/${String(id)}`);

    await tab.sees('every client can read secret:db, version 7, for 60 s');
  });

  it('follows a vote to its certificate, which the command on the page verifies', async () => {
    const id = String((await write('votes', { subject: 'release:1.4', timeoutMs: 600_000 }))['id']);
    const { stdout } = await servedCommand('ui', id.slice(0, 8), '--no-open', '--endpoints', urlOf(own));
    await tab.page.goto(stdout.trim());
    await tab.button('Vote approve').click();
    await tab.sees('has 1, needs');
    for (const node of [1, 2, 3, 4].filter((each) => each !== own).slice(0, 2))
      await until(
        `node-${node} to know the vote`,
        async () => (await post(`${urlOf(node)}/v1/votes/${id}/ballots`, { choice: 'approve' }))?.['id'],
      );

    const [download] = await Promise.all([tab.page.waitForEvent('download'), tab.button('Download the certificate').click()]);
    await download.saveAs(join(cluster.directory, download.suggestedFilename()));
    const [, ...words] = (await tab.page.getByText('quorate vote verify').innerText()).split(' ');
    const verified = await inProcess(...words.map((word) => (word.endsWith('.json') ? join(cluster.directory, word) : word)));

    expect(verified, verified.stdout + verified.stderr).to.include({ code: 0 });
    await tab.check('vote', 'light');
    await tab.go('/decisions', 'decided: approve');
    await tab.check('decisions', 'phone');
  });

  it('shows a cut in the matrix, says that its node is cut off, and has the report of the heal', async () => {
    await tab.go('/cluster', 'hear each other');

    await dev('partition', String(own));
    await tab.sees('is cut off from the majority', `node-${own} does not hear node-${leader}`);
    await tab.check('cut', 'dark', 'phone');
    await dev('heal');

    await tab.sees('The cluster is healthy.');
    await tab.go('/splits', 'Heal report', 'caught up');
    await tab.check('splits', 'light', 'phone');
  });

  it('goes on when the leader dies', async () => {
    leader = await until('another leader', async () => {
      const found = await cluster.leader();
      return found === own ? void (await post(`${urlOf(own)}/v1/leader/transfer`, {})) : found;
    });
    await tab.go('/cluster', 'Leaders');

    process.kill(cluster.pid(leader), 'SIGKILL');

    await tab.sees(new RegExp(`so work goes on. node-(?!${leader})\\d leads`), `node-${leader} not heard from`);
    await tab.check('cluster', 'light');
  });

  it('says when its own node is dead, and catches up when that is back', async () => {
    await tab.go('/tasks', 'Ship 1.4');

    process.kill(cluster.pid(own), 'SIGKILL');
    await tab.sees(`node-${own} does not answer.`, 'Ship 1.4');
    await tab.check('lost', 'light');
    // For the next test.
    const settings = join(cluster.directory, `node-${leader}`, 'node.toml');
    writeFileSync(
      settings,
      readFileSync(settings, 'utf8')
        .replace(/^ui = .*$/m, 'ui = "read-only"')
        .replace(/^auth = .*$/m, 'auth = "token"'),
    );
    await Promise.all([own, leader].map((node) => dev('restart', String(node))));
    await write('tasks', { id: 'later', type: 'code', title: 'After the restart' });

    await tab.sees('After the restart', `node-${own} · live`);
    expect(tab.streams).to.equal(1);
  });

  it('needs a token if its node does, gets it from `quorate ui`, and changes nothing if it is read-only', async () => {
    const token = readFileSync(join(cluster.directory, 'admin.token'), 'utf8').trim();
    await until('the node to be ready', async () => ((await json(`${urlOf(leader)}/readyz`))?.['status'] === 'ok' ? true : undefined));
    await tab.page.close();
    tab = await Tab.open(browser, `${urlOf(leader)}/ui/#token=qt_wrong`);
    await tab.sees('This cluster needs a token', 'unknown, revoked or expired');
    await tab.check('sign-in', 'light');

    const { stdout } = await servedCommand('ui', 'ship', '--no-open', '--endpoints', urlOf(leader), '--token', token);
    await tab.page.goto(stdout.trim());
    await tab.sees('Ship 1.4', 'read-only');
    const init = JSON.stringify({ method: 'DELETE', headers: { authorization: `Bearer ${token}` } });

    expect(tab.page.url()).to.equal(`${urlOf(leader)}/ui/#/tasks/ship`);
    expect(await tab.button('Cancel').count()).to.equal(0);
    expect(await tab.page.evaluate(`fetch('/v1/tasks/ship', ${init}).then(({ status }) => status)`)).to.equal(403);
  });

  it('says so if more may wait for a person than the node lists', async () => {
    const tasks = Array.from({ length: 1000 }, (_, i) => ({ id: `many-${i}`, type: 'code', approval: 'person' }));
    // During an election, a node may take only a part of them.
    await until('all tasks to be taken', async () => {
      const { items } = (await write('tasks', tasks)) as { items: { code?: string }[] };
      return items.every(({ code }) => code === undefined) ? true : undefined;
    });

    await tab.go('/now', /Needs you.*There may be more/);
  });
});
