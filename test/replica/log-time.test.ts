import { expect } from 'chai';
import { nodeId } from '../../src/core/ids.ts';
import { LogTime } from '../../src/replica/log-time.ts';

const voters = ['n1', 'n2', 'n3'].map(nodeId);

function leader() {
  const clock = { ms: 0, unix: 1_000_000, monotonicMs: () => clock.ms, unixMs: () => clock.unix };
  const pass = (ms: number): void => {
    clock.ms += ms;
    clock.unix += ms;
  };
  const warnings: unknown[] = [];
  const logger = { debug() {}, info() {}, warn: (fields: unknown) => void warnings.push(fields), error() {} };
  return { clock, pass, warnings, time: new LogTime(nodeId('n1'), clock, logger) };
}

describe('replica: the time that most voters agree on', () => {
  const four = [...voters, nodeId('n4')];

  function agreed(...aheadMs: readonly number[]): number {
    const { clock, time } = leader();
    for (const [i, ms] of aheadMs.entries()) time.hear(nodeId(`n${i + 2}`), clock.unix + ms, 0);
    return time.agreed(four, 1) - clock.unix;
  }

  it('is that of two others if this clock is wrong, also while a liar names a third', () => {
    expect(agreed(-9900, -9900, -1_000_000)).to.equal(-9900);
    expect(agreed(9900, 1_000_000, 9900)).to.equal(9900);
  });

  it("stays this node's own against a liar alone, and against a liar that joins a wrong clock", () => {
    expect(agreed(9900)).to.equal(0);
    expect(agreed(-9900)).to.equal(0);
    expect(agreed(9900, 9900, 20)).to.equal(0);
  });

  it('is the same on all honest voters if their clocks all differ, and a liar names yet another time or none', () => {
    const honest = [0, 4547, 9421];
    const times = (...lies: readonly number[]) =>
      honest.map((own) => own + agreed(...[...honest.filter((ms) => ms !== own), ...lies].map((ms) => ms - own)));

    expect(times(-1_000_000)).to.deep.equal([0, 0, 0]);
    expect(times(1_000_000)).to.deep.equal([4547, 4547, 4547]);
    expect(times()).to.deep.equal([4547, 4547, 4547]);
  });
});

describe("replica: the log's time", () => {
  it("is the leader's wall clock", () => {
    const { pass, time } = leader();
    expect(time.now(0, voters)).to.equal(1_000_000);
    pass(500);
    expect(time.now(0, voters)).to.equal(1_000_500);
  });

  it('passes though the clock is set back by a minute, and never goes back', () => {
    const { clock, pass, time } = leader();
    const before = time.now(0, voters);
    clock.unix -= 60_000;
    expect(time.now(before, voters)).to.equal(before);

    const stamps = Array.from({ length: 100 }, () => {
      pass(100);
      return time.now(before, voters);
    });

    expect(stamps).to.deep.equal(stamps.toSorted((a, b) => a - b));
    expect((stamps.at(-1) ?? 0) - before).to.be.within(8999, 9000);
  });

  it('passes under a new leader whose clock is behind the log', () => {
    const { pass, time } = leader();
    expect(time.now(1_090_000, voters)).to.equal(1_090_000);
    pass(1000);
    expect(time.now(1_090_000, voters)).to.equal(1_090_900);
  });

  it('is the wall clock again after ten times what it was ahead', () => {
    const { clock, pass, time } = leader();
    time.now(0, voters);
    clock.unix -= 60_000;
    for (let i = 0; i < 6000; i++) {
      pass(100);
      time.now(0, voters);
    }
    pass(100);
    expect(time.now(0, voters)).to.equal(clock.unix);
  });

  it('a node that hears no other clock follows one that is set ahead ten times as fast as time passes', () => {
    const { clock, pass, time } = leader();
    const start = time.now(0, voters);
    clock.unix += 3_600_000;
    pass(1000);
    expect(time.now(0, voters)).to.equal(start + 10_000);

    for (let second = 0; second < 400; second++) {
      pass(1000);
      time.now(0, voters);
    }

    expect(time.now(0, voters)).to.equal(clock.unix);
  });

  it('of a sole voter is the wall clock at once after a night of sleep, but not after a jump of years', () => {
    const { clock, time } = leader();
    const now = () => time.now(0, voters.slice(0, 1));
    now();

    const morning = (clock.unix += 9 * 3_600_000);
    expect(now()).to.equal(morning);
    clock.unix = Date.UTC(2099, 0);
    expect(now()).to.equal(morning);
  });

  it('is not dragged away by a leader whose clock shows 2099 for a second', () => {
    const { clock, pass, time } = leader();
    const ahead = Date.UTC(2099, 0) - clock.unix;
    const hear = (): void => {
      for (const voter of voters.slice(1)) time.hear(voter, clock.ms + 1_000_000, clock.ms);
    };
    hear();
    time.now(0, voters);

    clock.unix += ahead;
    pass(1000);
    hear();
    expect(time.now(0, voters)).to.equal(1_006_000);
    clock.unix -= ahead;
    for (let second = 0; second < 60; second++) {
      pass(1000);
      hear();
      time.now(0, voters);
    }

    expect(time.now(0, voters)).to.equal(clock.unix);
  });

  it('tells once that the log is far ahead of all clocks', () => {
    const { clock, warnings, time } = leader();

    time.now(clock.unix + 86_400_000, voters);
    for (let round = 0; round < 2; round++) time.maintain(voters);

    expect(warnings).to.deep.equal([{ aheadMs: 86_400_000 }]);
  });

  it('tells once of a clock that stays far from the others', () => {
    const { clock, pass, warnings, time } = leader();
    const look = (rounds: number, wrongMs: number): void => {
      for (let round = 0; round < rounds; round++) {
        pass(100);
        time.hear(nodeId('n2'), clock.unix, clock.ms);
        time.hear(nodeId('n3'), clock.unix + wrongMs, clock.ms);
        time.maintain(voters);
      }
    };

    look(50, -60_000);
    look(50, 0);
    expect(warnings, 'for a moment').to.deep.equal([]);
    look(300, -60_000);

    expect(warnings).to.deep.equal([{ peer: 'n3', aheadMs: -60_000 }]);
  });

  it('believes the clock behind when it hears only one other, and no clock of a node without a vote', () => {
    const { clock, time } = leader();
    time.hear(nodeId('n2'), clock.unix - 60_000, clock.ms);
    time.hear(nodeId('n9'), clock.unix, clock.ms);

    expect(time.now(0, voters)).to.equal(clock.unix - 55_000);
  });
});
