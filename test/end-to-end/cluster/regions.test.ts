import { expect } from 'chai';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { json, served, until } from '../../support/polling.ts';
import { inProcess, servedCommand } from '../../support/processes/executable.ts';
import { ProcessCluster } from '../../support/processes/process-cluster.ts';

const put = (url: string, body: unknown) =>
  served(url, { method: 'PUT', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) });

describe('end to end: regions', function () {
  this.timeout(180_000);
  let cluster: ProcessCluster;
  const at = (node: number): string => cluster.endpoints[node - 1] ?? '';
  const leads = (node: number) =>
    until(`node ${node} to lead`, async () => ((await json(`${at(node)}/v1/status`))?.['role'] === 'leader' ? true : undefined));

  before(async () => {
    cluster = await ProcessCluster.up(3, '--regions', 'a=1,b=1,c=1', '--rtt', '80ms');
    await put(`${at(1)}/v1/autopilot`, { stableForMs: 1000 });
  });

  after(() => cluster.down());

  it('leads in the first region, and each write takes a round trip', async () => {
    await leads(1);
    await put(`${at(1)}/v1/kv/k`, { value: 'first' });
    const beganMs = performance.now();

    const written = await put(`${at(1)}/v1/kv/k`, { value: 'kept' });

    expect(performance.now() - beganMs).to.be.at.least(80);
    expect(written).to.have.property('version');
    expect(await json(`${at(2)}/v1/status`)).to.include({ region: 'b', zone: null });
  });

  it('refuses a layout that would not survive, and moves the leader by one that does', async () => {
    const refused = await put(`${at(3)}/v1/layout`, { survive: 'region', voters: { a: 2, b: 1 } });
    const set = await servedCommand('layout', 'set', '--leaders', 'c,b', '--endpoints', at(2));

    expect(refused).to.include({ code: 'invalid_argument' });
    expect(set.stdout).to.contain('survive region, voters a=1,b=1,c=1, leaders c,b');
    await leads(3);
  });

  it('goes on without the leading region; a voter that returns with other settings stores them, and doctor tells', async () => {
    const toml = join(cluster.directory, 'node-3', 'node.toml');
    await cluster.dev('kill', 3);
    await leads(2);
    writeFileSync(toml, readFileSync(toml, 'utf8').replace('region = "c"', 'region = "a"').replace('zone = ""', 'zone = "z"'));

    await cluster.dev('restart', 3);

    await until('the labels', async () => ((await json(`${at(3)}/v1/status`))?.['zone'] === 'z' ? true : undefined));
    const doctor = await inProcess('doctor', '--endpoints', at(3));
    expect(await served(`${at(1)}/v1/kv/k`)).to.include({ value: 'kept' });
    expect(doctor.code).to.equal(8);
    expect(doctor.stdout).to.contain('without region a, 1 of 3 voters are left, and a majority is 2');
  });
});
