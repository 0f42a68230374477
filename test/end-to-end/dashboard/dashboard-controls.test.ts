import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import type { Browser } from 'playwright-core';
import { createClient, createWorker, FatalTaskError } from '../../../src/client/index.ts';
import { stepsCapability } from '../../../src/core/steps.ts';
import { startBrowser } from '../../support/dashboard/browser.ts';
import { Tab } from '../../support/dashboard/dashboard-tab.ts';
import { served, until } from '../../support/polling.ts';
import { inProcess } from '../../support/processes/executable.ts';
import { ProcessCluster } from '../../support/processes/process-cluster.ts';

const numbered = (stem: string, count: number): string[] => Array.from({ length: count }, (_, at) => `${stem}${1000 + at}`);

describe('end to end: the actions and the lists of the dashboard', function () {
  this.timeout(180_000);
  let cluster: ProcessCluster;
  let browser: Browser;
  let tab: Tab;
  let token: string;

  const ask = (method: string, path: string, body?: unknown) =>
    served(`${cluster.endpoints[0]}/v1/${path}`, {
      method,
      headers: { authorization: `Bearer ${token}`, ...(body !== undefined && { 'content-type': 'application/json' }) },
      body: body === undefined ? null : JSON.stringify(body),
    });
  const stateOf = async (id: string): Promise<unknown> => (await ask('GET', `tasks/${id}`))['state'];
  const open = (bearer: string, path = 'now') => Tab.open(browser, `${cluster.endpoints[0]}/ui/#token=${bearer}&to=${path}`);
  const fill = (name: string, text: string) => tab.page.getByRole('textbox', { name, exact: true }).first().fill(text);

  async function claim(task: string): Promise<number | undefined> {
    const { generation } = await ask('PUT', 'agents/worker', { capabilities: [stepsCapability], ttlMs: 300_000 });
    const { items } = (await ask('POST', 'agents/worker/claims', { generation, task })) as { items: { fence: number }[] };
    return items[0]?.fence;
  }

  async function die(id: string, fields: object = {}): Promise<void> {
    await ask('POST', 'tasks', { id, type: 'code', ...fields });
    await ask('POST', `tasks/${id}/fail`, { fence: await claim(id), error: `${id} broke`, retryable: false });
  }

  async function forEach(names: readonly string[], make: (name: string) => Promise<unknown>): Promise<void> {
    for (let at = 0; at < names.length; at += 50) await Promise.all(names.slice(at, at + 50).map(make));
  }

  const twice = (label: string) => tab.doubleClick(tab.button(label).first());

  before(async () => {
    [cluster, browser] = await Promise.all([
      ProcessCluster.withKeys({ auth: 'token' }, 4, '--votes-auto-approve', 'routine'),
      startBrowser(),
    ]);
    token = readFileSync(join(cluster.directory, 'admin.token'), 'utf8').trim();
    tab = await open(token);
  });

  afterEach(() => expect(tab.faults.splice(0)).to.deep.equal([]));

  after(async () => {
    await browser?.close();
    await cluster?.down();
  });

  describe('a double click', () => {
    it('approves or rejects one task, and not the one that slides into its place', async () => {
      await ask(
        'POST',
        'tasks',
        numbered('gate-', 4).map((id) => ({ id, type: 'code', approval: 'person' })),
      );
      await tab.sees(/(ApproveReject.*){4}/);

      expect(await twice('Approve')).to.deep.equal(['POST tasks/gate-1000/gates/approval']);
      await tab.page.getByRole('link', { name: 'gate-1000' }).waitFor({ state: 'detached' });
      expect(await twice('Reject')).to.deep.equal(['POST tasks/gate-1001/gates/approval']);
    });

    it('and a single one too, misses a button that has just moved under the pointer', async () => {
      await tab.page.getByRole('link', { name: 'gate-1001' }).waitFor({ state: 'detached' });
      await tab.button('Approve').first().hover();
      await tab.isCalm();
      const clicked = tab.page.evaluate(`new Promise((done) => new MutationObserver((_, observer) => {
        if (document.querySelector('.needs').textContent.includes('gate-1002')) return;
        observer.disconnect();
        setTimeout(() => done(document.querySelector('.needs button').click()));
      }).observe(document.body, { childList: true, subtree: true }))`);
      tab.changes.length = 0;

      await ask('DELETE', 'tasks/gate-1002');
      await clicked;

      await tab.isCalm();
      expect(tab.changes).to.deep.equal([]);
      await ask('DELETE', 'tasks/gate-1003');
    });

    it('acts once on a task', async () => {
      await die('lint');
      await ask('POST', 'tasks', { id: 'ship', type: 'code', after: ['lint'] });
      await tab.go('/tasks/ship', 'Go on without');
      expect(await twice('Go on without')).to.deep.equal(['POST tasks/ship/gates/after']);

      await ask('POST', 'tasks/ship/complete', { fence: await claim('ship'), result: 1 });
      expect(await twice('Run again')).to.deep.equal(['POST tasks']);

      await tab.go('/tasks/lint', 'lint broke');
      expect(await twice('Retry')).to.deep.equal(['POST tasks/lint/retry']);
      await claim('lint');
      await fill('capability or agent:NAME', 'rust');
      expect(await twice('Hand over')).to.deep.equal(['POST tasks/lint/release']);
      expect(await twice('Cancel')).to.deep.equal(['DELETE tasks/lint']);
    });

    it('pauses without resuming', async () => {
      await ask('PUT', 'queues/slow', {});
      await ask('PUT', 'schedules/yearly', { cron: '0 0 1 1 *', task: { type: 'code' } });
      await ask('POST', 'batches/pair/rows', { task: { type: 'code' }, columns: [], total: 2, payloads: [1, 2] });

      for (const path of ['queues/slow', 'schedules/yearly', 'batches/pair']) {
        await tab.go(`/${path}`, new RegExp(`${path.split('/')[1]}.*Pause`));
        expect(await twice('Pause'), path).to.have.length(1);
        expect(await twice('Resume'), path).to.have.length(1);
      }
    });

    it('acts once on rows, and saves each file once', async () => {
      const files: string[] = [];
      tab.page.on('download', (file) => files.push(file.suggestedFilename()));
      await ask('POST', 'tasks/pair-1/fail', { fence: await claim('pair-1'), error: 'no', retryable: false });

      expect(await twice('Retry failed rows')).to.deep.equal(['POST batches/pair/retry']);
      await tab.page.getByLabel('Select pair-1').check();
      expect(await twice('Cancel 1')).to.deep.equal(['DELETE tasks/pair-1']);
      expect(await twice('Cancel the rest')).to.deep.equal(['POST batches/pair/cancel']);
      await twice('Download CSV');
      await twice('Download workbook');

      expect(await until('the files', () => (files.length > 1 ? files : undefined))).to.deep.equal(['pair.csv', 'pair.xlsx']);
    });

    it('acts once on each selected task', async () => {
      for (const id of numbered('pack-', 4)) await die(id, { type: 'pack' });
      await tab.go('/tasks?type=pack&state=dead');
      const select = async (...ids: string[]): Promise<void> => {
        for (const id of ids) await tab.page.getByLabel(`Select ${id}`).check();
      };

      await select('pack-1000', 'pack-1001');
      expect(await twice('Retry 2')).to.have.members(['POST tasks/pack-1000/retry', 'POST tasks/pack-1001/retry']);
      await tab.page.getByLabel('Select pack-1001').waitFor({ state: 'detached' });
      await select('pack-1002', 'pack-1003');
      expect(await twice('Dismiss 2')).to.have.members(['POST tasks/pack-1002/dismiss', 'POST tasks/pack-1003/dismiss']);

      await tab.sees('No such tasks');
    });

    it('casts one ballot, on a page with the times and the signers of the vote', async () => {
      const { id } = await ask('POST', 'votes', { subject: 'release:2', timeoutMs: 600_000 });
      const operatorOf = (node: number): string => readFileSync(join(cluster.directory, `node-${node}`, 'operator.token'), 'utf8').trim();
      const operator = await open(operatorOf(1), `decisions/${String(id)}`);
      await operator.sees(/Opened\d+ \w+ \d{4}.*Time left\d+ min.*Act by\d+ \w+ \d{4}/);

      expect(await operator.doubleClick(operator.button('Vote approve'))).to.deep.equal([`POST votes/${String(id)}/ballots`]);

      for (const node of [2, 3])
        await served(`${cluster.endpoints[node - 1]}/v1/votes/${String(id)}/ballots`, {
          method: 'POST',
          headers: { authorization: `Bearer ${operatorOf(node)}`, 'content-type': 'application/json' },
          body: '{"choice":"approve"}',
        });
      await operator.sees(/Signed bynode-\d, node-\d, node-\d/);
      await operator.check('vote-times', 'light');
      await operator.page.close();
    });
  });

  describe('a job', () => {
    it('gives an archived task one copy, which takes its place under Errors', async () => {
      await ask('PUT', 'queues/brief', { dead: { forMs: 1000 } });
      await die('sync', { queue: 'brief' });
      await until('the task to be archived', async () => (await ask('GET', 'tasks/sync'))['archived']);
      await tab.go('/errors?queue=brief');
      await tab.page.getByText('sync broke').click();

      await twice('Retry');

      await tab.sees('No failures');
      const { id } = await ask('POST', 'history/tasks/sync/retry');
      expect((await ask('GET', 'tasks?queue=brief'))['items']).to.have.length(1);
      await tab.go('/tasks/sync', `It was retried as ${String(id)}`);
      expect(await tab.button('Retry').count()).to.equal(0);
    });

    it('makes one copy of requests that come together', async () => {
      await die('both', { queue: 'brief', type: 'both' });
      await until('the task to be archived', async () => (await ask('GET', 'tasks/both'))['archived']);

      const answers = await Promise.all([1, 2, 3].map(() => ask('POST', 'history/tasks/both/retry')));

      expect(new Set(answers.map(({ id }) => id)).size).to.equal(1);
      expect((await ask('GET', 'tasks?type=both'))['items']).to.have.length(1);
      expect(await ask('POST', 'tasks/both/dismiss')).to.include({ code: 'wrong_state' });
    });

    it('dismisses a dead task, which the history keeps', async () => {
      await die('typo', { type: 'land' });
      await tab.go('/errors?type=land');
      await tab.page.getByText('typo broke').click();
      await tab.button('Dismiss').waitFor();
      await tab.check('dismiss', 'light', 'phone');

      expect(await twice('Dismiss')).to.deep.equal(['POST tasks/typo/dismiss']);

      await tab.sees('No failures');
      expect(await ask('GET', 'tasks/typo')).to.include({ state: 'dead', archived: true, dismissed: true });
      const ends = [(await ask('GET', 'history?prefix=typo&retried=false'))['items'], (await ask('GET', 'history/tasks/typo'))['ends']];
      for (const [end] of ends as object[][]) expect(end).to.include({ dismissed: true }).and.not.have.property('retried');
      await tab.go('/tasks?search=typo', /typo broke\s*dismissed/);
      expect(await ask('POST', 'tasks/ship/dismiss')).to.include({ code: 'wrong_state' });
    });

    it('takes the answer on the page of the task that asks', async () => {
      await ask('POST', 'tasks', { id: 'plan', type: 'plan', leaseMs: 600_000 });
      const fence = await claim('plan');
      const question = { type: 'question', title: 'Which?\nA or B', payload: 'Which?\nA or B', requires: ['person'] };
      await ask('POST', 'tasks/plan/children', { fence, name: 'ask', tasks: [question] });
      await ask('POST', 'tasks/plan/wait', { fence, name: 'ask:answer', join: 'ask' });
      await tab.go('/tasks/plan');
      await fill('Your answer', 'B');
      await tab.check('question', 'dark', 'phone');
      expect(await tab.page.getByRole('main').innerText())
        .to.include('Which?\nA or B')
        .and.not.include('\\n');

      expect((await twice('Answer')).filter((each) => each.endsWith('/complete'))).to.have.length(1);

      expect(await stateOf('plan')).to.equal('pending');
    });

    it('tells the second of two people that the answer came too late', async () => {
      await ask(
        'POST',
        'tasks',
        numbered('ask-', 2).map((id) => ({ id, type: 'question', requires: ['person'] })),
      );
      const answerFirst = async (task: string): Promise<void> => {
        const person = await ask('PUT', 'agents/other', { capabilities: ['person'] });
        const { items } = (await ask('POST', 'agents/other/claims', { generation: person['generation'], task })) as {
          items: { fence: number }[];
        };
        await ask('POST', `tasks/${task}/complete`, { fence: items[0]?.fence, result: 'first' });
        await ask('DELETE', 'agents/other');
      };
      await tab.go('/decisions', /(Answer.*){2}/);
      await fill('Your answer', 'still typing');

      await answerFirst('ask-1000');
      await tab.sees('came too late, and was not sent: still typing');

      await tab.page.route('**/claims', (route) => answerFirst('ask-1001').then(() => route.continue()), { times: 1 });
      await fill('Your answer', 'second');
      await tab.button('Answer').click();
      await tab.button('Answer').waitFor({ state: 'detached' });
      await tab.sees('Your answer came too late: someone else has answered ask-1001');
    });

    it('starts the rest of a trial after a reload, under a new budget', async () => {
      await tab.go('/batches');
      const buffer = Buffer.from(['name', ...numbered('firm ', 12)].join('\n'));
      await tab.page.locator('[type=file]').setInputFiles({ name: 'firms.csv', mimeType: 'text/csv', buffer });
      await fill('Prompt', 'Rate {{name}}');
      await fill('Name of the batch', 'my batch');
      await tab.sees('but no spaces');
      await fill('Name of the batch', 'firms');
      expect(await twice('Try 5 rows')).to.deep.equal(['POST batches/firms/rows']);
      await tab.sees('Start the other rows');

      await tab.page.reload();
      await tab.page.getByRole('link', { name: 'Start the other rows' }).click();
      await tab.sees('Rate firm 1000');
      await fill('Budget in USD', '2.5');
      await twice('Start 12 rows');

      await tab.sees('7 rows submitted.');
      expect(await ask('GET', 'batches/firms')).to.deep.include({ submitted: 12, budget: { usd: 2.5 } });
      await tab.check('budget', 'phone');
      await fill('Budget in USD', '4');
      expect(await twice('Set the budget')).to.deep.equal(['PUT batches/firms/budget']);
    });

    it('is not offered to a token that can only read', async () => {
      await die('left');
      await ask('POST', 'tasks', { id: 'waits', type: 'code', approval: 'person' });
      const vote = await ask('POST', 'votes', { subject: 'release:3', timeoutMs: 600_000 });
      const reader = await open(String((await ask('POST', 'tokens', { scopes: ['read'] }))['token']));
      const pages = {
        now: 'quorate approve waits',
        'tasks?view=table': 'left broke',
        'tasks/left': 'Changes of state',
        batches: 'firms',
        'batches/firms': 'firm 1011',
        queues: 'brief',
        schedules: 'yearly',
        [`decisions/${String(vote['id'])}`]: 'Only the operator',
      };

      for (const [path, text] of Object.entries(pages)) {
        await reader.go(`/${path}`, text);
        const labels = await reader.page.locator('main :is(button, [type=checkbox], [type=file])').allInnerTexts();
        expect(
          labels.filter((label) => !/^(Copy|Filter|Mark as seen|Download)/.test(label)),
          path,
        ).to.deep.equal([]);
      }
      await reader.page.close();
    });
  });

  describe('a list of ten pages @soak', () => {
    /** Follows the links to the next page, and returns all names that match. */
    async function namesIn(list: string, wanted: RegExp, first: string, pages: 'one' | 'many' = 'many'): Promise<readonly string[]> {
      const pager = `[aria-label="Pages of the ${list}"]`;
      // In one step, because the page may change between two.
      const texts = `['main', '${pager}'].map((selector) => document.querySelector(selector)?.innerText ?? '')`;
      const names = new Set<string>();
      await tab.sees(first);
      for (;;) {
        const { found, hasNext } = await until(`a new page of the ${list}`, async () => {
          const [text = '', links = ''] = await tab.page.evaluate<string[]>(texts);
          const shown = text.match(wanted) ?? [];
          // A page has its links only once it is full.
          const isNew = shown.some((name) => !names.has(name)) && (links !== '' || pages === 'one');
          return isNew || links.trim() === '← First page' ? { found: shown, hasNext: links.includes('Next page') } : undefined;
        });
        for (const name of found) names.add(name);
        if (!hasNext) return [...names].toSorted();
        await tab.page.locator(pager).getByText('Next page').click();
      }
    }

    /** Pages to the end of the list, and then searches for one of its names. */
    async function tryList(path: string, list: string, names: readonly string[], given?: RegExp): Promise<void> {
      const stem = names[0]?.slice(0, -4) ?? '';
      const pattern = given ?? new RegExp(`${stem}\\d{4}`, 'g');
      await tab.go(path);
      expect(await namesIn(list, pattern, stem)).to.deep.equal(names);
      const wanted = names[Math.floor(names.length / 2)] ?? '';
      await fill('search', wanted.slice(1).toUpperCase());
      await tab.button('Filter').click();
      await until(`${wanted} alone`, async () => {
        const found = new Set((await tab.page.getByRole('main').innerText()).match(pattern));
        return (found.size === 1 && found.has(wanted)) || undefined;
      });
    }

    it('of agents, with the filters of `agent query`', async () => {
      const names = numbered('fleet-', 1000);
      const capabilitiesOf = (name: string): string[] => (Number(name.slice(-4)) % 125 === 0 ? ['gpu', 'cpu'] : ['cpu']);
      await forEach(names, (name) =>
        ask('PUT', `agents/${name}`, { capabilities: capabilitiesOf(name), labels: { end: name.slice(-1), all: 'a,b' }, ttlMs: 300_000 }),
      );

      await tryList('/agents', 'agents', names);

      await tab.go('/search?search=gpu', /Agents with this capability.*fleet-1000.*fleet-1875/);
      await tab.go('/agents?all=gpu');
      expect(await namesIn('agents', /fleet-\d+/g, 'fleet-1875', 'one')).to.have.length(8);
      await tab.check('registry', 'light', 'phone');
      await tab.go('/agents?any=gpu,tpu&none=arm&where=end=5, all=a,b&status=available');
      await tab.page.getByRole('link', { name: 'fleet-1000' }).waitFor({ state: 'detached' });
      expect(await namesIn('agents', /fleet-\d+/g, 'fleet-1875', 'one')).to.deep.equal([
        'fleet-1125',
        'fleet-1375',
        'fleet-1625',
        'fleet-1875',
      ]);
    });

    it('of reserved files', async () => {
      const names = numbered('file-', 1000);
      for (let at = 0; at < 1000; at += 20)
        await ask('POST', 'reservations', { agent: `fleet-${1000 + at}`, paths: names.slice(at, at + 20) });

      await tryList('/agents', 'reserved files', names);
    });

    it('of keys, folders and locks', async () => {
      const keys = numbered('users/key-', 2000);
      const folders = numbered('zone-', 300);
      const all = [...keys, ...folders.map((name) => `${name}/a/b`)];
      for (let at = 0; at < all.length; at += 50)
        await ask('POST', 'txn', { changes: all.slice(at, at + 50).map((key) => ({ key, value: 'v' })) });
      const locks = numbered('lock-', 500);

      await tryList('/keys?prefix=users/', 'keys', keys);
      await tab.go('/keys');
      expect(await namesIn('folders', /zone-\d{4}/g, 'zone-1000')).to.deep.equal(folders);
      await tab.check('folders', 'light', 'phone');
      await tab.go('/keys?prefix=us');
      await tab.page.getByRole('link', { name: 'users/', exact: true }).waitFor();

      await forEach(locks, (name) => ask('PUT', `locks/${name}/tickets/${crypto.randomUUID()}`, { ttlMs: 300_000 }));
      await tryList('/keys', 'locks', locks);
    });

    it('of votes, and of all that waits for a person', async () => {
      const subjects = numbered('motion-', 500);
      const tasks = numbered('deploy-', 300);
      for (let at = 0; at < 500; at += 100)
        await ask(
          'POST',
          'votes',
          subjects.slice(at, at + 100).map((subject) => ({ subject, kind: 'routine', wait: 30_000 })),
        );
      await ask(
        'POST',
        'tasks',
        tasks.map((id) => ({ id, type: 'code', approval: 'person' })),
      );

      await tryList('/decisions', 'votes', subjects);
      await tryList('/decisions', 'approvals, questions or ballots', tasks);
      await tab.go('/decisions?search=100', 'motion-1100', 'deploy-1100');
      await tab.check('decisions-search', 'dark', 'phone');
    });

    it('of queues, schedules and batches', async () => {
      const queues = numbered('line-', 1000);
      const schedules = numbered('often-', 500);
      const batches = numbered('sheet-', 640);
      await forEach(queues, (name) => ask('PUT', `queues/${name}`, {}));
      await forEach(schedules, (name) => ask('PUT', `schedules/${name}`, { cron: '0 0 1 1 *', task: { type: 'code' } }));
      await forEach(batches, (id) => ask('POST', `batches/${id}/rows`, { task: { type: 'code' }, columns: [], total: 1, payloads: [1] }));

      await tryList('/queues', 'queues', queues);
      await tryList('/schedules', 'schedules', schedules);
      await tryList('/batches', 'batches', batches);
    });

    it('of rows, children and tasks', async () => {
      const cells = numbered('cell-', 640);
      await ask('POST', 'batches/long/rows', {
        task: { type: 'code' },
        columns: ['name'],
        total: 640,
        payloads: cells.map((name) => ({ name })),
      });
      await tab.go('/batches/long');
      expect(await namesIn('rows', /cell-\d{4}/g, 'cell-1000')).to.deep.equal(cells);

      const types = numbered('kin-', 1000);
      await ask('POST', 'tasks', { id: 'parent', type: 'plan', leaseMs: 600_000 });
      const fence = await claim('parent');
      for (let at = 0; at < 1000; at += 250) {
        const tasks = types.slice(at, at + 250).map((type) => ({ type, labels: { of: 'parent' } }));
        await ask('POST', 'tasks/parent/children', { fence, name: `from-${at}`, tasks });
      }
      await tab.go('/tasks/parent?children-cursor=900');
      await tab.page.getByRole('cell', { name: 'kin-1999' }).waitFor();

      await tab.go('/tasks?label=of=parent', 'Select all 100 that are shown');
      expect(await namesIn('tasks', /kin-\d{4}/g, 'kin-1999')).to.deep.equal(types);
      expect(await tab.page.locator('tbody tr').count()).to.be.at.most(100);
    });

    it('of open changes, and of the causes of errors', async () => {
      const patches = numbered('patch-', 1000);
      const failures = numbered('flaw-', 500);
      // Digits tell no causes apart.
      const causeOf = (id: string): string => id.replaceAll(/\d/g, (digit) => 'abcdefghij'.charAt(Number(digit)));
      const facts = { repository: 'shop', worktree: 'w', base: 'a'.repeat(40), commit: 'b'.repeat(40), files: 1, added: 1, removed: 0 };
      const client = createClient({ endpoints: cluster.endpoints, token });
      const worker = createWorker({ client, agent: { id: 'author', capabilities: ['git'], concurrency: 100 } })
        .onTask('fix', (_task, context) => context.attach('change.json', JSON.stringify(facts)))
        .onTask('flaw', ({ id }) => Promise.reject(new FatalTaskError(causeOf(id))));
      await worker.start();
      await forEach(patches, (id) => client.tasks.submit({ id, type: 'fix', requires: ['git'] }));
      await forEach(failures, (id) => client.tasks.submit({ id, type: 'flaw', requires: ['git'] }));
      await forEach([...patches, ...failures], (id) => ask('GET', `tasks/${id}?wait=60s`));
      await worker.drain();
      client.close();

      await tryList('/reviews', 'open changes', patches);
      await tab.go('/reviews?search=patch-100', 'patch-1009');
      await tab.check('reviews', 'light', 'phone');
      await tryList('/errors?type=flaw', 'causes', failures.map(causeOf), /flaw-[a-j]{4}/g);
    });

    it('of splits', async () => {
      await cluster.dev('partition', 4);
      await tab.go('/splits', 'not healed');
      await inProcess('dev', 'heal', '--dir', cluster.directory);
      await tab.sees('Heal report');
      // A hundred real splits would take minutes, so the page gets copies of this one.
      const split = ((await ask('GET', 'partition/history'))['items'] as object[]).at(-1);
      const lost = numbered('lost-', 99);
      const items = [...lost.map((name) => ({ ...split, id: name, sides: [['node-1'], [name]] })), split];
      await tab.page.route('**/v1/partition/history*', (route) => route.fulfill({ json: { items } }));
      await tab.go('/now', 'The cluster is healthy');

      await tryList('/splits', 'splits', lost);

      await tab.go('/splits', 'lost-1098');
      await tab.check('splits', 'light', 'phone');
      await tab.page.unrouteAll();
    });

    it('is searched with all others by a part of a name', async () => {
      // The earlier ones may have run out of time.
      await ask('PUT', 'agents/fleet-1234', { capabilities: [], ttlMs: 300_000 });
      await ask('POST', 'reservations', { agent: 'fleet-1234', paths: ['other/file-1234'] });
      await ask('PUT', `locks/other-lock-1234/tickets/${crypto.randomUUID()}`, { ttlMs: 300_000 });
      const search = tab.page.getByRole('search').getByRole('textbox');

      await search.fill('-1234');
      await search.press('Enter');

      await tab.sees(
        /Tasks.*deploy-1234.*Agents.*fleet-1234.*Votes.*motion-1234.*Locks.*lock-1234.*Keys.*users\/key-1234.*Batches.*sheet-1234.*Queues.*line-1234.*Schedules.*often-1234.*file-1234/,
      );
      await tab.check('search-all', 'light', 'phone');
      await tab.go('/search?search=nowhere', 'Nothing has such a name');
    });
  });
});
