import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { expect } from 'chai';
import { type Invitation, invitationText, readInvitation } from '../../../daemon/machine/invitation.ts';
import { until } from '../../support/polling.ts';
import { type Host, Lan } from '../../support/processes/hosts.ts';

const changed = (line: string, fields: Partial<Invitation>) => `quorate join ${invitationText({ ...readInvitation(line), ...fields })}`;

/** Prints the status of a GET, and where it leads. */
const get = (url: string, headers = {}) =>
  `node -e 'http.get("${url}", { headers: ${JSON.stringify(headers)} }, (r) => { console.log(r.statusCode, r.headers.location ?? ""); r.destroy(); })'`;

describe('end to end: the commands of a machine @soak', function () {
  this.timeout(120_000);
  let [lan, laptop, other] = [] as unknown as [Lan, Host, Host];

  before(async function () {
    if (process.getuid?.() !== 0) this.skip();
    lan = new Lan();
    await lan.start();
    laptop = await lan.add('laptop', '10.77.0.1');
    other = await lan.add('Laptop.example', '10.77.0.2');
  });

  after(() => (process.getuid?.() === 0 ? lan.end() : undefined));

  it('takes over the keys, tasks and output of a dev cluster, also if one of its nodes is behind', async () => {
    await laptop.must('quorate dev up --nodes 3 --election-timeout 3s --detach');
    await laptop.must(`quorate agent run --detach --id early --exec 'echo a remark >&2; echo 7'`);
    await laptop.must('quorate task submit count --id old --wait && quorate agent stop && quorate dev kill 1');
    await until('a write', async () => ((await laptop.run('quorate kv put last word')).code === 0 ? true : undefined));

    await laptop.must('quorate up --from-dev');

    expect(await laptop.must('cd /; quorate kv get last; quorate task output old')).to.match(/word[^]*a remark/);
    expect(await laptop.must('ss -Hltn')).not.to.match(/:740[1-3]/);
    expect(await laptop.refused('quorate up --from-dev')).to.contain('already in a cluster');
  });

  it('begins again from a backup, and never without TLS', async () => {
    const elsewhere = 'export XDG_DATA_HOME=$HOME/new-data XDG_CONFIG_HOME=$HOME/new-config';
    await laptop.must('quorate snapshot save backup.snap --history && quorate snapshot restore backup.snap --data-dir restored');

    const out = await laptop.must(`${elsewhere}; quorate up --from-dev restored && quorate task output old && quorate down`);

    expect(out).to.match(/https:[^]*a remark/);
    const inPlace = 'rm -r new-data/quorate/cluster/node; mv restored new-data/quorate/cluster/node';
    expect(await laptop.refused(`${elsewhere}; ${inPlace}; quorate up`)).to.contain('--from-dev DIR');
  });

  it('reports the failed start of a detached worker, and forgets that worker', async () => {
    expect(await laptop.refused('quorate agent run --detach --id broken --worktree --exec true')).to.match(/has not started.*git/);
    expect(await laptop.must('quorate up')).not.to.match(/broken|early/);
  });

  it('starts node and workers again by the command of its service, with their variables', async () => {
    await laptop.must(`GREETING=hello quorate agent run --detach --id kept --exec 'echo $GREETING'`);
    expect(await laptop.refused('quorate agent run --detach --id kept --exec true')).to.contain('already running');
    expect(await laptop.refused('quorate service install'), 'no systemd runs here').to.contain('is written but not enabled');
    await laptop.must('XDG_RUNTIME_DIR=$HOME systemd-analyze --user --recursive-errors=no verify .config/systemd/user/quorate.service');
    const unit = readFileSync(join(laptop.home, '.config/systemd/user/quorate.service'), 'utf8');

    expect(await laptop.must(/^ExecStop=(.*)/m.exec(unit)?.[1] ?? '')).to.contain('stopped agent kept, the node');
    await laptop.powerOff();
    await laptop.boot('10.77.0.1');
    await laptop.must(/^ExecStart=(.*)/m.exec(unit)?.[1] ?? '');

    expect(await laptop.must('quorate task submit greet --wait')).to.contain('hello');
    expect((await laptop.must('quorate agent logs')).match(/registered/g)).to.have.length(2);
  });

  it("finds a worker's tool again after its folder was replaced, or says that it is gone", async () => {
    const install = (folder: string) =>
      `mkdir ${folder}; printf '#!/bin/sh\\necho from ${folder}' > ${folder}/tool; chmod +x ${folder}/tool`;
    await laptop.must(`${install('v1')}; PATH=$PWD/v1:$PATH quorate agent run --detach --id tooled --capabilities tool --exec tool`);
    await laptop.must('quorate down; rm -r v1');

    const without = await laptop.run('quorate up 2>&1');
    await laptop.must(`${install('v2')}; PATH=$PWD/v2:$PATH quorate up`);

    expect(without).to.include({ code: 8 });
    expect(without.out).to.contain('its program tool is gone');
    expect(await laptop.must('quorate task submit use --requires tool --wait')).to.contain('from v2');
    await laptop.must('quorate agent stop tooled');
  });

  it('serves the dashboard through loopback, and lends its token to no other page or user', async () => {
    await laptop.must(
      `printf '#!/bin/sh\\necho $1 > ticket' > browser; chmod +x browser; BROWSER=./browser quorate ui > url 2> /dev/null &`,
    );
    const [ticket = '', url = ''] = await until('the address', async () =>
      /^(\S+)\n(\S+)$/.exec((await laptop.run('cat ticket url')).out)?.slice(1),
    );
    const status = `${new URL(url).origin}/v1/status`;
    const authorization = `Bearer ${/token=([\w-]+)/.exec(url)?.[1]}`;

    expect(url)
      .to.match(/^http:\/\/127\.0\.0\.1:/)
      .and.not.contain('qt_');
    expect((await laptop.run(get(ticket), '', 1234)).out).to.equal('401');
    expect(await laptop.must(get(ticket))).to.equal(`303 ${url}`);
    expect(await laptop.refused(get(ticket))).to.contain('ECONNREFUSED');
    expect(await laptop.must(get(url))).to.equal('200');
    expect(await laptop.must(get(status, { authorization }))).to.equal('200');
    expect(await laptop.must(get(status))).to.equal('401');
    expect(await laptop.must(get(status, { authorization, origin: 'http://127.0.0.1:1' }))).to.equal('403');
    expect(await laptop.must(get(status, { authorization, host: 'other.example' }))).to.equal('421');
  });

  it('names the cause of each failed join, and leaves nothing half joined', async () => {
    const brief = await laptop.must('quorate invite --ttl 1s');
    const line = await laptop.must('quorate invite');
    const withClosed = async (host: Host, port: number) => {
      host.ip(`rule add ipproto tcp dport ${port} unreachable`);
      return await other.refused(line).finally(() => host.ip(`rule del ipproto tcp dport ${port} unreachable`));
    };
    await pause(1000);

    expect(await other.refused(brief)).to.contain('expired');
    expect(await other.refused(line.slice(0, -9))).to.contain('cut');
    expect(await other.refused(changed(line, { fingerprint: 'A'.repeat(43) }))).to.contain('fingerprint');
    expect(await other.refused(changed(line, { addresses: ['10.77.0.1:7399'] }))).to.contain('the port is closed');
    expect(await withClosed(other, 7500)).to.contain("10.77.0.1:7500, can't be reached");
    expect(await withClosed(laptop, 7500)).to.contain("can't connect to port 7500 of this machine");
    expect(await other.refused(`${line} --name laptop`)).to.contain('there is a machine laptop already');

    expect(readdirSync(join(other.home, '.local/share/quorate'))).to.deep.equal(['lock']);
    expect((await laptop.must('quorate machine list')).split('\n')).to.have.length(2);
    expect(await other.must(line)).to.contain('laptop-2 has joined');
    expect(await other.refused('quorate invite')).to.contain('admin');
    await other.must('quorate task submit greet --wait && quorate leave');
    expect(await other.refused(line)).to.contain('already used');
    expect(await laptop.must('quorate machine list')).not.to.contain('laptop-2');
  });

  it('lets a viewer read in TypeScript and Python, and do nothing else, until it is revoked', async () => {
    const line = await laptop.must('quorate invite --viewer');
    expect(await other.refused(changed(line, { kind: 'node' }))).to.contain('invitation');
    await other.must(line);
    const program = `import(process.env.PACKAGE + "/dist/src/quorate.js").then(async ({ createClient }) => {
      console.log((await createClient().tasks.result("old")).result); process.exit(); })`;

    expect(await other.must(`node -e '${program}'`)).to.equal('7');
    expect(await other.must(`PYTHONPATH=$PACKAGE/sdk python3 -B -c 'import quorate; print(quorate.Client().task("old").result)'`)).to.equal(
      '7',
    );
    expect(await other.refused('quorate task submit greet')).to.contain('scope submit');
    expect(await other.refused('quorate agent run --detach --exec true')).to.contain('scope work');
    await laptop.must('quorate machine revoke laptop-2');
    expect(await other.refused('quorate task get old')).to.contain('revoked');
    await other.must('quorate leave');
  });

  it('hands the cluster to the second machine when the first leaves', async () => {
    expect(await laptop.refused('quorate leave')).to.contain('only node');
    await other.must(await laptop.must('quorate invite'));

    await laptop.must('quorate leave');

    expect(await other.must('quorate machine list')).to.match(/^NAME.*\nlaptop-2 +voter.*$/);
    expect(await other.must('quorate task output old')).to.contain('a remark');
    expect(await laptop.must('quorate down')).to.contain('no node');
    expect(readdirSync(join(laptop.home, '.config/systemd/user'))).not.to.contain('quorate.service');
  });
});
