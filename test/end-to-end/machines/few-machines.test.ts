import { expect } from 'chai';
import { type Host, Lan } from '../../support/processes/hosts.ts';
import { until } from '../../support/polling.ts';

/** Runs the rest of a line, and all that it starts, with a wrong wall clock. */
const withClock = (offset: string) =>
  `export LD_PRELOAD=$(echo /usr/lib/*/faketime/libfaketimeMT.so.1) FAKETIME=${offset} FAKETIME_DONT_FAKE_MONOTONIC=1;`;

/** All that a line prints, in order. It must succeed. */
const said = (host: Host, line: string) => host.must(`${line} 2>&1`);

/** A switch with these hosts, for the tests of one `describe`. */
function household<const Name extends string>(...names: readonly Name[]): Record<Name, Host> {
  const hosts = {} as Record<Name, Host>;
  let lan: Lan | undefined;
  before(async function () {
    if (process.getuid?.() !== 0) this.skip();
    lan = new Lan();
    await lan.start();
    for (const [at, name] of names.entries()) hosts[name] = await lan.add(name, `10.77.0.${at + 1}`);
  });
  after(() => lan?.end());
  return hosts;
}

describe('end to end: the first machine has a wrong clock, and later leaves @soak', function () {
  this.timeout(240_000);
  const on = household('laptop', 'desk', 'box', 'nas');

  it('names the clock before the invitation is used, and works once it is corrected', async () => {
    const line = await on.laptop.must(`${withClock('+3d')} quorate up >&2; quorate invite --ttl 4d --can read,submit,keys`);
    expect(await on.desk.refused(line)).to.contain('clock of the inviting machine is 3 days ahead');

    await on.laptop.must('quorate down && quorate up');

    expect(await said(on.desk, line)).to.contain('tolerates no failure: it stops if machine laptop is lost');
  });

  it('gives a machine the scopes of its invitation', async () => {
    await on.desk.must('quorate kv put colour blue');

    expect(await on.desk.must('quorate machine list')).to.match(/desk .* read,submit,keys /);
  });

  it('says first that the only administrator goes, and a running worker follows the cluster', async () => {
    await on.box.must(await on.laptop.must('quorate invite --worker'));
    await on.box.must(`quorate agent run --detach --id w --types a --exec 'echo box'`);
    await on.nas.must(await on.laptop.must('quorate invite --worker'));
    await on.nas.must(`quorate agent run --detach --id v --types b --exec 'echo nas' && quorate down && rm .config/quorate/voters/*`);

    expect(await said(on.laptop, 'quorate leave')).to.match(/only machine of an administrator.*--admin` on desk[^]*has left[^]*no failure/);

    expect(await on.desk.must('quorate task submit a --wait')).to.contain('box');
  });

  it('tells a machine that knows no node any more what helps', async () => {
    const { code, out, err } = await on.nas.run('quorate up');
    expect([code, out.includes('is up'), err.includes('quorate up --endpoints')]).to.deep.equal([8, false, true]);

    expect(await on.nas.must('quorate up --endpoints 10.77.0.2:7400')).to.match(/nas is up.*\nagent v is registered/);

    expect(await on.desk.must('quorate task submit b --wait')).to.contain('nas');
  });

  it('starts a killed node and a killed worker again under the service', async () => {
    const pidOf = `node -p 'JSON.parse(fs.readFileSync(process.argv[1])).pid'`;
    // No systemd runs here, so the unit is only written.
    for (const host of [on.desk, on.box]) await host.refused('quorate service install');

    await on.desk.must(`kill -9 $(${pidOf} .local/share/quorate/cluster/node/process.json)`);
    await on.box.must(`kill -9 $(${pidOf} .local/share/quorate/workers/w/process.json)`);

    await until('the node', async () => ((await on.desk.run('quorate kv get colour')).code === 0 ? true : undefined));
    expect(await on.desk.must('quorate task submit a --wait')).to.contain('box');
    await on.box.must('quorate down');
    expect(await on.box.must('ps -eo args')).not.to.contain('quorate.js');
  });

  it('lets a worker that has pushed before wait for its remote', async () => {
    const git = 'git -c user.name=a -c user.email=a@example.org';
    await on.nas.must(`git init -q --bare far && git clone -q far shop && cd shop && ${git} commit -q --allow-empty -m first`);
    await on.nas.must('cd shop; quorate agent run --detach --id p --worktree --push origin --exec true; quorate down; mv ../far ../away');

    expect(await on.nas.refused('quorate up')).to.contain('agent p is waiting');
    await on.nas.must('mv away far');

    await until('the worker', async () => ((await on.nas.run('quorate up')).out.includes('agent p is registered') ? true : undefined));
  });
});

describe('end to end: votes and secrets on four and five machines @soak', function () {
  this.timeout(400_000);
  const on = household('a', 'b', 'c', 'd', 'e');
  const join = async (host: Host) => said(host, await on.a.must('quorate invite'));

  async function readSecret(voters: readonly Host[]): Promise<string> {
    await until('the shares', async () => (/^db +\d+ +sealed *$/m.test(await on.a.must('quorate secret list')) ? true : undefined));
    const [, cast = ''] = /On each voter's machine: (.*)/.exec(await on.a.must('quorate secret ask db')) ?? [];
    for (const voter of voters) await voter.must(cast);
    return await on.a.must('quorate secret get db --wait');
  }

  it('sees no split in three joins', async () => {
    await on.a.must('quorate up');
    for (const host of [on.b, on.c]) await join(host);

    expect(await join(on.d)).to.contain('tolerates the loss of any one machine');

    for (const host of [on.a, on.b, on.c, on.d]) expect(await host.must('quorate partition history -o json')).to.match(/"items": ?\[\]/);
  });

  it('names the one command for votes, and casts the ballot of each machine, but not for a tool', async () => {
    expect(await on.a.refused('quorate vote open x')).to.contain('`quorate member promote d`');
    expect(await on.d.refused('quorate vote open x')).to.contain('`quorate member promote d`');
    await on.a.must('quorate member promote d');
    const { id } = JSON.parse(await on.a.must('quorate vote open x --open-for 5m -o json'));
    await on.a.must(`quorate agent run --detach --id tool --exec 'quorate vote cast ${id} reject 2>&1; true'`);

    expect(await on.a.must('quorate task submit cast --wait')).to.contain("can't cast this machine's ballot");
    for (const host of [on.a, on.b, on.d]) await host.must(`quorate vote cast ${id} approve`);

    expect((await on.c.must(`quorate vote get ${id} --wait`)).match(/\w: approve/g)).to.include.members([
      'a: approve',
      'b: approve',
      'd: approve',
    ]);
    await on.d.must('quorate leave');
  });

  it('keeps a secret readable when one of five leaves, and refuses the next', async () => {
    await join(on.d);
    expect(await join(on.e)).to.contain('any 2 machines');
    await on.a.must('quorate secret put db - --allow-unguarded', 'hunter2');

    await on.e.must('quorate leave');

    expect(await readSecret([on.a, on.b, on.c])).to.equal('hunter2');
    expect(await on.d.refused('quorate leave')).to.contain('no secret can be read without d (db)');
  });

  it('says what a revocation ends, and what the cluster tolerates then', async () => {
    expect(await said(on.a, 'quorate machine revoke d')).to.match(/no secret can be read[^]*d is revoked[^]*any one machine/);
    expect(await said(on.a, 'quorate machine revoke c')).to.contain('tolerates no failure');
  });

  it('guards the voters of a new cluster on request, so that it takes secrets', async () => {
    for (const host of Object.values<Host>(on)) await host.run('quorate down; quorate leave --force');
    await on.a.must('quorate up --guard-membership');
    for (const host of [on.b, on.c, on.d, on.e]) await join(host);
    await on.a.must('quorate secret put db -', 'hunter3');
    const [, open = ''] = /(quorate vote open .*?) --wait/.exec(await on.e.refused('quorate leave')) ?? [];
    const { id } = JSON.parse(await on.a.must(`${open} -o json`));
    for (const host of [on.a, on.b, on.c, on.d]) await host.must(`quorate vote cast ${id} approve`);

    await on.e.must(`quorate vote get ${id} --wait && quorate vote cert ${id} cert.json && quorate leave --cert cert.json`);

    expect(await readSecret([on.a, on.b, on.c])).to.equal('hunter3');
  });
});
