import { expect } from 'chai';
import { Draws } from './draws.ts';
import { startBrowser } from '../../../support/dashboard/browser.ts';
import { Tab } from '../../../support/dashboard/dashboard-tab.ts';
import { Cable } from '../../../support/processes/cable.ts';
import { faults, pauseOwnNode, type Scene } from './faults.ts';
import { judgeUnknownNames, pages } from './pages.ts';
import { Reader } from './reader.ts';
import { nodeNames, SecureCluster } from './secure-cluster.ts';
import { Work } from './work.ts';

const firstSeed = Number(process.env['SEED'] ?? 1);

/** Does some work behind an open page, whose connection may be cut meanwhile. */
async function workBehind(path: string, { reader, cable, random }: Scene, steps: readonly (() => Promise<unknown>)[]): Promise<void> {
  await reader.go(path);
  const cutAt = random.below(Math.ceil(1.5 * steps.length));
  for (const [at, step] of steps.entries()) {
    if (at === cutAt) cable.cut();
    await step();
  }
  if (cutAt < steps.length) cable.mend();
}

async function play(scene: Scene, drawnFrom: typeof faults): Promise<void> {
  const { cluster, own, reader, work, random } = scene;
  const more = (): Work['kinds'] => random.shuffled(work.kinds).slice(0, 3);
  const [first = '', ...others] = random.shuffled(Object.keys(pages));
  await workBehind(first, scene, random.shuffled(work.kinds));
  for (const fault of random.shuffled(drawnFrom)) {
    await fault(scene);
    await workBehind(random.pick(others), scene, more());
  }
  // The first page that is compared has been open during the last changes, so it must have followed them.
  await workBehind(first, scene, more());
  await cluster.leadership();
  for (const path of [first, ...others]) {
    await reader.go(path);
    await pages[path]?.(reader, (...args) => cluster.command(own, ...args));
  }
  await judgeUnknownNames(reader);
}

describe('end to end: the dashboard says what the commands say', function () {
  this.timeout(400_000);
  let stack = new AsyncDisposableStack();
  afterEach(async () => {
    await stack.disposeAsync();
    stack = new AsyncDisposableStack();
  });

  async function judge(seed: number, drawnFrom: typeof faults): Promise<void> {
    const random = new Draws(seed);
    const own = random.pick(nodeNames);
    const cluster = stack.adopt(await SecureCluster.up(), (each) => each.down());
    const browser = stack.adopt(await startBrowser(cluster.browserFlag), (each) => each.close());
    const cable = stack.adopt(new Cable(cluster.urlOf(own)), (each) => each.close());
    const url = (await cable.open()).replace('http:', 'https:');
    await cluster.leadership();
    const tab = await Tab.open(browser, `${url}/ui/#token=${cluster.token}`);
    const reader = new Reader(tab);

    await play({ cluster, own, cable, reader, work: new Work(cluster, own, random), random }, drawnFrom);

    const differences = [...reader.differences, ...tab.faults];
    expect(differences.length, `\n${differences.join('\n')}\n`).to.equal(0);
  }

  it(`after the history of seed ${firstSeed} @soak`, () => judge(firstSeed, faults));

  for (let seed = firstSeed + 1; seed <= firstSeed + Number(process.env['SEEDS'] ?? 3); seed++)
    it(`after the history of seed ${seed}, with a pause of the page's node @soak`, () => judge(seed, [...faults, pauseOwnNode]));
});
