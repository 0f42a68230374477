import { join } from 'node:path';
import { expect } from 'chai';
import { permitKey } from '../../../src/core/permit.ts';
import { json, post, putKey, until } from '../../support/polling.ts';
import { inProcess, servedCommand } from '../../support/processes/executable.ts';
import { ProcessCluster, steady } from '../../support/processes/process-cluster.ts';

describe('end to end: the permit to restart', function () {
  this.timeout(120_000);
  let cluster: ProcessCluster;
  before(async () => {
    cluster = await ProcessCluster.up(3, ...steady);
  });
  after(() => cluster.down());

  const dev = (...args: string[]) => inProcess('dev', ...args, '--dir', cluster.directory);
  const grant = (node: string) => putKey(cluster.endpoints[0], permitKey, JSON.stringify({ node, untilMs: Date.now() + 600_000 }));

  it('is refused to the only node that two others hear', async () => {
    const leader = await cluster.leader();
    const endpoint = cluster.endpoints[leader - 1] ?? '';
    const others = [1, 2, 3].filter((node) => node !== leader);
    const untilHeard = (count: number) =>
      until(`${count} links to be reported`, async () => {
        const { rows = [] } = ((await json(`${endpoint}/v1/partition`)) ?? {}) as { rows?: { fresh: boolean; hears: string[] }[] };
        return rows.flatMap(({ fresh, hears }) => (fresh ? hears : [])).length === count || undefined;
      });
    await untilHeard(9);
    await dev('partition', others.join('>'));
    await untilHeard(8);

    const refusal = await post(`${endpoint}/v1/members/node-${leader}/drain`, { permit: true, force: true });

    await dev('heal');
    expect(refusal).to.include({ code: 'would_lose_quorum' });
    expect(refusal?.['detail']).to.contain("don't all hear each other");
  });

  it('is not awaited by a learner while another node has it', async () => {
    const learner = await cluster.join('learner', cluster.endpoints[0] ?? '', '--role', 'learner');
    await until('the learner', async () => ((await json(`${learner}/readyz`))?.['status'] === 'ok' ? true : undefined));
    await grant('node-3');

    const drained = await inProcess(
      'member',
      'drain',
      '--data-dir',
      join(cluster.directory, 'learner'),
      '--permit',
      '10m',
      '--within',
      '0s',
    );

    expect(drained, drained.stderr).to.include({ code: 0, stderr: '' });
  });

  it('ends with the removal of its holder, and a removed node awaits none', async () => {
    const [first = '', , third = ''] = cluster.endpoints;
    await servedCommand('member', 'remove', 'node-3', '--force', '--endpoints', first);
    await until('the end of the permit', async () => ((await json(`${first}/v1/kv/${permitKey}`))?.['status'] === 404 ? true : undefined));
    await until('node-3 to know of its removal', async () => ((await json(`${third}/v1/status`))?.['removed'] === true ? true : undefined));

    const drained = await inProcess('member', 'drain', '--endpoints', third, '--permit', '10m', '--within', '0s');

    expect(drained, drained.stderr).to.include({ code: 0, stderr: '' });
  });
});
