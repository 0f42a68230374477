import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { expect } from 'chai';
import { executable } from '../../support/processes/executable.ts';
import { freePorts } from '../../support/processes/ports.ts';
import { run } from '../../support/processes/run.ts';

describe('daemon: start, with something wrong', () => {
  let folder = '';
  let node = '';
  beforeEach(async () => {
    folder = mkdtempSync(join(tmpdir(), 'quorate-start-'));
    node = join(folder, 'c', 'node-1');
    await run('cluster', 'init', '--nodes', '1', '--dir', join(folder, 'c'));
  });
  afterEach(() => rmSync(folder, { recursive: true }));

  it('advises to make a cluster only where there is no node', async () => {
    rmSync(join(node, 'node.toml'));

    const lost = await run('start', '--data-dir', node);
    const absent = await run('start', '--data-dir', join(folder, 'nowhere'));

    expect(lost).to.include({ code: 1 });
    expect(lost.err).to.include('node.toml').and.to.include('restore the file').and.not.to.include('cluster init');
    expect(absent.err).to.include('cluster init').and.to.include('--join');
  });

  it('refuses an old Node.js', () => {
    const old = 'data:text/javascript,Object.defineProperty(process.versions, "node", { value: "24.16.0" })';

    const args = ['--import', old, executable, 'start', '--data-dir', join(folder, 'nowhere')];
    const { status, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' });

    expect([status, stderr]).to.deep.equal([1, `quorate: start: ${process.execPath} is Node.js 24.16.0; install Node.js 26 or newer\n`]);
  });

  it('says that a node has not joined yet if it has nothing but its key', async () => {
    const alone = join(folder, 'n5');
    mkdirSync(alone);
    copyFileSync(join(node, 'key'), join(alone, 'key'));

    const started = await run('start', '--data-dir', alone);
    const checked = await run('doctor', '--data-dir', alone, '--endpoints', 'http://127.0.0.1:1');

    for (const text of [started.err, checked.out]) {
      expect(text)
        .to.include('has not joined a cluster yet')
        .and.to.include('--join URL --token TOKEN')
        .and.not.to.include('restore the file');
    }
    mkdirSync(join(alone, 'store'));
    expect((await run('start', '--data-dir', alone)).err).to.include('if a `snapshot restore` was interrupted');
    // The restore has this file before it writes the state.
    writeFileSync(join(alone, 'started'), '1 1\n');
    expect((await run('start', '--data-dir', alone)).err).to.include('if a `snapshot restore` was interrupted');
  });

  it('names the key that is damaged', async () => {
    writeFileSync(join(node, 'key'), 'half a k');

    const { code, err } = await run('start', '--data-dir', node, '--http-port', String(await freePorts(1)));

    expect(code).to.equal(1);
    expect(err).to.include(join(node, 'key')).and.to.include('restore the key');
  });

  it('tells a foreign address from a port that is taken', async () => {
    // TEST-NET-1 (RFC 5737): no machine has this address.
    const { code, err } = await run('start', '--data-dir', node, '--http-host', '192.0.2.1', '--insecure-open', 'true');

    expect(code).to.equal(1);
    expect(err).to.include('set --http-host to an address of this machine');
  });
});

describe('daemon: a hangup @slow', () => {
  it('does not end a service without a certificate', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'quorate-hangup-'));
    const port = await freePorts(2);
    await run('cluster', 'init', '--nodes', '1', '--dir', join(folder, 'c'), '--http-port', `${port}`, '--peer-port', `${port + 1}`);
    const child = spawn(process.execPath, [executable, 'start', '--data-dir', join(folder, 'c', 'node-1')], {
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    const ended = once(child, 'exit');

    for await (const line of createInterface({ input: child.stderr })) {
      if (!line.includes('"ready"')) continue;
      child.kill('SIGHUP');
      child.kill('SIGTERM');
    }

    expect(await ended).to.deep.equal([0, null]);
    rmSync(folder, { recursive: true });
  });
});
