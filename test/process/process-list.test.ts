import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmdirSync, utimesSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { factsByPs, factsOf, holdsFiles, listProcesses, recentForkCount, stillRuns } from '../../src/process/process-list.ts';

const isFrozen = (pid: number): boolean => factsOf(pid)?.isFrozen === true;

/** Keeps the event loop still, so that a child that has ended stays a zombie. */
function blockUntil(isMet: () => boolean): void {
  const endMs = performance.now() + 10_000;
  while (!isMet()) if (performance.now() > endMs) throw new Error('the process has not changed');
}

(process.platform === 'linux' ? describe : describe.skip)('another process', () => {
  it('is described by `ps` as by `/proc`', async () => {
    const child = spawn('sh', ['-c', 'read line', '/Users/Zoë/my shop 2027 x']);
    await once(child, 'spawn');
    const { pid = 0 } = child;

    child.kill('SIGSTOP');
    blockUntil(() => isFrozen(pid));
    const byPs = factsByPs(pid);
    const byProc = factsOf(pid);
    child.kill('SIGKILL');
    blockUntil(() => !holdsFiles(pid));

    expect(byPs?.start).to.match(/^\w{3} \w{3} +\d+ [\d:]{8} \d{4}$/);
    expect({ ...byPs, start: byProc?.start }).to.deep.equal(byProc);
    expect(factsByPs(pid), 'a zombie').to.equal(undefined);
  });

  it('is a stranger if its pid was recorded before the last boot', () => {
    const record = mkdtempSync(join(tmpdir(), 'quorate-pid-'));

    const before = stillRuns(process, record);
    utimesSync(record, 1, 1);
    const after = stillRuns(process, record);
    rmdirSync(record);

    expect([before, after]).to.deep.equal([true, false]);
  });

  it('holds its files while it runs or is frozen, and not as a zombie or once it has gone', async () => {
    const child = spawn('cat');
    await once(child, 'spawn');
    const { pid = 0 } = child;
    expect([holdsFiles(pid), isFrozen(pid)]).to.deep.equal([true, false]);

    child.kill('SIGSTOP');
    blockUntil(() => isFrozen(pid));
    expect(holdsFiles(pid)).to.equal(true);
    child.kill('SIGKILL');
    blockUntil(() => !holdsFiles(pid));
    expect(process.kill(pid, 0), 'it is a zombie').to.equal(true);
    await once(child, 'exit');
    expect(holdsFiles(pid)).to.equal(false);
  });

  it('is not read for a command that has begun later, unless the pids may have gone round', async () => {
    const forksBefore = recentForkCount();
    const child = spawn('sh', ['-c', 'setsid sleep 30 & echo $!; wait']);
    const younger = Number(await once(child.stdout, 'data'));
    const pid = Number(child.pid);
    const pidsSince = async (since?: Parameters<typeof listProcesses>[0]) => (await listProcesses(since))?.map((each) => each.pid);
    try {
      expect(await pidsSince({ pid, forksBefore }))
        .to.include.members([pid, younger])
        .and.not.include(process.pid);
      expect(await pidsSince({ pid, forksBefore: forksBefore - 2 ** 22 })).to.include(process.pid);
      const [, ofOtherReader] = await Promise.all([pidsSince({ pid, forksBefore }), pidsSince()]);
      expect(ofOtherReader).to.include(process.pid);
    } finally {
      process.kill(younger);
      await once(child, 'exit');
    }
  });
});
