import {
  appendFileSync,
  cpSync,
  existsSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { version } from '../../../src/core/version.ts';
import { until, untilSlowly } from '../../support/polling.ts';
import { isAlive } from '../../support/processes/is-alive.ts';
import { OwnMachine } from '../../support/processes/own-machine.ts';

const checkout = fileURLToPath(new URL('../../../..', import.meta.url));
const dayMs = 86_400_000;

/** Installs a copy of the package in the folder, and returns its executable. */
function install(folder: string): string {
  for (const path of ['package.json', 'bin', 'dist/bundle', 'dist/src/index.js'])
    cpSync(join(checkout, path), join(folder, path), { recursive: true, filter: (file) => !file.endsWith('.map') });
  symlinkSync(join(checkout, 'node_modules'), join(folder, 'node_modules'));
  return join(folder, 'bin/quorate.js');
}

describe('end to end: a machine that is in use for months @soak', function () {
  this.timeout(120_000);
  let machine: OwnMachine;
  const data = (path: string): string => join(machine.home, '.local/share/quorate', path);
  const pidOf = (folder: string): number => JSON.parse(readFileSync(data(`${folder}/process.json`), 'utf8')).pid;
  const temporary = (): string[] => readdirSync(join(machine.folder, 'tmp'));

  let aheadMs = 0;
  function sleep(ms: number): void {
    aheadMs += ms;
    writeFileSync(join(machine.folder, 'ahead.next'), String(aheadMs));
    renameSync(join(machine.folder, 'ahead.next'), join(machine.folder, 'ahead'));
  }

  before(async () => {
    machine = new OwnMachine((folder) => install(join(folder, 'first')));
    sleep(0);
    machine.env['NODE_OPTIONS'] =
      `--import=${import.meta.resolve('../../support/processes/moved-clock.js')}?ahead=${join(machine.folder, 'ahead')}`;
    for (const name of ['systemctl', 'loginctl']) writeFileSync(join(machine.folder, 'bin', name), '#!/bin/sh', { mode: 0o755 });
    await machine.up();
    await machine.must(`
      git init -q shop; cd shop; git -c user.name=t -c user.email=t@example.org commit -q --allow-empty -m base
      quorate agent run --detach --id changes --types change --worktree --exec 'quorate kv put woke yes; date > file'
      quorate agent run --detach --id plain --types plain --exec 'echo "{\\"home\\": \\"$HOME\\"}"'`);
  });
  after(() => machine.end());

  it("limits a running worker's log, and goes on writing to it", async () => {
    const log = data('workers/plain/log');
    appendFileSync(log, 'x\n'.repeat(9 * 2 ** 20));

    await until('a short log', () => statSync(log).size < 1000 || undefined);
    await machine.must('quorate task submit plain --id logged --wait');

    expect(readFileSync(`${log}.1`, 'utf8').slice(0, 1000)).to.contain('registered');
    expect(readFileSync(log, 'utf8')).to.match(/^task logged .* done$/m);
  });

  it("removes the temporary folder of a killed worker, and not a living one's", async () => {
    const [left = ''] = temporary();
    expect(existsSync(join(machine.folder, 'tmp', left, 'token'))).to.equal(true);
    await machine.must('quorate agent run --detach --id brief --types none --exec true');
    expect(temporary()).to.deep.equal([left]);

    const pids = ['changes', 'brief'].map((id) => pidOf(`workers/${id}`));
    for (const pid of pids) process.kill(pid, 'SIGKILL');
    // A killed process keeps its pid until the system has reaped it, and its folder until the cleaning after that.
    await until('their end', () => !pids.some(isAlive) || undefined);
    await machine.must('quorate agent stop brief; quorate up');
    await until('the new folder alone', () => (temporary().length > 0 && !temporary().includes(left)) || undefined);

    expect(temporary()).to.have.length(1);
  });

  it('gives a command a valid token right after a sleep of two days, and tells the true age of a dead worker', async () => {
    await untilSlowly('its loss', async () => (await machine.must('quorate agent get brief')).includes('down') || undefined);

    sleep(2 * dayMs);

    expect(await machine.must('cd shop; quorate task submit change --max-attempts 1 --wait; quorate kv get woke')).to.match(/yes$/);
    expect(await machine.must('quorate agent list')).to.match(/^brief .* 2 days ago/m);
  });

  it("forgets the dead worker after a week, and writes the commands' files again after the system has removed them", async () => {
    sleep(5 * dayMs);
    await machine.must('rm -r $TMPDIR/*');

    await machine.must('cd shop; quorate task submit change --max-attempts 1 --wait');

    await untilSlowly('its removal', async () => ((await machine.must('quorate agent list')).includes('brief') ? undefined : true));
  });

  it("says after a sleep of 40 days that the log's time is behind, and its advice helps", async () => {
    sleep(40 * dayMs);

    expect((await machine.run('quorate doctor')).text).to.match(/^no +log time .* 40 days behind .*`quorate down` and `quorate up`/m);
    expect((await machine.run('quorate down; quorate up; quorate doctor')).text)
      .to.contain('clocks')
      .and.not.contain('log time');
  });

  it('loses no task to an upgrade under a worker, and says that a restart is due', async () => {
    await machine.must('quorate service install; quorate mcp install claude');
    const first = join(machine.folder, 'first');
    rmSync(first, { recursive: true });
    const second = install(join(machine.folder, 'second'));
    const manifest = join(machine.folder, 'second/package.json');
    writeFileSync(manifest, readFileSync(manifest, 'utf8').replace(version, '99.0.0'));
    await machine.must(`ln -sf ${second} ../bin/quorate`);

    await machine.must('quorate task submit plain --fields home:text --max-attempts 1 --wait');

    for (const command of ['up', 'status', 'doctor'])
      expect((await machine.run(`quorate ${command}`)).text, command)
        .to.contain(`a restart is due: the node runs ${version}, and 99.0.0 is installed; agent changes runs`)
        .and.contain('run `quorate service install`')
        .and.contain('run `quorate mcp install claude`');
  });

  it('has a keeper of the new installation, and says nothing once the advice is followed', async () => {
    await machine.must('quorate service install; quorate mcp install claude');
    const killed = pidOf('cluster/node');
    process.kill(killed, 'SIGKILL');

    await until('a new node', () => pidOf('cluster/node') !== killed || undefined);

    expect(await machine.must('quorate status --wait 60s')).to.match(/a restart is due: agent changes/);
    expect(await machine.must('quorate down; quorate up; quorate status')).not.to.contain('Note:');
  });

  it('has one context and working workers after its home folder was renamed', async () => {
    await machine.must('quorate down');
    const renamed = join(machine.folder, 'renamed');
    renameSync(machine.home, renamed);
    machine.env['HOME'] = renamed;

    expect(await machine.must('quorate up')).to.contain('run `quorate service install`');

    expect(await machine.must('quorate context list'))
      .to.contain('home')
      .and.not.contain('home-2');
    expect(await machine.must('quorate task submit plain --max-attempts 1 --wait')).to.contain(renamed);
    await machine.must('cd shop; quorate task submit change --max-attempts 1 --wait');
  });
});
