import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect } from 'chai';
import type { Browser } from 'playwright-core';
import { createClient, createWorker, FatalTaskError, type QuorateClient } from '../../../src/client/index.ts';
import { startBrowser } from '../../support/dashboard/browser.ts';
import { Tab } from '../../support/dashboard/dashboard-tab.ts';
import { executable } from '../../support/processes/executable.ts';
import { ProcessCluster } from '../../support/processes/process-cluster.ts';

const diamond = {
  fetch: [],
  lint: ['fetch'],
  unit: ['fetch'],
  e2e: ['fetch'],
  package: ['lint', 'unit', 'e2e'],
  publish: ['package', 'fetch'],
};

// `unit` dies, and `e2e` runs until the end.
describe('end to end: what is shown and advised for a flow that is stuck', function () {
  this.timeout(180_000);
  let cluster: ProcessCluster;
  let browser: Browser;
  let client: QuorateClient;
  let tab: Tab;

  /** Runs a line as if it were pasted into a shell. */
  async function paste(line: string) {
    const env = { ...process.env, QUORATE_ENDPOINTS: cluster.endpoints.join(), node: process.execPath, executable };
    return (await promisify(execFile)('sh', ['-c', `quorate() { "$node" "$executable" "$@"; }; ${line}`], { env })).stdout;
  }

  before(async () => {
    [cluster, browser] = await Promise.all([ProcessCluster.up(1), startBrowser()]);
    client = createClient({ endpoints: cluster.endpoints });
    await createWorker({ client, agent: { id: 'w', capabilities: [], concurrency: 4 } })
      .onTask('step', async ({ id }) => {
        if (id === 'unit') throw new FatalTaskError('2 failing');
        if (id === 'e2e') await new Promise(() => {});
      })
      .start();
    for (const [id, after] of Object.entries(diamond)) await client.tasks.submit({ id, type: 'step', after });
    for (const id of ['lint', 'unit']) await client.tasks.result(id);
    tab = await Tab.open(browser, `${cluster.endpoints[0]}/ui`);
  });

  afterEach(() => expect(tab.faults.splice(0)).to.deep.equal([]));

  after(async () => {
    client?.close();
    await browser?.close();
    await cluster?.down();
  });

  it('has every edge, and the id as it is', async () => {
    await tab.go('/tasks/package', /Task unit died/, 'Dependencies');
    await tab.check('diamond', 'light');

    expect(await tab.page.locator('.graph path').count()).to.equal(Object.values(diamond).flat().length);
    expect((await paste('quorate task tree package')).match(/─ fetch /g)).to.have.length(3);
  });

  it('passes over only the failed predecessor, and names it', async () => {
    await tab.go('/tasks/package');

    const [dialog] = await Promise.all([tab.page.waitForEvent('dialog'), tab.button('Go on without').click()]);

    await tab.sees('Waits for e2e');
    expect(dialog.message()).to.contain('without unit?');
    expect(await client.tasks.get('package')).to.include({ state: 'blocked' });
  });

  it('is one command for each button Copy, which runs as pasted and opens its gate', async () => {
    await client.queues.set('tight', { paused: true, budget: { usd: { limit: 0 } } });
    await client.tasks.submit({ id: 'late', type: 'step', queue: 'tight', after: ['unit'], approval: 'person', requires: ['gpu'] });
    await tab.go('/tasks/late', 'quorate approve late');
    const lines = await tab.page.locator('.reason .command code').allTextContents();

    for (const line of lines) await paste(line);

    expect(lines).to.have.length(6);
    expect((await client.tasks.get('late')).waitsFor?.map(({ gate }) => gate)).to.deep.equal(['agent']);
  });

  it('shows a character that would turn a title around', async () => {
    await client.tasks.submit({ id: 'photo', type: 'step', title: 'open \u202egnp.exe', payload: '\u202e', approval: 'person' });

    for (const path of ['/', '/tasks/photo']) {
      await tab.go(path, 'open \\u202egnp.exe');
      expect(await tab.page.locator('body').textContent()).to.not.contain('\u202e');
    }
  });
});
