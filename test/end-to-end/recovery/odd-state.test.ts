import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { runWith } from '../../support/processes/run.ts';
import { json, putKey, until } from '../../support/polling.ts';
import { freePorts } from '../../support/processes/ports.ts';
import { ReleaseCopy } from '../../support/processes/release-copy.ts';

describe('end to end: a node that applies a command differently', function () {
  this.timeout(180_000);
  const directory = mkdtempSync(join(tmpdir(), 'quorate-odd-'));
  const dir = join(directory, 'cluster');
  let endpoints: readonly string[] = [];
  let run: (...args: string[]) => Promise<void>;

  before(async () => {
    const release = new ReleaseCopy();
    release.edit('dist/src/replica/audit/state-audit.js', ['auditEveryMs = dayMs', 'auditEveryMs = 3_000']);
    release.edit('dist/src/state/commands/put-key.js', [
      'keys.put(key, value,',
      "keys.put(key, value === 'right' && process.argv.join().includes('node-2') ? 'wrong' : value,",
    ]);
    const executable = await release.bundle(join(directory, 'release'));
    run = async (...args) => {
      const { code, err } = await runWith({ executable }, 'dev', ...args, '--dir', dir);
      expect(code, err).to.equal(0);
    };
    const first = await freePorts(6);
    endpoints = [0, 1, 2].map((i) => `http://127.0.0.1:${first + i}`);
    await run('up', '--nodes', '3', '--http-port', String(first), '--peer-port', String(first + 3), '--detach');
  });

  after(async () => {
    await run('down');
    rmSync(directory, { recursive: true, force: true });
  });

  const valueAt = async (node: number): Promise<unknown> => (await json(`${endpoints[node - 1]}/v1/kv/k?consistency=local`))?.['value'];

  it('is found by the next audit, takes the state of its leader and serves again, also after a restart', async () => {
    const log = (): string => readFileSync(join(dir, 'node-2', 'log'), 'utf8');
    await putKey(endpoints[0], 'k', 'right');

    // The wrong value may be there for a moment only.
    await until('the repair', () => log().includes("replaced its state with the leader's") || undefined);
    await until('the right one', async () => ((await valueAt(2)) === 'right' ? true : undefined));
    await run('kill', '2');
    await run('restart', '2');
    await until('the right one after a restart', async () => ((await valueAt(2)) === 'right' ? true : undefined));

    expect(log()).to.contain('STATE_DIVERGENCE');
    expect([await valueAt(1), await valueAt(3)]).to.deep.equal(['right', 'right']);
  });
});
