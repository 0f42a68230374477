import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import type { Browser } from 'playwright-core';
import {
  createClient,
  createWorker,
  FatalTaskError,
  type QuorateClient,
  type TaskContext,
  type Worker,
  WorkerUnavailableError,
} from '../../../src/client/index.ts';
import { stepsCapability } from '../../../src/core/steps.ts';
import { startBrowser } from '../../support/dashboard/browser.ts';
import { Tab } from '../../support/dashboard/dashboard-tab.ts';
import { json, posting, served, until } from '../../support/polling.ts';
import { servedCommand } from '../../support/processes/executable.ts';
import { ProcessCluster } from '../../support/processes/process-cluster.ts';

const hostile = '<img src=x onerror=alert(1)>';

// The tests tell one story. Its queue `night` keeps no ended task in the state, so the pages have to read the history.
describe('end to end: past work in the dashboard', function () {
  this.timeout(180_000);
  let cluster: ProcessCluster;
  let browser: Browser;
  let client: QuorateClient;
  let worker: Worker;
  let tab: Tab;
  let isMended = false;
  let talking: TaskContext | undefined;
  const api = (path: string): string => `${cluster.endpoints[0]}/v1/${path}`;
  const cli = (...args: string[]) => servedCommand(...args, '--endpoints', cluster.endpoints.join());
  const has = (path: string, field: string, value: unknown) =>
    until(`${field} of ${path}`, async () => (await json(api(path)))?.[field] === value || undefined);
  /** Waits until the table of tasks has exactly these. */
  const lists = (...names: string[]) =>
    until(
      `the table to list ${names.join()}`,
      async () => (await tab.page.locator('tbody .name a').allInnerTexts()).toSorted().join() === names.join() || undefined,
    );

  before(async () => {
    [cluster, browser] = await Promise.all([ProcessCluster.up(1), startBrowser()]);
    client = createClient({ endpoints: cluster.endpoints });
    await client.queues.set('night', { keepMs: 0, dead: { forMs: 1000 } });
    worker = createWorker({ client, agent: { id: 'claude', capabilities: [], concurrency: 2 } })
      .onTask('look', async (task) => {
        const { number } = task.payload as { number: string };
        task.usage({ usd: 0.25 });
        if (Number(number) % 4 === 0 && !isMended) throw new FatalTaskError(`no customer ${number} ${hostile}`);
        return `found ${number}`;
      })
      .onTask('code', async ({ id }, context) => {
        context.output(`\u001b[32mpassed\u001b[0m in attempt ${context.attempt}\n1 %\r100 %\n\u001b]8;;http://x\u0007${hostile}\n`);
        if (['test', 'stuck-1'].includes(id) && context.attempt === 1) throw new Error('the database is away');
        await context.attach('report.html', hostile);
      })
      .onTask('talk', (_task, context) => new Promise((end) => (talking = context).signal.addEventListener('abort', end)));
    await worker.start();
    tab = await Tab.open(browser, `${cluster.endpoints[0]}/ui/`);
  });

  afterEach(async () => {
    expect(tab.faults.splice(0)).to.deep.equal([]);
    expect(await tab.page.locator('img').count()).to.equal(0);
  });

  after(async () => {
    await browser?.close();
    await worker?.drain({ deadlineMs: 0 });
    client?.close();
    await cluster?.down();
  });

  it('draws a whole archived flow from any of its tasks, with its timeline', async () => {
    const flow = [
      { id: 'plan', title: 'Plan the Release', labels: { tenant: 'acme' } },
      { id: 'test', after: ['plan'], backoff: { baseMs: 100, factor: 1, maxMs: 100 } },
      { id: 'docs', after: ['plan'] },
      { id: 'ship', after: ['test'] },
    ];
    await served(api('tasks'), posting(flow.map((task) => ({ ...task, type: 'code', queue: 'night' }))));
    for (const { id } of flow) await has(`tasks/${id}`, 'archived', true);

    await tab.go('/tasks/docs', 'archived', '4 tasks');

    expect(await tab.page.locator('.graph title').allTextContents()).to.deep.equal(['Plan the Release', 'test', 'docs', 'ship']);
    expect(await tab.page.locator('.graph path').count()).to.equal(3);
    expect(await tab.page.getByRole('img', { name: /^attempt 1 at claude: failed|^attempt 2/ }).count()).to.equal(2);
  });

  it('shows the output of each attempt in colour, its error with the stack, and its files', async () => {
    await tab.go('/tasks/test', 'passed in attempt 2 100 % <img');
    const colours = await tab.page.evaluate(
      `[...document.querySelectorAll('.terminal pre span')].map((span) => getComputedStyle(span).color)`,
    );
    const [download] = await Promise.all([tab.page.waitForEvent('download'), tab.button('report.html').click()]);
    await tab.page.getByRole('link', { name: 'Attempt 1 · failed' }).click();

    await tab.sees('passed in attempt 1', /the database is away\s+at .*dashboard-past/);
    expect(new Set(colours as string[]).size).to.equal(2);
    expect(readFileSync(await download.path(), 'utf8')).to.equal(hostile);
    await tab.check('attempts', 'light', 'phone');
  });

  it('follows the end of a running attempt, until a person scrolls up', async () => {
    await client.tasks.submit({ id: 'talk', type: 'talk', title: 'Release notes' });
    await tab.go('/tasks/talk', 'No output yet.');
    const context = await until('the handler', async () => talking);
    const screen = `document.querySelector('.terminal pre')`;

    context.output(`the first line\n${'\u001b[1ma\u001b[0m longer line of the output\n'.repeat(3000)}the middle\n`);
    await tab.sees('the middle', 'following');
    expect(await tab.page.evaluate(`${screen}.scrollHeight - ${screen}.scrollTop - ${screen}.clientHeight`)).to.be.below(2);
    await tab.button('Beginning').click();
    context.output('the end\n');

    await tab.sees('the first line', 'the middle the end', 'Follow the end');
    expect(await tab.page.evaluate(`${screen}.scrollTop`)).to.equal(0);
  });

  it('searches state and history, and keeps the search in the address', async () => {
    const { createdAt } = await client.tasks.get('talk');

    await tab.page.getByRole('search').getByRole('textbox').pressSequentially('elease\n');
    await lists('Plan the Release', 'Release notes');
    await tab.check('search', 'light', 'phone');
    await tab.page.getByLabel('label').pressSequentially('tenant=acme\n');
    await lists('Plan the Release');
    expect(tab.page.url()).to.match(/search=elease&label=tenant%3Dacme$/);

    for (const [query, ...names] of [
      ['search=HI&last=1h', 'ship'],
      ['state=running&agent=claude', 'Release notes'],
      [`until=${createdAt}`, 'Plan the Release', 'docs', 'ship', 'test'],
      [`since=${createdAt}`, 'Release notes'],
      ['type=code&state=succeeded&search=oc', 'docs'],
    ]) {
      await tab.go(`/tasks?${query}`);
      await lists(...names);
    }
    await tab.go('/tasks?label=tenant', /NAME=VALUE/i);
  });

  it('pauses and resumes a queue, a batch and a schedule', async () => {
    const file = join(cluster.directory, 'customers.csv');
    writeFileSync(file, `number,name\n${Array.from({ length: 12 }, (_, at) => `000${at + 1},${hostile}\n`).join('')}`);
    const press = async (page: string, button: string, paused: boolean | undefined): Promise<void> => {
      await tab.go(`/${page}`);
      await tab.page.getByRole('heading', { name: page.split('/')[1] ?? '', exact: true }).waitFor();
      await tab.button(button).click();
      await has(page, 'paused', paused);
    };

    await press('queues/night', 'Pause', true);
    await cli('task', 'submit', 'look', '--from', file, '--id', 'spring', '--queue', 'night');
    await press('batches/spring', 'Pause', true);
    await press('queues/night', 'Resume', false);
    await tab.sees(/Successes4/);
    await tab.check('queue', 'dark');
    await tab.go('/batches', /spring.*paused.*12 waiting/);
    await client.schedules.set('often', { cron: '* * * * * *', task: { type: 'code' } });
    await tab.go('/schedules/often', /Successes[1-9]/, 'often@');
    await press('schedules/often', 'Pause', true);
    await tab.go('/schedules', /often.*paused.*none.*succeeded/);
    await tab.check('schedules', 'light');
  });

  it('begins with what has happened since the last visit', async () => {
    const { endedAt } = await client.tasks.result((await client.schedules.get('often')).lastTask ?? '');
    await tab.go('/now', 'This is your first');
    await until('the visit to be noted', async () => (await tab.page.evaluate(`localStorage['quorate.seen'] > '${endedAt}'`)) || undefined);
    await tab.page.goto(`${cluster.endpoints[0]}/livez`);
    await served(api('batches/spring/resume'), posting({}));
    await has('batches/spring', 'state', 'ended');

    await tab.page.goto(`${cluster.endpoints[0]}/ui/`);

    await tab.sees(/Since your last visit.*seen9 succeeded3 failed0 cancelled\$3\.00 spent.*spring.*3 ×no customer …/);
    await tab.check('news', 'light', 'phone');
    await tab.button('Mark as seen').click();
    await tab.sees('0 succeeded');
  });

  it('shows the progress, the charts and the rows of a batch', async () => {
    await tab.go('/batches/spring', '12 of 12 rows', /Successes9.*Failed tasks3 25 %.*Waiting time\d.*Cost\$3\.00/, /0001<img.*found 0001/);
    await tab.check('batch', 'light', 'phone');
    await tab.go('/queues', /night.*13 succeeded 3 failed/);
    await tab.check('queues', 'light');
  });

  it('groups errors by cause, and retries and cancels a selection', async () => {
    await tab.go('/errors');
    await tab.page.getByText('no customer …').click();
    await tab.sees(/FatalTaskError: no customer 000\d+.*\s+at /);
    await tab.check('errors', 'dark');
    await tab.page.getByText('All tasks with this cause').click();
    isMended = true;
    await has('tasks/spring-12', 'archived', true);

    await tab.page.getByLabel('Select all').check();
    await tab.page.locator('tbody a').first().press('x');
    await tab.check('selection', 'light');
    await tab.button('Retry 2').click();
    await tab.sees('2 tasks retried.');
    await tab.go('/batches/spring', '11 succeeded 1 failed');
    await tab.button('Retry failed rows').click();
    await tab.sees('12 succeeded', /Failed tasks0.*Cost\$3\.75/);
    await tab.go('/tasks?state=running');
    await tab.page.getByLabel('Select talk').check();
    await tab.button('Cancel 1').click();

    await has('tasks/talk', 'state', 'cancelled');
    await tab.go('/errors', 'No failures in the last 24 hours');
  });

  it('shows the failed attempts of a batch in which no row is dead', async () => {
    await client.batches.submit('stuck', { type: 'code', backoff: { baseMs: 3_600_000, factor: 1, maxMs: 3_600_000 } }, [1]);

    for (const page of ['/batches', '/batches/stuck']) await tab.go(page, '1 failed attempt, most often: the database is away');

    await client.batches.cancel('stuck');
  });

  it('runs an archived task again', async () => {
    await tab.go('/tasks/plan', 'archived');
    await tab.button('Run again').click();
    await tab.sees('A copy of plan is submitted.');

    await tab.go('/tasks?search=plan');
    await lists('Plan the Release', 'Plan the Release');
  });

  it('has the steps, the children and the open wait of a task on its timeline', async () => {
    const { generation } = await client.agents.register({ id: 'planner', capabilities: [stepsCapability], ttlMs: 300_000 });
    await client.tasks.submit({ id: 'trip', type: 'plan', leaseMs: 600_000 });
    const [claimed] = await client.agents.claim('planner', generation, { waitMs: 30_000, types: ['plan'] });
    const save = (what: string, body: object) => served(api(`tasks/trip/${what}`), posting({ fence: claimed?.fence, ...body }));
    await client.tasks.heartbeat('trip', claimed?.fence ?? 0);
    await tab.go('/tasks/trip', 'Attempt 1 · running');

    await save('steps', { name: 'route', value: hostile, ms: 20 });
    await tab.page.getByRole('link', { name: 'route' }).click();
    await save('children', { name: 'book', tasks: [{ type: 'code', title: 'Hotel' }] });
    await save('wait', { name: 'reply', signals: ['yes'] });

    await tab.sees(/Attempt 1 · waiting.*route.*book · spawn.*Hotel · succeeded.*reply · signal.*Step route<img/);
    await tab.sees(/Children.*book.*code.*succeeded/);
    await tab.check('steps', 'light');
    await tab.page.getByRole('link', { name: 'Hotel' }).click();
    await tab.sees('Parenttrip');
  });

  it('shows a gap in the history', async () => {
    await cli('snapshot', 'save', join(cluster.directory, 'backup'));
    await cluster.dev('kill', 1);
    rmSync(join(cluster.directory, 'node-1', 'history'), { recursive: true });
    await cluster.dev('restart', 1);

    await tab.go('/tasks/docs', /The history has a gap.*no task docs/);
    await tab.go('/queues/night', /The history has a gap.*Successes0.*The history has a gap/);
    await tab.check('gap', 'light');
  });

  it('leads from an archived race to its winner, and ends the rest of an account', async () => {
    const limited = createWorker({ client, agent: { id: 'limited', capabilities: ['slow'], account: 'team' } });
    const quick = createWorker({ client, agent: { id: 'quick', capabilities: ['quick'] } });
    await limited.onTask('raced', () => Promise.reject(new WorkerUnavailableError('usage limit', { retryAfterMs: 3_600_000 }))).start();
    await client.tasks.submit({ id: 'raced', type: 'raced', queue: 'night', race: ['slow', 'quick'] });
    await tab.go('/agents/limited', 'It rests with account team until');
    await quick.onTask('raced', (_task, context) => context.attach('won.txt', 'first')).start();
    await has('tasks/raced', 'archived', true);

    expect(await tab.doubleClick(tab.button('End the rest'))).to.deep.equal(['POST agents/limited/wake']);
    await tab.sees('limited no longer rests');
    await tab.go('/tasks/raced', 'won by raced.quick', 'raced.slow', 'Attempt 1');

    expect(await client.agents.get('limited')).not.to.have.property('rest');
    await Promise.all([limited.drain(), quick.drain()]);
  });
});
