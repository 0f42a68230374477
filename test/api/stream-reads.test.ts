import { expect } from 'chai';
import { StreamReads } from '../../src/api/stream-reads.ts';

describe('api: streams whose reads take long', () => {
  it('wait once a turn is used up, and go on in their order; quick ones never wait', () => {
    let nowMs = 0;
    const turns: (() => void)[] = [];
    const paused = new Set<number>();
    const reads = new StreamReads({ monotonicMs: () => nowMs }, { defer: (job) => void turns.push(job) });
    const read = (id: number, ms: number): void => {
      reads.begin();
      nowMs += ms;
      reads.end({ pause: () => void paused.add(id), resume: () => void paused.delete(id) });
    };

    for (let id = 0; id < 7; id++) read(id, 30);
    read(7, 0.1);

    expect([...paused]).to.deep.equal([1, 2, 3, 4, 5, 6]);
    turns.shift()?.();
    expect([...paused]).to.deep.equal([5, 6]);
    turns.shift()?.();
    expect([paused.size, turns.length]).to.deep.equal([0, 0]);
  });
});
