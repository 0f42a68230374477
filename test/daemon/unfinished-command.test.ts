import { spawnSync } from 'node:child_process';
import { expect } from 'chai';

describe('a command that waits for something that can no longer happen @slow', function () {
  this.timeout(30_000);

  it('fails, though Node.js ends a process without work with 0', () => {
    const program = `
      import { runProgram } from '${new URL('../../daemon/cli/run-program.js', import.meta.url).href}';
      void runProgram(() => ({ parseAsync: () => new Promise(() => {}) }));`;

    const { status, stderr } = spawnSync(process.execPath, ['--input-type=module', '-e', program], { encoding: 'utf8' });

    expect(status).to.equal(1);
    expect(stderr).to.include('this is a bug');
  });
});
