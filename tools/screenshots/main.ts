import { fileURLToPath } from 'node:url';
import type { Page } from 'playwright-core';
import { createClient } from '../../src/client/index.ts';
import { startBrowser } from '../../test/support/dashboard/browser.ts';
import { Tab } from '../../test/support/dashboard/dashboard-tab.ts';
import { quorate } from '../../test/support/processes/executable.ts';
import { ProcessCluster, steady } from '../../test/support/processes/process-cluster.ts';
import { startBatches } from './batches.ts';
import { makeChanges } from './changes.ts';

// `npm run screenshots`: takes the manual's pictures again, from three real nodes and the Chromium on the PATH.

const inDocs = (file: string): string => fileURLToPath(new URL(`../../../docs/${file}`, import.meta.url));
const say = (text: string): void => void process.stdout.write(`${text}\n`);

async function save(page: Page, file: string, height: number): Promise<void> {
  await page.setViewportSize({ width: 1280, height });
  // The pointer would highlight the button that it has clicked last.
  await page.mouse.move(0, 0);
  await page.screenshot({ path: inDocs(file), animations: 'disabled' });
  say(`wrote docs/${file}`);
}

async function takeOverview(tab: Tab): Promise<void> {
  await tab.go('#/', '517 succeeded', '19 failed', '24 running', 'HTTP 404', 'The cluster is healthy', 'Deploy the shop', '19 dead tasks');
  await save(tab.page, 'dashboard.png', 1118);
}

async function takeChange(tab: Tab, id: string): Promise<void> {
  await tab.go(`#/reviews/${id}`, 'src/slug.js', 'passed in round 2', 'I forgot the extra spaces', 'Ask for changes');
  await save(tab.page, 'change.png', 1030);
}

async function takeSimulator(tab: Tab, endpoint: string): Promise<void> {
  await tab.page.goto(`${endpoint}/ui/sim/#scenario=split-brain&seed=42&at=14.5`);
  await tab.sees('Every invariant held', '14.50 s');
  await save(tab.page, 'simulator-page.png', 1123);
}

/** Runs the README's own command, so that the picture shows the run whose story stands above it. */
async function drawSplit(): Promise<void> {
  const { code, stderr } = await quorate('sim', 'run', 'split-brain', '--seed', '42', '--svg', inDocs('split.svg'));
  if (code !== 0) throw new Error(`sim run failed: ${stderr}`);
  say('wrote docs/split.svg');
}

async function takeAll({ endpoints }: ProcessCluster): Promise<void> {
  const [endpoint = ''] = endpoints;
  const browser = await startBrowser();
  const client = createClient({ endpoints });
  try {
    const tab = await Tab.open(browser, `${endpoint}/ui/`);
    await tab.sees('The cluster is healthy');
    await tab.button('Mark as seen').click();
    await takeChange(tab, await makeChanges(client, endpoints));
    const stopWorker = await startBatches(client);
    try {
      await takeOverview(tab);
    } finally {
      await stopWorker();
    }
    await takeSimulator(tab, endpoint);
    if (tab.faults.length > 0) throw new Error(`the dashboard has faults: ${tab.faults.join('\n')}`);
  } finally {
    client.close();
    await browser.close();
  }
}

const cluster = await ProcessCluster.up(3, ...steady);
try {
  await takeAll(cluster);
} finally {
  await cluster.down();
}
await drawSplit();
