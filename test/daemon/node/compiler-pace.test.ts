import { expect } from 'chai';
import { CompilerPace } from '../../../daemon/node/compiler-pace.ts';

function paced() {
  const world = { nowMs: 0, flags: '', endPause: () => {} };
  const after = (_: number, job: () => void) => {
    world.endPause = job;
    return () => {};
  };
  const pace = new CompilerPace((flags) => (world.flags = flags), { monotonicMs: () => world.nowMs }, { after });
  const connect = ({ agents = 1000, everyMs = 1 } = {}) => {
    for (let count = 0; count < 100; count++, world.nowMs += everyMs) pace.onConnection(agents);
  };
  return { pace, connect, world, ticks: () => world.flags.replace('--ticks-before-optimization=', '') };
}

describe("daemon: the pace of V8's compiler", () => {
  it('pauses for a herd, also if the herd makes the node busy', () => {
    const { pace, connect, world, ticks } = paced();

    connect();
    pace.onBusy();
    expect(ticks()).to.equal('1000000');

    world.endPause();
    expect(ticks()).to.equal('1');
  });

  it('stays as it is without a fleet, and for a trickle of connections', () => {
    const { connect, ticks } = paced();

    connect({ agents: 10 });
    connect({ everyMs: 100 });

    expect(ticks()).to.equal('');
  });

  it('runs between two pauses, although clients keep connecting', () => {
    const { connect, world, ticks } = paced();
    connect();
    world.nowMs += 8000;
    world.endPause();

    connect();
    expect(ticks()).to.equal('3');

    world.nowMs += 8000;
    connect();
    expect(ticks()).to.equal('1000000');
  });
});
