import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { expect } from 'chai';
import type { RunResult } from '../../../sim/run.ts';
import { partitionAnswer } from '../../../src/contract/answers/partition.ts';
import { json, until, untilSlowly } from '../../support/polling.ts';
import { inProcess, quorate } from '../../support/processes/executable.ts';
import { ProcessCluster } from '../../support/processes/process-cluster.ts';

/** A link that is lost again sooner counts towards flapping, which is another class. */
const restMs = 5200;

/** `witness`: a node that hears enough to know the class while the split lasts. */
const splits = [
  { name: 'a majority split', links: '1,2/3,4,5,6', fault: 'split 1,2 | 3,4,5,6', witness: 1, class: 'complete', serving: '3,4,5,6' },
  { name: 'an even split', links: '1,2,3/4,5,6', fault: 'split 1,2,3 | 4,5,6', witness: 4, class: 'complete', serving: '' },
  { name: 'a one-way cut', links: '2>1,3,4,5,6', fault: 'cut 2 > 1,3,4,5,6', witness: 2, class: 'simplex', serving: '1,3,4,5,6' },
  { name: 'a bridge', links: '1,2,3/3,4,5,6', fault: 'bridge 1,2 | 3 | 4,5,6', witness: 3, class: 'partial', serving: '1,2,3,4,5,6' },
];

const numbersOf = (names: readonly string[]): string => names.map((name) => name.replace(/\D+/, '')).join();
const sidesOf = (sides: readonly (readonly string[])[]): string => sides.map(numbersOf).toSorted().join('/');

describe('end to end: the simulator beside six real daemons', function () {
  this.timeout(180_000);
  let cluster: ProcessCluster;
  let story: RunResult['story'];
  let cutMs = -Infinity;

  const statusOf = async (endpoint = '') => partitionAnswer.safeParse(await json(`${endpoint}/v1/partition`)).data;
  const untilHealthy = async (): Promise<void> => {
    for (const endpoint of cluster.endpoints)
      await until('all to be healthy', async () => ((await statusOf(endpoint))?.state === 'healthy' ? true : undefined));
  };

  /** The nodes that acknowledge a write, once all others refuse it for lack of a majority. */
  const servingNodes = (): Promise<string> =>
    untilSlowly('each node to serve or to refuse', async () => {
      const put = { method: 'PUT', body: JSON.stringify({ value: 'v' }) };
      const answers = await Promise.all(cluster.endpoints.map((endpoint) => json(`${endpoint}/v1/kv/probe`, put)));
      const states = await Promise.all(cluster.endpoints.map(async (endpoint) => (await statusOf(endpoint))?.state));
      const serving = answers.flatMap((answer, at) => (answer?.['version'] === undefined ? [] : at + 1));
      const refusing = answers.filter((answer, at) => answer?.['code'] === 'no_quorum' && states[at] !== 'majority');
      return serving.length + refusing.length === answers.length ? serving.join() : undefined;
    });

  before(async () => {
    cluster = await ProcessCluster.up(6);
    const file = join(cluster.directory, 'splits.txt');
    const lines = splits.map(({ fault }, at) => `at ${3 + 6 * at}s for 4s ${fault}`);
    writeFileSync(file, ['nodes 6', 'seconds 27', 'clients writers 2', ...lines].join('\n'));
    const { code, stdout, stderr } = await quorate('sim', 'run', file, '--output', 'json');
    expect(code, stderr).to.equal(0);
    ({ story } = JSON.parse(stdout) as RunResult);
    await untilHealthy();
  });

  after(() => cluster.down());

  for (const [at, split] of splits.entries())
    it(`agrees on the class, the sides and the serving nodes of ${split.name}`, async () => {
      const { detected, serving = [] } = story.episodes[at] ?? {};
      const simulated = `${detected?.class} ${sidesOf(detected?.sides ?? [])}`;
      await setTimeout(Math.max(0, cutMs + restMs - performance.now()));

      await inProcess('dev', 'partition', split.links, '--dir', cluster.directory);
      cutMs = performance.now();

      expect([detected?.class, numbersOf(serving)]).to.deep.equal([split.class, split.serving]);
      await until(`the daemons to report ${simulated}`, async () => {
        const seen = await statusOf(cluster.endpoints[split.witness - 1]);
        return seen?.state !== 'suspect' && `${seen?.class} ${sidesOf(seen?.sides ?? [])}` === simulated ? true : undefined;
      });
      await until(`exactly the nodes ${split.serving} to serve`, async () => ((await servingNodes()) === split.serving ? true : undefined));
      await inProcess('dev', 'heal', '--dir', cluster.directory);
      await untilHealthy();
    });
});
