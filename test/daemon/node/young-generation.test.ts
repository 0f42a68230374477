import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect } from 'chai';

const program = `
  import { setImmediate as nextTurn } from 'node:timers/promises';
  import { limitYoungGeneration, semiSpaceBytes } from '${import.meta.resolve('../../../daemon/node/optimiser.js')}';
  limitYoungGeneration();
  const kept = [];
  const sizes = [];
  for (let turn = 0; turn < 1000; turn++) {
    for (let i = 0; i < 5000; i++) kept[(turn % 60) * 5000 + i] = { turn, list: [i] };
    sizes.push(semiSpaceBytes());
    await nextTurn();
  }
  // The median, because V8 lets the space overflow while it marks the old generation.
  console.log(sizes.sort((a, b) => a - b)[500] / 2 ** 20);`;

describe("V8's young generation @slow", () => {
  it('grows to 16 MB for objects that survive, although the process may take more', async () => {
    const { stdout } = await promisify(execFile)(process.execPath, ['--max-semi-space-size=64', '--input-type=module', '--eval', program]);

    expect(Number(stdout)).to.be.within(12, 24);
  });
});
