import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect } from 'chai';

const program = `
  import { setTimeout as pause } from 'node:timers/promises';
  import { delayTurboFan } from '${import.meta.resolve('../../../daemon/node/tiers.js')}';
  await pause(1);
  delayTurboFan(60);
  function hot(x) {
    return (x * 7) % 13;
  }
  function isOptimisedByCalls() {
    Array(200_000).fill(1).forEach(hot);
    return %ActiveTierIsTurbofan(hot);
  }
  // No timer fires before the next await.
  const before = isOptimisedByCalls();
  for (const began = performance.now(); performance.now() < began + 60; );
  await pause(20);
  console.log(before, isOptimisedByCalls());`;

describe("V8's slowest compiler @slow", () => {
  it('waits until the process has worked for a while, and then takes the code that was hot before', async () => {
    const flags = ['--allow-natives-syntax', '--no-concurrent-recompilation', '--no-turbo-inlining', '--input-type=module'];
    const { stdout } = await promisify(execFile)(process.execPath, [...flags, '--eval', program]);

    expect(stdout).to.equal('false true\n');
  });
});
