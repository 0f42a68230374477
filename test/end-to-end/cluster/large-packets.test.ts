import { setTimeout } from 'node:timers/promises';
import { expect } from 'chai';
import { type Host, Lan } from '../../support/processes/hosts.ts';
import { until } from '../../support/polling.ts';

const addresses = [1, 2, 3, 4].map((number) => `10.77.0.${number}`);
const dropLarge = (verb: string): string => `/usr/sbin/iptables ${verb} INPUT -i eth0 -m length --length 1401: -j DROP`;

describe('end to end: a network that drops large packets @soak', function () {
  this.timeout(300_000);
  const hosts: Host[] = [];
  let lan: Lan | undefined;
  let folder = '';
  const host = (at: number): Host => hosts[at % hosts.length] as Host;
  const quorate = (at: number, line: string) =>
    host(at).run(`QUORATE_TOKEN_FILE='${folder}/admin.token' quorate --ca '${folder}/ca.pem' --endpoints https://127.0.0.1:7401 ${line}`);
  const statusAt = async (at: number) => JSON.parse((await quorate(at, 'status -o json')).out || '{}');

  before(async function () {
    if (process.getuid?.() !== 0) this.skip();
    lan = new Lan();
    await lan.start();
    for (const [at, address] of addresses.entries()) hosts.push(await lan.add(`host-${at}`, address));
    folder = `${host(0).home}/cluster`;
    await host(0).must(`quorate cluster init --nodes 4 --dir cluster --hosts ${addresses.join()}`);
    for (const [at, each] of hosts.entries()) await each.must(`quorate start --data-dir '${folder}/node-${at + 1}' >log 2>&1 </dev/null &`);
    for (const at of hosts.keys())
      await until('all to be healthy', async () => ((await statusAt(at)).partition?.state === 'healthy' ? true : undefined));
  });
  after(() => lan?.end());

  it('keeps its leader while a follower gets none, and doctor names the size of packets', async () => {
    const before = await until('a leader', async () => {
      const status = await statusAt(0);
      return status.leader ? status : undefined;
    });
    const leader = addresses.findIndex((address) => before.leader.http.includes(`${address}:`));
    expect((await host(leader + 1).run(dropLarge('-A'), '', 0)).code).to.equal(0);

    for (const endMs = performance.now() + 30_000; performance.now() < endMs; await setTimeout(1000))
      expect((await quorate(leader, `kv put large ${'x'.repeat(2000)}`)).code).to.equal(0);
    const doctor = await quorate(leader, 'doctor');

    expect((await statusAt(leader)).term).to.equal(before.term);
    expect(doctor.out).to.match(/no +links .*size of packets/);
    await host(leader + 1).run(dropLarge('-D'), '', 0);
    await until('the follower to catch up', async () =>
      (await quorate(leader + 1, 'kv get large --consistency local')).code === 0 ? true : undefined,
    );
  });
});
