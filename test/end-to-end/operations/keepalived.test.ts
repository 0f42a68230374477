import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { untilSlowly } from '../../support/polling.ts';
import { type Host, Lan } from '../../support/processes/hosts.ts';
import { textOf } from './monitoring-files.ts';

const shared = '10.1.0.10';
const addresses = ['10.1.0.11', '10.1.0.12'];
const root = 0;
const pathOf = (program: string) => execFileSync('sh', ['-c', `command -v ${program}`], { encoding: 'utf8' }).trim();

describe('end to end: deploy/keepalived with two balancers, in network namespaces', function () {
  this.timeout(120_000);
  const lan = new Lan();
  const balancers: Host[] = [];
  let node: Host;

  const startHaproxy = (host: Host) => host.must(`${pathOf('haproxy')} -D -p haproxy.pid -f haproxy.cfg >/dev/null`);
  const hasAddress = async (host: Host) => (await host.must('ip address')).includes(`${shared}/`);

  /** Waits until exactly one of these balancers has the address, and a write passes through it. */
  const holderAmong = (hosts: readonly Host[]) =>
    untilSlowly('one balancer to serve the address', async () => {
      const holding = await Promise.all(hosts.map(hasAddress));
      if (holding.filter(Boolean).length !== 1) return undefined;
      const access = `QUORATE_CA=cluster/ca.pem QUORATE_TOKEN_FILE=cluster/admin.token QUORATE_LEARN_VOTERS=false`;
      const { code } = await node.run(`${access} quorate kv put a b --endpoints https://${shared}:7400 --timeout 2s`);
      return code === 0 ? hosts[holding.indexOf(true)] : undefined;
    });

  before(async () => {
    await lan.start();
    node = await lan.add('node', '10.1.0.1');
    await node.must('quorate cluster init --nodes 1 --dir cluster --hosts 10.1.0.1');
    await node.must(`quorate start --data-dir cluster/node-1 --http-allowed-hosts ${shared} >log 2>&1 &`);
    const request = `req -x509 -newkey rsa:2048 -nodes -CA cluster/authority.pem -subj /CN=balancer -addext subjectAltName=IP:${shared}`;
    await node.must(`openssl ${request} -addext basicConstraints=CA:FALSE -keyout quorate.pem -out quorate.pem`);
    for (const [at, address] of addresses.entries()) {
      const host = await lan.add(`balancer-${at}`, address);
      const write = (name: string, text: string | Buffer) => writeFileSync(join(host.home, name), text);
      write('quorate.pem', readFileSync(join(node.home, 'quorate.pem')));
      write('quorate-ca.pem', readFileSync(join(node.home, 'cluster/ca.pem')));
      write(
        'haproxy.cfg',
        textOf('deploy/haproxy/haproxy.cfg')
          .replaceAll('/etc/haproxy/', '')
          .replaceAll(/^ +server (?!a-1).*\n/gm, ''),
      );
      const swapped = (own: string) => String(addresses[(addresses.indexOf(own) + at) % 2]);
      write('keepalived.conf', textOf('deploy/keepalived/keepalived.conf').replaceAll(/10\.1\.0\.1[12]/g, swapped));
      await startHaproxy(host);
      const files = '-f "$PWD/keepalived.conf" -p "$PWD/main.pid" -r "$PWD/vrrp.pid"';
      await host.run(`${pathOf('keepalived')} --vrrp --dont-fork --log-console ${files} >keepalived.log 2>&1 &`, '', root);
      balancers.push(host);
    }
  });
  after(() => lan.end());

  it('moves the address when HAProxy dies and when a machine is cut off, and not when HAProxy returns', async () => {
    const first = await holderAmong(balancers);
    const others = balancers.filter((host) => host !== first);

    await first.must('kill -9 "$(cat haproxy.pid)"');
    const second = await holderAmong(others);
    await startHaproxy(first);
    const log = () => readFileSync(join(first.home, 'keepalived.log'), 'utf8');
    await untilSlowly('the first to stand by', async () => /Entering MASTER[^]*Entering FAULT[^]*Entering BACKUP/.exec(log()) ?? undefined);
    const kept = await holderAmong(balancers);
    second.setLink(false);

    expect(kept).to.equal(second);
    expect(await holderAmong([first])).to.equal(first);
  });
});
