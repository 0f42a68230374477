import { expect } from 'chai';
import type { AutopilotStatus } from '../../../src/node/placement/autopilot-status.ts';
import { json, served, until } from '../../support/polling.ts';
import { servedCommand } from '../../support/processes/executable.ts';
import { ProcessCluster } from '../../support/processes/process-cluster.ts';

const flags = ['--votes-auto-approve', 'autopilot,spare:*'];

describe('end to end: autopilot', function () {
  this.timeout(180_000);
  let cluster: ProcessCluster | undefined;

  after(() => cluster?.down());

  it('alerts without a spare, advises, and then exchanges a dead voter by a certificate; the voter returns as a spare @soak', async () => {
    const up = await ProcessCluster.up(4, ...flags);
    cluster = up;
    const leader = await up.leader();
    const base = up.endpoints[leader - 1] ?? '';
    const dead = (leader % 4) + 1;
    const status = (reason: string, endpoint = base, isCurrent: (answer: AutopilotStatus) => boolean = () => true) =>
      until(`the reason ${reason}`, async () => {
        const answer = (await json(`${endpoint}/v1/autopilot`)) as AutopilotStatus | undefined;
        return answer?.reason === reason && isCurrent(answer) ? answer : undefined;
      });
    await served(`${base}/v1/autopilot`, { method: 'PUT', body: JSON.stringify({ replaceAfterMs: 1000 }) });

    await up.dev('kill', dead);
    const stopped = await status('no_spare');
    await until('the metric of the leader', async () => {
      const metrics = await (await fetch(`${up.endpoints[(await up.leader()) - 1]}/metrics`)).text();
      return /^quorate_autopilot_no_spare 1$/m.test(metrics) || undefined;
    });
    const spare = await up.join('node-5', base, ...flags, '--spare');
    const advised = await status('advise', spare);
    const set = await servedCommand('--endpoints', spare, 'autopilot', 'set', '--mode', 'act');
    await up.votes('node-5', base);
    await up.dev('restart', dead);
    // The reason is the leader's. The roles and the history are the node's own, and it has yet to catch up.
    const healed = await status(
      'healthy',
      up.endpoints[dead - 1],
      ({ members, history }) => history.length > 0 && members.some(({ name, role }) => name === 'node-5' && role === 'voter'),
    );

    const exchange = { old: `node-${dead}`, new: 'node-5' };
    expect(stopped).to.include({ mode: 'advise', state: 'stopped', exchange: null });
    expect(advised.exchange).to.deep.equal(exchange);
    expect(set.stdout, set.stderr).to.match(/^mode +act; replace after 1s, stable for 30s$/m);
    expect(healed.members.filter(({ role }) => role === 'spare').map(({ name }) => name)).to.deep.equal([exchange.old]);
    expect(healed.history.at(-1)).to.include(exchange);
    expect(((await served(`${base}/v1/votes`))['items'] as unknown[] | undefined)?.[0]).to.include({
      kind: 'membership',
      outcome: 'approve',
    });
  });
});
