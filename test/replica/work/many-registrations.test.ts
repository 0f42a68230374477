import { expect } from 'chai';
import { Dispatch } from '../../../src/replica/work/dispatch.ts';
import { collectGarbage } from '../../support/garbage.ts';
import { a1, Log, registration } from '../../support/state/log.ts';
import { dispatchParts } from '../support.ts';

function heapBytes(): number {
  collectGarbage();
  return process.memoryUsage().heapUsed;
}

describe('leader: registrations that were replaced @slow', () => {
  it('take no memory for their time to live, and the last one is still watched', () => {
    const log = new Log();
    log.must(registration({ ttlMs: 1000 }));
    const parts = dispatchParts();
    const dispatch = new Dispatch(parts);
    dispatch.begin(log.state, 0);
    const before = heapBytes();
    const up = { kind: 'agent', index: 1, ts: 0, agent: a1, state: 'up', reason: 'replaced' } as const;
    for (let generation = 2; generation < 200_000; generation++) dispatch.onApplied([{ ...up, generation }], log.state, 500);
    const proposed: string[] = [];
    const maintain = (nowMs: number): void => dispatch.maintain(log.state, log.ts, nowMs, ({ op }) => proposed.push(op));
    maintain(0);
    expect(heapBytes() - before).to.be.below(4_000_000);
    expect(proposed).to.deep.equal([]);
    for (let nowMs = 100; nowMs <= 1000; nowMs += 100) parts.liveness.listen(nowMs);
    maintain(1000);
    expect(proposed).to.deep.equal(['AgentsDown']);
  });
});
