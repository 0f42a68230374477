import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { createClient, type QuorateClient } from '../../../src/client/index.ts';
import { untilSlowly } from '../../support/polling.ts';
import { Daemons } from '../../support/processes/daemons.ts';
import { inProcess, servedCommand } from '../../support/processes/executable.ts';
import { freePorts } from '../../support/processes/ports.ts';
import { steady } from '../../support/processes/process-cluster.ts';

describe('end to end: nodes with the role auto @soak', function () {
  this.timeout(120_000);
  let daemons: Daemons;
  let client: QuorateClient;
  let port = 0;
  let token = '';
  const urlOf = (place: number): string => `http://127.0.0.1:${port + 2 * place}`;
  const at = (place: number, ...args: string[]) => servedCommand('--endpoints', urlOf(place), '--token', token, ...args);
  const portsOf = (place: number): string[] => ['--http-port', `${port + 2 * place}`, '--peer-port', `${port + 2 * place + 1}`];
  const start = (name: string, place: number, ...flags: string[]): void =>
    daemons.start(name, ['--role', 'auto', '--machine', `${name}-pc`, '--auth', 'token', ...portsOf(place), ...steady, ...flags]);
  const statusWith = (place: number, text: string): Promise<string> =>
    untilSlowly(`a status with "${text}"`, async () => {
      const { stdout } = await at(place, 'status');
      return stdout.includes(text) ? stdout : undefined;
    });
  const joinAt = async (name: string, place: number): Promise<void> =>
    start(name, place, '--join', urlOf(0), '--token', (await at(0, 'member', 'token')).stdout.trim());

  before(async () => {
    daemons = new Daemons();
    port = await freePorts(8);
    await inProcess('cluster', 'init', '--nodes', '1', '--dir', daemons.directory, ...portsOf(3));
    token = readFileSync(join(daemons.directory, 'admin.token'), 'utf8').trim();
    client = createClient({ endpoints: [urlOf(0)], token, timeoutMs: 60_000 });
    start('node-1', 0);
  });

  after(() => {
    client.close();
    return daemons.down();
  });

  it('a founder announces its machine, and other ports than those of the genesis', async () => {
    await statusWith(0, urlOf(0));

    expect(await statusWith(0, 'the loss of machine node-1-pc stops the cluster')).not.to.contain(urlOf(3));
  });

  it('the second machine stays a learner, and announces a move itself', async () => {
    await client.kv.put('k', 'before');
    await joinAt('second', 3);
    await statusWith(3, 'second will vote once three machines are up');
    await daemons.kill('second');

    start('second', 1);

    expect(await statusWith(0, urlOf(1))).to.match(/^second .* learner /m);
  });

  it('the third machine makes three voters, and a client of the first goes on when the first is removed', async () => {
    await joinAt('third', 2);
    await statusWith(0, 'the cluster survives the loss of any one machine');

    // A removal whose answer was lost may have been made.
    await untilSlowly('the removal', async () => [0, 3].includes((await at(1, 'member', 'remove', 'node-1')).code) || undefined);

    expect(await untilSlowly('a read', () => client.kv.get('k').catch(() => undefined))).to.include({ value: 'before' });
  });

  it('two voters become one, which hands its vote to the learner when it leaves', async () => {
    const [learner, voter] = (await statusWith(1, 'will vote once')).includes('second will vote') ? [1, 'third'] : [2, 'second'];

    await untilSlowly('the leave', async () => {
      const { code } = await inProcess('member', 'leave', '--data-dir', join(daemons.directory, voter));
      return code === 0 || undefined;
    });

    await untilSlowly('a write', async () => (await at(learner, 'kv', 'put', 'k', 'after')).code === 0 || undefined);
    expect((await at(learner, 'member', 'list')).stdout).not.to.contain(voter);
  });
});
