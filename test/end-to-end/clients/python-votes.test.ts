import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { post, until } from '../../support/polling.ts';
import { ProcessCluster } from '../../support/processes/process-cluster.ts';

const sdk = fileURLToPath(new URL('../../../../sdk', import.meta.url));
const approving = ['--votes-auto-approve', 'deploy,membership'];

describe('end to end: votes in Python, with four daemons', () => {
  let cluster: ProcessCluster;

  async function check(name: string): Promise<void> {
    const own = { PYTHONPATH: sdk, QUORATE_ENDPOINTS: cluster.endpoints.join(','), PIDS: '0' };
    const env = { ...process.env, ...own, GENESIS: join(cluster.directory, 'genesis.json') };
    const words = ['-S', '-B', join(sdk, 'tests/python_votes.py'), `test_${name.replaceAll(' ', '_')}`];
    await promisify(execFile)(process.env['PYTHON'] ?? 'python3', words, { env, timeout: 55_000 });
  }

  const untilVoting = (subject: string): Promise<unknown> =>
    until(
      'a decision',
      async () => (await post(`${cluster.endpoints[0]}/v1/votes`, { subject, kind: 'deploy', wait: 10_000 }))?.['outcome'],
    );

  before(async () => {
    cluster = await ProcessCluster.up(4, ...approving);
    await untilVoting('warm-up');
  });
  after(() => cluster.down());

  for (const name of [
    'decide verifies the certificate and one key has one vote',
    'a forged certificate is refused',
    'a vote is a wait beside others',
  ])
    it(name, () => check(name));

  it('new voters need a chain', async () => {
    const [base = ''] = cluster.endpoints;
    await cluster.join('fifth', base, ...approving);
    await cluster.votes('fifth', base);
    await untilVoting('among five');

    await check('new voters need a chain');
  });
});
