import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect } from 'chai';

async function megabytesOf(expression: string, ...flags: string[]): Promise<number> {
  const module = new URL('../../src/node/disk/heap-limit.js', import.meta.url).href;
  const program = `const { oldHeapLimit } = await import('${module}'); console.log(String((${expression}) / 2 ** 20))`;
  return Number((await promisify(execFile)(process.execPath, [...flags, '--input-type=module', '-e', program], { env: {} })).stdout);
}

describe("node: the limit of the heap's old generation @slow", function () {
  this.timeout(60_000);
  const whole = `process.getBuiltinModule('v8').getHeapStatistics().heap_size_limit`;

  for (const flags of [[], ['--max-semi-space-size=8']])
    it(`leaves out the young generation that V8 has with the flags [${flags.join()}]`, async () => {
      const young = (await megabytesOf(whole, ...flags, '--max-old-space-size=100')) - 100;

      expect(await megabytesOf(`${whole} - oldHeapLimit()`, ...flags)).to.equal(young);
    });

  it('is that of --max-old-space-size', async () => {
    expect(await megabytesOf('oldHeapLimit()', '--max-old-space-size=300')).to.equal(300);
  });
});
