import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect } from 'chai';
import { holdsFiles, isFrozen } from '../../../daemon/node/processes.ts';

/** Keeps the event loop still, so that a child that has ended stays a zombie. */
function blockUntil(isMet: () => boolean): void {
  const endMs = performance.now() + 10_000;
  while (!isMet()) if (performance.now() > endMs) throw new Error('the process has not changed');
}

(process.platform === 'linux' ? describe : describe.skip)('another process', () => {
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
});
