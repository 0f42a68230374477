import { cpSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { Daemons } from '../../support/processes/daemons.ts';
import { json, putKey, served, until } from '../../support/polling.ts';
import { inProcess, servedCommand } from '../../support/processes/executable.ts';
import { freePorts } from '../../support/processes/ports.ts';

describe('end to end: the only founder of a grown cluster loses its disk', function () {
  this.timeout(120_000);
  const daemons = new Daemons();
  const dataDir = join(daemons.directory, 'node-1');
  const saved = join(daemons.directory, 'saved');
  let first = 0;

  const urlOf = (node: number): string => `http://127.0.0.1:${first + 2 * node - 2}`;
  const portsOf = (node: number): string[] => ['--http-port', String(first + 2 * node - 2), '--peer-port', String(first + 2 * node - 1)];
  const readiness = async (): Promise<string> => JSON.stringify((await json(`${urlOf(1)}/readyz?verbose`)) ?? {});
  const untilFounderSays = (text: string) =>
    until(`the founder to say: ${text}`, async () => (await readiness()).includes(text) || undefined);

  /** Gives the founder a new disk with only its key and its settings. */
  async function replaceDisk(): Promise<void> {
    await daemons.kill('node-1');
    rmSync(dataDir, { recursive: true });
    cpSync(saved, dataDir, { recursive: true });
  }

  before(async () => {
    first = await freePorts(6);
    await inProcess('cluster', 'init', '--nodes', '1', '--dir', daemons.directory, ...portsOf(1));
    cpSync(dataDir, saved, { recursive: true });
    rmSync(join(saved, 'unused'));
    daemons.start('node-1', []);
    await putKey(urlOf(1), 'k', 'kept');
    for (const node of [2, 3]) {
      const { stdout } = await servedCommand('member', 'token', '--endpoints', urlOf(1));
      daemons.start(`node-${node}`, ['--join', urlOf(1), '--token', stdout.trim(), ...portsOf(node)]);
    }
    for (const node of [2, 3])
      await until(`node-${node} to know three whole voters`, async () => {
        const { members = [], lost } = ((await json(`${urlOf(node)}/v1/status`)) ?? {}) as {
          members?: { voter: boolean }[];
          lost?: unknown;
        };
        return (lost === null && members.filter(({ voter }) => voter).length === 3) || undefined;
      });
  });
  after(() => daemons.down());

  it('founds nothing once a later member has dialled it, and remembers that', async () => {
    await replaceDisk();

    daemons.start('node-1', []);

    await untilFounderSays('a node that is no founder has dialled it');
    await until('the note for the next start', () => existsSync(join(dataDir, 'await-members')) || undefined);
    expect(await json(`${urlOf(1)}/v1/status`)).to.include({ term: 0, leader: null, lost: 'store' });
  });

  it('is repaired without a token when --join names a member', async () => {
    await replaceDisk();

    daemons.start('node-1', ['--join', urlOf(2)]);

    await until('the repair', async () => (await json(`${urlOf(1)}/readyz`))?.['status'] === 'ok' || undefined);
    expect(await served(`${urlOf(1)}/v1/kv/k`)).to.include({ value: 'kept' });
    expect(readFileSync(join(dataDir, 'peers.json'), 'utf8')).to.contain('node-3');
  });

  it("says the deployment's advice while the others are down, and founds once its operator permits it", async () => {
    await daemons.kill('node-2', 'node-3');
    await replaceDisk();
    writeFileSync(join(dataDir, 'await-members'), 'there are more pods than founders');
    daemons.start('node-1', []);
    await untilFounderSays('founds no cluster: there are more pods than founders');

    await daemons.kill('node-1');
    writeFileSync(join(dataDir, 'unused'), '');
    daemons.start('node-1', []);

    await until('a leader', async () => (await json(`${urlOf(1)}/readyz`))?.['status'] === 'ok' || undefined);
    expect(await served(`${urlOf(1)}/v1/kv/k`)).to.include({ status: 404 });
  });

  it('founds by itself without any sign of another member', async () => {
    await replaceDisk();

    daemons.start('node-1', []);

    await putKey(urlOf(1), 'k', 'new');
  });
});
