import { expect } from 'chai';
import { BusyCores } from '../../../daemon/bench/busy-cores.ts';

describe('bench: busy cores', () => {
  it('counts the time in which no core was free, and not that in which one of two was', () => {
    let times = { allMs: 0, idleMs: 0 };
    const cores = new BusyCores(0, () => times);

    for (const [i, idleMs] of [250, 10, 0, 400].entries()) {
      times = { allMs: times.allMs + 500, idleMs: times.idleMs + idleMs };
      cores.sample(250 * (i + 1));
    }

    expect(cores.busyMs).to.equal(500);
  });
});
