import { execFile } from 'node:child_process';
import { chmodSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { json, putKey, until } from '../../support/polling.ts';
import { executable } from '../../support/processes/executable.ts';
import { ProcessCluster } from '../../support/processes/process-cluster.ts';

const execute = promisify(execFile);
const stranger = { uid: 65_534, gid: 65_534, cwd: '/', env: { PATH: process.env['PATH'] } };

/** The status of a request that another user makes with curl. */
async function statusFor(url: string, ...flags: string[]): Promise<number> {
  const { stdout } = await execute('curl', ['-s', '-m', '20', '-o', '/dev/null', '-w', '%{http_code}', ...flags, url], stranger);
  return Number(stdout);
}

const upgrade = ['Connection: Upgrade', 'Upgrade: websocket', 'Sec-WebSocket-Version: 13', `Sec-WebSocket-Key: ${'A'.repeat(22)}==`];
const commandLineOf = (pid: number): string => readFileSync(`/proc/${pid}/cmdline`, 'utf8');

describe('end to end: another user of the machine', () => {
  before(function () {
    if (process.getuid?.() !== 0) this.skip();
  });

  describe('beside a cluster of `dev up`', () => {
    let cluster: ProcessCluster;
    let base = '';
    before(async () => {
      cluster = await ProcessCluster.up(1, '--notify-url', 'http://127.0.0.1:1/hook-secret');
      base = cluster.endpoints[0] ?? '';
      await putKey(base, 'mine', 'private');
    });
    after(() => cluster.down());

    it('is refused by HTTP, the stream, MCP, A2A and the dashboard, and submits nothing', async () => {
      const reads = ['/v1/kv/mine', '/v1/tasks', '/v1/events', '/v1/snapshot', '/ui/', '/.well-known/agent-card.json', '/unknown'];

      const statuses = [
        ...(await Promise.all(reads.map((path) => statusFor(base + path)))),
        ...(await Promise.all(['/v1/tasks', '/mcp', '/a2a'].map((path) => statusFor(base + path, '-d', '{"id":"his","type":"run"}')))),
        await statusFor(`${base}/v1/stream`, ...upgrade.flatMap((header) => ['-H', header])),
      ];

      expect(statuses).to.deep.equal(statuses.map(() => 403));
      expect(await json(`${base}/v1/tasks/his`)).to.include({ code: 'unknown_task' });
    });

    it('gets the health checks and the metrics', async () => {
      const statuses = await Promise.all(['/livez', '/readyz', '/metrics'].map((path) => statusFor(base + path)));

      expect(statuses).to.deep.equal([200, 200, 200]);
    });

    it("finds the receiver of notifications neither on the node's command line nor in a file", () => {
      expect(commandLineOf(cluster.pid(1))).not.to.contain('hook-secret');
      for (const name of ['dev.json', 'admin.token', 'node-1']) expect(statSync(join(cluster.directory, name)).mode & 0o077).to.equal(0);
    });

    it('loses the right to read a data directory that was copied without its mode, when its node starts', async () => {
      const dataDir = join(cluster.directory, 'node-1');
      chmodSync(dataDir, 0o755);

      await cluster.dev('restart', 1);

      expect(statSync(dataDir).mode & 0o777).to.equal(0o700);
    });

    it('finds no token on the command line of a detached worker or of the browser', async () => {
      const token = readFileSync(join(cluster.directory, 'admin.token'), 'utf8').trim();
      const browser = join(cluster.directory, 'browser');
      writeFileSync(browser, `#!/bin/sh\necho "$1" $(curl -s -w '%{redirect_url}' "$1") > "$0.new"; mv "$0.new" "$0.saw"`, { mode: 0o700 });
      const env = { PATH: process.env['PATH'], HOME: cluster.directory, BROWSER: browser, QUORATE_ENDPOINTS: base };
      const quorate = (...args: string[]) => execute(process.execPath, [executable, ...args], { env });

      await quorate('ui', '--token', token);
      const { stdout } = await quorate('agent', 'run', '--detach', '--id', 'w', '--exec', 'cat', '--token', token, '-o', 'json');
      const ofWorker = commandLineOf((JSON.parse(stdout) as { pid: number }).pid);
      await quorate('agent', 'stop', 'w');

      const saw = await until('the browser', () => statSync(`${browser}.saw`, { throwIfNoEntry: false }) && readFileSync(`${browser}.saw`));
      const [given, reached] = String(saw).split(' ');
      expect(ofWorker).to.contain('--exec').and.not.to.contain(token);
      expect(given).not.to.contain(token);
      expect(reached).to.contain(`${base}/ui/#token=${token}`);
    });
  });

  it('is served by a node with insecure-open', async () => {
    const cluster = await ProcessCluster.withKeys({ 'insecure-open': 'true' }, 1);
    try {
      expect(await statusFor(`${cluster.endpoints[0]}/v1/tasks`)).to.equal(200);
    } finally {
      await cluster.down();
    }
  });
});
