import { fileURLToPath } from 'node:url';
import type { Page } from 'playwright-core';
import { installStandIn } from '../../examples/night/install-stand-in.ts';
import { Plot } from '../../examples/night/plot.ts';
import { projectFiles, projectFlags, promptOf, wishes } from '../../examples/night/project.ts';
import { createClient, type QuorateClient } from '../../src/client/index.ts';
import { startModel } from '../../test/support/coding-tools/model.ts';
import { WorkerProcess } from '../../test/support/coding-tools/worker-process.ts';
import { startBrowser } from '../../test/support/dashboard/browser.ts';
import { Tab } from '../../test/support/dashboard/dashboard-tab.ts';
import { Shop } from '../../test/support/executor/shop.ts';
import { quorate } from '../../test/support/processes/executable.ts';
import { ProcessCluster, steady } from '../../test/support/processes/process-cluster.ts';
import { startBatches } from './batches.ts';

// `npm run screenshots`: takes the manual's pictures again, from three real nodes and the Chromium on the PATH.

/** The last of these changes fails its first check, so its transcript shows a second round. */
const shown = wishes.slice(
  wishes.findIndex(({ name }) => name === 'postage'),
  wishes.findIndex(({ name }) => name === 'slug') + 1,
);

/**
 * Has a real worker make the batch `night` in a real repository, with the scripted tool of `npm run demo:agents`.
 * Returns the id of the last change.
 */
async function makeChanges(client: QuorateClient, endpoints: readonly string[]): Promise<string> {
  const shop = new Shop(projectFiles);
  const model = await startModel(new Plot().scriptFor('team', undefined));
  const { preset, env } = installStandIn('claude', model.url, shop);
  const flags = ['--id', 'desk', '--types', 'fix', '--preset', preset, '--worktree', ...projectFlags];
  const worker = new WorkerProcess(endpoints.join(), flags, { cwd: shop.first, env });
  try {
    await worker.says('registered');
    await client.batches.submit('night', { type: 'fix' }, shown.map(promptOf));
    await client.batches.wait('night');
    return `night-${shown.length}`;
  } finally {
    await worker.stop('SIGTERM');
    model.close();
    shop.remove();
  }
}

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
