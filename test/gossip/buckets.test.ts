import { expect } from 'chai';
import { nodeId } from '../../src/core/ids.ts';
import { collectGarbage } from '../garbage.ts';
import { Circle, dot, n1, n2, sibling } from './support.ts';

function heapBytes(): number {
  collectGarbage();
  return process.memoryUsage().heapUsed;
}

describe('gossip: the hashes of buckets @slow', () => {
  it('keep nothing of made-up writers whose values are replaced', () => {
    const circle = new Circle([n1, n2]);
    const madeUp = (i: number) => dot(nodeId(String(i).padStart(128, '0')), 1);
    const before = heapBytes();

    for (let i = 1; i <= 50_000; i++) {
      circle.nowMs += 0.1;
      const entry = { vector: [madeUp(i - 1), madeUp(i)], siblings: [sibling(madeUp(i), { role: 'observer' })] };
      circle.step(n1, n2, { type: 'delta', ranges: [], entries: [['agent:a', entry]], whole: 0, isPart: false });
    }

    expect(heapBytes() - before).to.be.below(4_000_000);
    expect(circle.node(n1).counters.repaired).to.equal(50_000);
  });
});
