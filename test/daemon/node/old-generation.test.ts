import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect } from 'chai';

const program = `
  import { constants, PerformanceObserver } from 'node:perf_hooks';
  import { setImmediate as nextTurn } from 'node:timers/promises';
  import { limitOldGrowth } from '${import.meta.resolve('../../../daemon/node/optimiser.js')}';
  const objects = (length) => Array.from({ length }, (_, i) => ({ i, list: [i] }));
  const kept = [objects(500_000)];
  gc();
  let collections = 0;
  new PerformanceObserver((list) => {
    collections += list.getEntries().filter(({ detail }) => detail.kind === constants.NODE_PERFORMANCE_GC_MAJOR).length;
  }).observe({ type: 'gc' });
  async function growByATenth() {
    kept.push(objects(50_000));
    // Garbage that dies young lets V8 advance its marking.
    for (let turn = 0; turn < 2000; turn++) {
      for (let i = 0; i < 2000; i++) globalThis.garbage = { i };
      await nextTurn();
    }
    return collections;
  }
  limitOldGrowth(100);
  console.log(JSON.stringify([await growByATenth(), await growByATenth()]));`;

describe("V8's old generation @slow", () => {
  it('is collected once when its growth is limited, although the former limit is far away', async () => {
    // Without threads and the collections of an idle process, the machine's speed plays no part.
    const flags = ['--expose-gc', '--heap-growing-percent=300', '--max-semi-space-size=1', '--single-threaded-gc', '--no-memory-reducer'];

    const { stdout } = await promisify(execFile)(process.execPath, [...flags, '--input-type=module', '--eval', program]);

    expect(JSON.parse(stdout)).to.deep.equal([1, 1]);
  });
});
