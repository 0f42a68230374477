import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { basename, extname, join } from 'node:path';
import { expect } from 'chai';
import type { Browser } from 'playwright-core';
import { startBrowser } from '../../support/dashboard/browser.ts';
import { type LocalNode, localNode } from '../../support/api/local-node.ts';
import { Tab } from '../../support/dashboard/dashboard-tab.ts';
import { quorate } from '../../support/processes/executable.ts';
import { freePorts } from '../../support/processes/ports.ts';

const hostile = '"></title></svg><img src=x onerror=alert(1)>';
/** Uses all that a browser lacks: promises that settle between events, the store's checksums, hashes and buffers. */
const everything = `title ${hostile}
nodes 4
seconds 1.6
storage level
clients writers 1 readers 1 agents 1 deciders 1 people 2
at 0.5s for 0.7s split n1 | others
at 1.3s for 0.2s crash n2
`;
const small = 'nodes 3\nseconds 2\nclients writers 1\nat 0.5s for 1s pause n3\n';

const hashOf = (fields: Record<string, string>): string => `#${new URLSearchParams(fields).toString()}`;

describe("end to end: the simulator's page in a browser", function () {
  this.timeout(180_000);
  let local: LocalNode;
  let browser: Browser;
  let tab: Tab;
  /** The trace hash, or why there is none. */
  const trace = (): Promise<string | null> => tab.page.locator('.trace, [role=alert]').first().textContent();
  const moment = async (): Promise<number> => Number(await tab.page.getByLabel('Moment').inputValue());

  before(async () => {
    [local, browser] = await Promise.all([localNode(), startBrowser()]);
    tab = await Tab.open(browser, `${local.base}/ui/sim${hashOf({ scenario: everything, seed: '7', at: '1' })}`);
  });

  afterEach(() => expect(tab.faults.splice(0)).to.deep.equal([]));

  after(async () => {
    await browser?.close();
    await local?.stop();
  });

  it('runs the text and seed of a link to the same trace as `quorate sim run`', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'quorate-page-'));
    writeFileSync(join(folder, 'scenario.txt'), everything);

    const { stdout } = await quorate('sim', 'run', join(folder, 'scenario.txt'), '--seed', '7', '--output', 'json');
    rmSync(folder, { recursive: true });

    const { traceHash, counts } = JSON.parse(stdout) as { traceHash: string; counts: { errandsBegun: number } };
    expect(counts.errandsBegun).to.be.above(0);
    expect(await trace()).to.equal(traceHash);
    await tab.sees('Every invariant held', hostile);
    expect(await tab.page.locator('img').count()).to.equal(0);
  });

  it('shows the moment that the link names', async () => {
    await tab.page.getByRole('img', { name: /^n1 does not hear n2; n1 does not hear n3/ }).waitFor();

    expect(await moment()).to.equal(1000);
    await tab.check('simulator', 'light', 'dark', 'phone');
  });

  it('is played with the keyboard, and copies a link to the moment', async () => {
    const { page } = tab;
    await page.context().grantPermissions(['clipboard-read', 'clipboard-write']);

    await page.keyboard.press('ArrowRight');
    await tab.button('Copy the link').press('Enter');
    await tab.sees('Copied', '2.00 s of');
    const copied = String(await page.evaluate('navigator.clipboard.readText()'));
    await page.getByLabel('Speed').selectOption('10');
    await page.getByLabel('Moment').press('Space');
    await page.getByRole('img', { name: 'Every node hears every other' }).waitFor();
    await tab.button('Play').waitFor();

    const link = hashOf({ scenario: everything, seed: '7', at: '2', trace: (await trace())?.slice(0, 8) ?? '' });
    expect(copied).to.equal(`${local.base}/ui/sim/${link}`);
    expect(await moment())
      .to.be.above(2000)
      .and.closeTo(Number(await page.getByLabel('Moment').getAttribute('max')), 50);
  });

  it('runs an edited text, and warns if a link expects another trace', async () => {
    await tab.page.getByLabel('Text of the scenario').fill(small);
    await tab.page.keyboard.press('Control+Enter');
    await tab.sees('n3 is paused');

    expect(new URL(tab.page.url()).hash).to.equal(hashOf({ scenario: small, seed: '7' }));
    await tab.go(hashOf({ scenario: small, at: '0', trace: 'f00' }), "This is not the run that the link's maker saw");
  });

  it('says what is wrong with a link', async () => {
    await tab.go(hashOf({ scenario: 'nope' }), 'There is no scenario "nope"');
    await tab.go(hashOf({ seed: hostile }), 'The seed must be a whole number');
    await tab.go(hashOf({ scenario: `nodes 3\n${hostile}` }), 'line 2: unknown word "></title></svg><img');
    await tab.go(hashOf({ scenario: 'seconds 601' }), 'the limit in a browser is 600 s');
  });

  it('stays alive during a long run, and stops it', async () => {
    await tab.go(hashOf({ scenario: 'nodes 15\nseconds 600' }), 'Simulating the faults');

    await tab.button('Stop').click();

    await tab.sees('The run was stopped');
  });

  it('is linked from the dashboard, and links back', async () => {
    await tab.page.getByRole('link', { name: 'Dashboard' }).click();
    await tab.page.getByRole('link', { name: 'Simulator' }).click();

    await tab.sees('split-brain · seed 1', 'The cluster splits');

    await tab.page.getByLabel('Seed').fill('777');
    await tab.page.getByLabel('Scenario', { exact: true }).selectOption('kill-leader');

    await tab.sees('kill-leader · seed 777');
    await tab.page.goto('about:blank');
  });

  it('works as static files under any path', async () => {
    const types: Record<string, string> = { '.html': 'text/html', '.js': 'text/javascript', '.css': 'text/css' };
    const server = createServer(({ url = '' }, response) => {
      const file = readFileSync(new URL(`../../../ui/sim/${basename(url)}`, import.meta.url));
      response.setHeader('content-type', types[extname(url)] ?? '').end(file);
    });
    const port = await freePorts(1);
    await new Promise<void>((resolve) => server.listen(port, '127.0.0.1', resolve));

    try {
      tab = await Tab.open(browser, `http://127.0.0.1:${port}/a/b/index.html${hashOf({ scenario: 'nodes 1\nseconds 0.1', at: '0' })}`);
      await tab.sees('Every invariant held');
    } finally {
      server.close().closeAllConnections();
    }

    expect(await tab.page.getByRole('link', { name: 'Dashboard' }).count()).to.equal(0);
  });
});
