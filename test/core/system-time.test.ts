import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect } from 'chai';

const program = `
  import { backgroundTimers, systemTimers } from '${import.meta.resolve('../../src/core/system-time.js')}';
  backgroundTimers.after(-5, () => console.log('background'));
  systemTimers.after(-5, () => console.log('system'));`;

describe('the timers of the event loop @slow', () => {
  it('run a job whose time has passed, without a warning', async () => {
    const output = await promisify(execFile)(process.execPath, ['--input-type=module', '--eval', program]);

    expect(output).to.deep.equal({ stdout: 'background\nsystem\n', stderr: '' });
  });
});
