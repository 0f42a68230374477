import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect } from 'chai';
import { createClient, type QuorateClient } from '../../../src/client/index.ts';
import { factsOf, listProcesses } from '../../../src/process/process-list.ts';
import { servedCall, until } from '../../support/polling.ts';
import { Cable } from '../../support/processes/cable.ts';
import { executable } from '../../support/processes/executable.ts';
import { ProcessCluster, steady } from '../../support/processes/process-cluster.ts';

// The faults that users of the locks of etcd and Consul have reported.
describe('end to end: `quorate lock`', () => {
  let cluster: ProcessCluster;
  let client: QuorateClient;
  const children: ChildProcess[] = [];
  /** It loads a package that only the project's folder has. */
  const env = { ...process.env, NODE_OPTIONS: '--require tracer' };

  before(async () => {
    cluster = await ProcessCluster.up(3, ...steady);
    client = createClient({ endpoints: cluster.endpoints });
    mkdirSync(pathOf('node_modules'));
    writeFileSync(pathOf('node_modules/tracer.js'), '');
  });

  afterEach(() => {
    for (const child of children.splice(0)) child.kill('SIGKILL');
  });

  after(async () => {
    client.close();
    await cluster.down();
  });

  function lock(name: string, flags: readonly string[], script: string, endpoints = cluster.endpoints) {
    const args = [executable, 'lock', name, '--endpoints', endpoints.join(), '--no-learn-voters', ...flags, '--', 'sh', '-c', script];
    const child = spawn(process.execPath, args, { cwd: cluster.directory, env, detached: true });
    children.push(child);
    const ended = Promise.all([once(child, 'exit'), text(child.stdout), text(child.stderr)]);
    return { child, ended: ended.then(([[code], out, err]) => ({ code: code as number | null, out, err })) };
  }

  const pathOf = (file: string): string => join(cluster.directory, file);
  const pidsIn = (file: string): number[] => readFileSync(pathOf(file), 'utf8').trim().split(' ').map(Number);
  const waitersOf = (name: string, count: number) =>
    until(`${count} waiters`, async () => (await servedCall(() => client.locks.get(name))).waiters.length === count || undefined);

  /** Holds the lock with a shell that ignores SIGTERM, and a grandchild that has left its session. */
  async function stubborn(name: string, flags: readonly string[], endpoints = cluster.endpoints, last = 'sleep 600') {
    const script = `trap '' TERM; (setsid sleep 600 >/dev/null 2>&1 & echo $$ $! > ${name}.new); mv ${name}.new ${name}; ${last}`;
    const holder = lock(name, flags, script, endpoints);
    await until('the command to begin', () => existsSync(pathOf(name)) || undefined);
    return holder;
  }

  /** The processes of the former holder that are left when the next one begins. */
  const leftAtNextGrant = (name: string): Promise<number[]> =>
    client.lock(name, { waitMs: 20_000 }, () => pidsIn(name).filter((pid) => factsOf(pid) !== undefined));

  it('gives its command stdin, stdout and the fence, and exits as the command does', async () => {
    const piped = lock('plain', [], 'read -r word; echo "$word $QUORATE_LOCK_FENCE $NODE_OPTIONS"; exit 42');
    piped.child.stdin.end('hello\n');

    const first = await piped.ended;
    const killed = await lock('plain', [], 'kill -USR1 $$').ended;

    expect(first.out).to.match(/^hello \d+ --require tracer\n$/);
    expect([first.code, first.err, killed.code]).to.deep.equal([42, '', 138]);
  });

  it('exits with 5 when its wait ends, and with 2 for other slots', async () => {
    await client.lock('busy', {}, async () => {
      const flags = [
        ['--wait', '0s'],
        ['--wait', '300ms'],
        ['--slots', '2'],
      ];
      const outcomes = await Promise.all(flags.map((each) => lock('busy', each, 'touch ran').ended));

      expect(outcomes.map(({ code }) => code)).to.deep.equal([5, 5, 2]);
      expect(outcomes[2]?.err).to.contain('slots set to 1, not 2');
      expect([existsSync(pathOf('ran')), (await client.locks.get('busy')).waiters]).to.deep.equal([false, []]);
    });
  });

  it('ends what a command has left behind before the next holder begins', async () => {
    const { ended } = await stubborn('success', [], undefined, 'true');

    expect(await leftAtNextGrant('success')).to.deep.equal([]);
    expect(await ended)
      .to.include({ code: 0 })
      .and.have.property('err')
      .that.contains(`(pid ${pidsIn('success')[1]}): left running`);
  });

  it('keeps a daemon with --leave-running, unless a signal has ended the command', async () => {
    const kept = await stubborn('kept', ['--leave-running'], undefined, 'exit 3');
    const killed = await stubborn('killed', ['--leave-running'], undefined, 'kill -9 $$');

    const left = [await leftAtNextGrant('kept'), await leftAtNextGrant('killed')];
    const outcomes = [await kept.ended, (await killed.ended).code];
    for (const pid of left.flat()) process.kill(pid, 'SIGKILL');

    expect(left).to.deep.equal([pidsIn('kept').slice(1), []]);
    expect(outcomes).to.deep.equal([{ code: 3, out: '', err: '' }, 137]);
  });

  it('ends the command at SIGKILL, names it, and passes the lock on long before its time to live is over', async () => {
    const { child, ended } = await stubborn('SIGKILL', ['--ttl', '1h']);

    child.kill('SIGKILL');

    expect(await leftAtNextGrant('SIGKILL')).to.deep.equal([]);
    expect((await ended).err).to.contain(`ended sh (pid ${pidsIn('SIGKILL')[0]})`);
  });

  it('replaces a watchdog that is killed', async () => {
    const { child } = await stubborn('replaced', ['--ttl', '1h']);
    const watchdogs = async () =>
      ((await listProcesses()) ?? []).filter(({ parent, session }) => parent === child.pid && session !== child.pid).map(({ pid }) => pid);
    const first = await watchdogs();

    for (const pid of first) process.kill(pid, 'SIGKILL');
    await until('new ones', async () => (await watchdogs()).filter((pid) => !first.includes(pid)).length === 2 || undefined);

    expect(first).to.have.length(2);
  });

  it('kills the command at a second SIGTERM', async () => {
    const { child, ended } = await stubborn('second', ['--ttl', '1h']);

    const repeating = setInterval(() => child.kill('SIGTERM'), 400);
    const left = await leftAtNextGrant('second').finally(() => clearInterval(repeating));

    expect(left).to.deep.equal([]);
    expect((await ended).err).to.contain('a second SIGTERM');
  });

  it('ends what the command of an inner lock has left behind, and passes both locks on, when the outer one is killed', async () => {
    const script = '(setsid sleep 600 >/dev/null 2>&1 & echo $$ $! > outer.new); mv outer.new outer; sleep 600';
    const inner = `'${process.execPath}' '${executable}' lock inner --ttl 1h --endpoints ${cluster.endpoints.join()} -- sh -c '${script}'`;
    const { child } = lock('outer', [], inner);
    await until('the command to begin', () => existsSync(pathOf('outer')) || undefined);

    child.kill('SIGKILL');

    expect(await leftAtNextGrant('outer')).to.deep.equal([]);
    expect(await client.lock('inner', { waitMs: 20_000 }, () => 'passed on')).to.equal('passed on');
  });

  it("doesn't take the watchdog of an inner lock for a process that was left running", async () => {
    const inner = `'${process.execPath}' '${executable}' lock within --endpoints ${cluster.endpoints.join()} -- true`;

    expect(await lock('around', [], inner).ended).to.deep.equal({ code: 0, out: '', err: '' });
  });

  it("begins no command if its watchdog doesn't start", async () => {
    writeFileSync(pathOf('no-node.cjs'), "process.execPath = '/bin/false'");
    const args = [
      '-r',
      './no-node.cjs',
      executable,
      'lock',
      'unguarded',
      '--endpoints',
      cluster.endpoints.join(),
      '--',
      'touch',
      'unguarded',
    ];
    const child = spawn(process.execPath, args, { cwd: cluster.directory, detached: true });

    const [err, [code]] = await Promise.all([text(child.stderr), once(child, 'exit')]);

    expect(err).to.contain('no command begins');
    expect([code, existsSync(pathOf('unguarded')), (await client.locks.get('unguarded')).holders]).to.deep.equal([1, false, []]);
  });

  it('ends by SIGINT if its command does, because a shell stops its script only then', async () => {
    // A shell may miss a SIGINT that arrives while it starts a program.
    const program = `fs.writeFileSync("loop", ""); setInterval(() => {}, 1000)`;
    const { child, ended } = lock('loop', ['--ttl', '1h'], `exec '${process.execPath}' -e '${program}'`);
    await until('the command to begin', () => existsSync(pathOf('loop')) || undefined);

    child.kill('SIGINT');
    await ended;

    expect([child.signalCode, (await client.locks.get('loop')).holders]).to.deep.equal(['SIGINT', []]);
  });

  it('ends the command while it is frozen, and says so when it wakes', async () => {
    const { child, ended } = await stubborn('frozen', ['--ttl', '4s']);

    child.kill('SIGSTOP');

    expect(await leftAtNextGrant('frozen')).to.deep.equal([]);
    child.kill('SIGCONT');
    expect(await ended)
      .to.include({ code: 5 })
      .and.have.property('err')
      .that.contains('was lost')
      .and.contains(`sleep (pid ${pidsIn('frozen')[1]})`);
  });

  it('ends the command at a break before the lock passes on, and exits with 5 whatever --if-busy says', async () => {
    const { ended } = await stubborn('broken', ['--ttl', '1d', '--if-busy', '0']);

    const { broken } = await client.locks.break('broken');

    expect([broken.length, await leftAtNextGrant('broken')]).to.deep.equal([1, []]);
    expect(await ended)
      .to.include({ code: 5 })
      .and.have.property('err')
      .that.contains('an administrator has broken it');
  });

  it('runs a short job once with --hold, and its losers exit silently with the code of --if-busy', async () => {
    const cron = (code: string) => lock('nightly', ['--wait', '0s', '--hold', '5m', '--if-busy', code], 'echo ran').ended;

    const outcomes = [await cron('0'), await cron('0'), await cron('75')];

    expect(outcomes.map(({ code, out, err }) => `${code} ${out}${err}`)).to.deep.equal(['0 ran\n', '0 ', '75 ']);
  });

  it('passes the lock on once --hold is over', async () => {
    const { child } = lock('held', ['--hold', '1500ms'], 'touch held; read -r word');
    await until('the command to begin', () => existsSync(pathOf('held')) || undefined);
    const [first] = (await client.locks.get('held')).holders;
    child.stdin.end();

    const next = await client.lock('held', { waitMs: 20_000 }, () => client.locks.get('held'));

    expect(Date.parse(next.holders[0]?.since ?? '')).to.be.at.least(Date.parse(first?.since ?? '') + 1500);
  });

  it('ends the command when it is cut off', async () => {
    const cable = new Cable(cluster.endpoints[0] ?? '');
    const { ended } = await stubborn('cut', ['--ttl', '4s'], [await cable.open()]);

    cable.cut();

    expect(await leftAtNextGrant('cut')).to.deep.equal([]);
    expect((await ended).code).to.equal(5);
    cable.close();
  });

  it('passes SIGTERM on, and holds the lock while the command cleans up', async () => {
    const { child, ended } = lock('term', [], `trap 'sleep 0.3; touch clean; exit 7' TERM; touch term; sleep 600 & wait`);
    await until('the command to begin', () => existsSync(pathOf('term')) || undefined);

    child.kill('SIGTERM');

    expect(await client.lock('term', {}, () => existsSync(pathOf('clean')))).to.equal(true);
    expect((await ended).code).to.equal(7);
  });

  it('leaves the line at SIGTERM or SIGKILL, and never starts its command', async () => {
    await client.lock('line', {}, async () => {
      const stopped = lock('line', ['--ttl', '1h'], 'touch began');
      const killed = lock('line', ['--ttl', '1h'], 'touch began');
      await waitersOf('line', 2);

      stopped.child.kill('SIGTERM');
      killed.child.kill('SIGKILL');

      await waitersOf('line', 0);
      expect((await stopped.ended).code).to.equal(130);
    });

    expect(existsSync(pathOf('began'))).to.equal(false);
  });

  it('starts no command on a grant that has expired while it was frozen, but waits again', async () => {
    const waiter = await client.lock('late', {}, async () => {
      const started = lock('late', ['--ttl', '2s'], 'touch late');
      await waitersOf('late', 1);
      started.child.kill('SIGSTOP');
      return started;
    });

    await client.lock('late', {}, async () => {
      waiter.child.kill('SIGCONT');
      await waitersOf('late', 1);
      expect(existsSync(pathOf('late'))).to.equal(false);
    });

    expect([(await waiter.ended).code, existsSync(pathOf('late'))]).to.deep.equal([0, true]);
  });

  it('keeps its lock and its place through the death of the leader', async () => {
    const holder = lock('lasting', [], 'touch lasting; read -r word');
    await until('the command to begin', () => existsSync(pathOf('lasting')) || undefined);
    const waiter = lock('lasting', [], 'true');
    await waitersOf('lasting', 1);
    const before = await client.locks.get('lasting');

    process.kill(cluster.pid(await cluster.leader()), 'SIGKILL');
    await cluster.leader();

    expect(await servedCall(() => client.locks.get('lasting'))).to.deep.equal(before);
    holder.child.stdin.end('go\n');
    expect([(await holder.ended).code, (await waiter.ended).code]).to.deep.equal([0, 0]);
  });
});
