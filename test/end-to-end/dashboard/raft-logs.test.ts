import { expect } from 'chai';
import type { Browser } from 'playwright-core';
import { exitCodes } from '../../../daemon/cli/errors.ts';
import { startBrowser } from '../../support/dashboard/browser.ts';
import { Tab } from '../../support/dashboard/dashboard-tab.ts';
import { json, putKey, until, untilSlowly } from '../../support/polling.ts';
import { inProcess } from '../../support/processes/executable.ts';
import { ProcessCluster, steady } from '../../support/processes/process-cluster.ts';
import { runWith } from '../../support/processes/run.ts';
import { SecureCluster } from './judge/secure-cluster.ts';

describe('end to end: the Raft logs in the command and on the Cluster page', function () {
  this.timeout(120_000);
  let cluster: ProcessCluster;
  let browser: Browser;

  before(async () => {
    [cluster, browser] = await Promise.all([ProcessCluster.up(3, ...steady), startBrowser()]);
  });
  after(async () => {
    await browser?.close();
    await cluster?.down();
  });

  const compared = (endpoint: string, pattern: RegExp): Promise<string> =>
    untilSlowly(`the comparison to have ${pattern.source}`, async () => {
      const { stdout } = await inProcess('log', '--compare', '--endpoints', endpoint);
      return pattern.test(stdout) ? stdout : undefined;
    });

  it("shows an old leader's uncommitted entry during a split, and its replacement after the heal", async () => {
    const leader = await cluster.leader();
    const here = cluster.endpoints[leader - 1] ?? '';
    const there = cluster.endpoints[leader % 3] ?? '';
    await putKey(here, 'colour', 'red');
    const tab = await Tab.open(browser, `${there}/ui/#/cluster`);
    await tab.page.locator('[data-entry]').first().waitFor();
    const stop = new AbortController();
    let followed = '';
    const following = runWith({ interrupt: stop.signal, out: (text) => (followed += text) }, 'log', '--follow', '--endpoints', here);
    await until('the first entries', () => followed.match(/ committed +PutKey +key=colour +value=red/) ?? undefined);

    // The leader must take a write after the cut, and before it notices the cut.
    const writing = setInterval(() => void json(`${here}/v1/kv/lost`, { method: 'PUT', body: '{"value":"x"}' }), 50);
    await cluster.dev('partition', leader);
    await compared(there, /≠ +term \d+: PutKey +key=lost/).finally(() => clearInterval(writing));
    await tab.page.getByRole('img', { name: /The logs differ/ }).waitFor();
    expect(await tab.page.locator(`[data-entry^="node-${leader} "] .l-open`).count()).to.be.above(0);
    await tab.check('raft-logs', 'light', 'dark', 'phone');
    await inProcess('dev', 'heal', '--dir', cluster.directory);

    await compared(here, /, was \d+[^]*No two logs differ/);
    await until('the replacement', () => followed.match(/uncommitted +PutKey +key=lost[^]*replaced +PutKey +key=lost/) ?? undefined);
    await tab.page.locator('.l-replaced').first().waitFor();
    stop.abort();
    await following;
    expect(tab.faults).to.deep.equal([]);
    await tab.page.close();
  });

  it('compares the other logs if nodes are down, and needs no leader', async () => {
    await cluster.dev('kill', 2);
    await cluster.dev('kill', 3);

    const text = await compared(cluster.endpoints[0] ?? '', /node-3 does not answer/);

    expect(text).to.match(/^\d+ +\d+ +\? +\? +\w+/m);
    expect(text).to.include('Too few nodes answer to compare their logs.');
  });
});

describe('end to end: the Raft logs of a cluster with tokens and TLS', function () {
  this.timeout(120_000);
  let cluster: SecureCluster;
  let browser: Browser;
  let readToken: string;

  before(async () => {
    cluster = await SecureCluster.up();
    browser = await startBrowser(cluster.browserFlag);
    await cluster.leadership();
    readToken = (await cluster.send<{ token: string }>('node-1', 'POST', 'tokens', { scopes: ['read'] })).token;
  });
  after(async () => {
    await browser?.close();
    await cluster?.down();
  });

  const log = (parts: Parameters<typeof runWith>[0], ...flags: string[]) =>
    runWith({ env: cluster.env, ...parts }, 'log', ...flags, '--endpoints', cluster.urlOf('node-1'));

  it('refuses the commands in the log to a token that can only read', async () => {
    for (const flags of [[], ['--follow'], ['--compare'], ['--compare', '--follow']]) {
      const { code, out, err } = await log({ env: { ...cluster.env, QUORATE_TOKEN: readToken } }, ...flags);

      expect([code, out], flags.join()).to.deep.equal([exitCodes.denied, '']);
      expect(err).to.include('admin');
    }
  });

  it('shows that token the terms of a node that is cut off, and compares the logs again after each change', async () => {
    const stop = new AbortController();
    let followed = '';
    const following = log({ interrupt: stop.signal, out: (text) => (followed += text) }, '--compare', '--follow');
    await until('the first comparison', () => followed.match(/No two logs differ/) ?? undefined);
    const heal = await cluster.split(['node-4']);

    await cluster.send('node-1', 'PUT', 'kv/colour', { value: 'red' });

    await until('a log that lags', () => followed.match(/ - +PutKey +key=colour/) ?? undefined);
    const tab = await Tab.open(browser, `${cluster.urlOf('node-1')}/ui/#token=${readToken}&to=cluster`);
    await tab.sees('not heard');
    await tab.page.getByRole('img', { name: /(node-\d has committed \d+ of \d+.*){4}/ }).waitFor();
    expect(await tab.page.getByRole('main').innerText()).not.to.include('at least');
    heal();
    await until('four equal logs', () => followed.match(/^\d+( +\d+){4} +PutKey +key=colour/m) ?? undefined);
    stop.abort();
    await following;
    expect(tab.faults).to.deep.equal([]);
  });
});
