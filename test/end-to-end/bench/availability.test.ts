import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect } from 'chai';
import type { HaFigures } from '../../../daemon/bench/ha.ts';
import { newestVersion } from '../../../src/state/versions.ts';
import { json, until } from '../../support/polling.ts';
import { executable, quorate } from '../../support/processes/executable.ts';
import { ProcessCluster, steady } from '../../support/processes/process-cluster.ts';

describe('end to end: bench ha @soak', function () {
  this.timeout(240_000);

  it('upgrades a cluster under load without a failed request', async () => {
    const bench = await quorate('bench', 'ha', 'upgrade', '--nodes', '3', '--rate', '40', '--tasks', '2', '-o', 'json');

    expect(bench.code, bench.stdout + bench.stderr).to.equal(0);
    const figures = JSON.parse(bench.stdout) as HaFigures;
    expect(figures).to.include({ scenario: 'upgrade', lost: 0 });
    expect(figures.library.firstError ?? figures.http.firstError, bench.stdout).to.equal(undefined);
    expect(Math.min(figures.library.requests, figures.http.requests)).to.be.above(20);
    expect(figures.notes).to.include(`the state version rose from ${newestVersion - 1} to ${newestVersion}`);
    expect(figures.budgetShare).to.equal(figures.downMs / 259_200);
  });
});

describe('end to end: chaos that spares a majority', function () {
  this.timeout(120_000);

  it('counts no time without writes', async () => {
    const cluster = await ProcessCluster.up(3, '--allow-chaos', ...steady);
    try {
      const { stdout } = await quorate('--endpoints', cluster.endpoints.join(','), 'chaos', 'cut', 'follower', '--for', '1s', '-o', 'json');

      // A busy machine may stall all writes for a second, which is such a time.
      const { downMs, longestMs } = JSON.parse(stdout) as { downMs: number; longestMs: number };
      expect(downMs === 0 || longestMs > 1000, stdout).to.equal(true);
    } finally {
      await cluster.down();
    }
  });
});

describe('end to end: chaos', function () {
  this.timeout(120_000);
  let cluster: ProcessCluster;

  before(async () => {
    cluster = await ProcessCluster.up(2, '--allow-chaos');
  });

  after(() => cluster.down());

  const argsOf = (...args: string[]): string[] => ['--endpoints', cluster.endpoints.join(','), 'chaos', ...args, '--for', '10m'];

  /** Resolves when the node has said that the fault begins. */
  async function begin(...args: string[]) {
    const command = spawn(process.execPath, [executable, ...argsOf(...args, '--budget', '100%')], { stdio: ['pipe', 'pipe', 'ignore'] });
    await once(command.stdout, 'data');
    return command;
  }

  it('wakes a paused node once the budget is spent', async () => {
    const { code, stdout, stderr } = await quorate(...argsOf('pause', 'follower', '--budget', '0.3%', '-o', 'json'));

    expect(code, stderr).to.equal(8);
    const result = JSON.parse(stdout) as { downMs: number };
    expect(result).to.deep.include({ ended: 'budget', notReady: [] });
    expect(result.downMs).to.be.at.least(0.003 * 259_200);
  });

  it('shows a fault in the status, and takes it back at a key', async () => {
    const command = await begin('disk', 'node-2');
    const during = await json(`${cluster.endpoints[1]}/v1/status`);

    command.stdin.write('x');

    expect(await once(command, 'exit')).to.deep.equal([0, null]);
    expect(during).to.nested.include({ 'chaos.faults[0].kind': 'disk', 'disk.isShort': true });
    expect(await json(`${cluster.endpoints[1]}/v1/status`)).to.deep.nested.include({ 'chaos.faults': [], 'disk.isShort': false });
  });

  it('starts a killed node again although the command has died', async () => {
    const killed = cluster.pid(2);
    const command = await begin('kill', 'node-2');

    command.kill('SIGKILL');

    await until('a new process', () => (cluster.pid(2) === killed ? undefined : true));
    await until('the node', async () => ((await json(`${cluster.endpoints[1]}/readyz`))?.['status'] === 'ok' ? true : undefined));
  });
});
