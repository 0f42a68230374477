import { expect } from 'chai';
import type { RaftOptions } from '../../src/raft/config.ts';
import { ElectionTimer } from '../../src/raft/election-timer.ts';
import { n1, optionsOf } from '../support/raft/network.ts';

/** Timeouts of 24 to 47 ticks, and a heartbeat every 3. It always draws the highest number. */
const timerWith = (options: Partial<RaftOptions> = {}): ElectionTimer =>
  new ElectionTimer(optionsOf(n1, { electionTicks: 24, heartbeatTicks: 3, random: { below: (bound) => bound - 1 }, ...options }));

function ticksLeft(timer: ElectionTimer): number {
  let ticks = 1;
  while (!timer.tick()) ticks++;
  return ticks;
}

/** The lengths of so many timeouts, with a campaign after each. */
const timeouts = (timer: ElectionTimer, count: number): number[] =>
  Array.from({ length: count }, () => {
    const ticks = ticksLeft(timer);
    timer.backOff();
    return ticks;
  });

function wait(timer: ElectionTimer, ticks: number): void {
  for (let i = 0; i < ticks; i++) timer.tick();
}

describe('raft: the election timer (§5.2)', () => {
  it('keeps its timeout while the leader is heard', () => {
    const draws = [5, 9];
    const timer = timerWith({ random: { below: () => draws.shift() ?? 0 } });

    for (const restart of [() => timer.hear(), () => timer.restart(), () => timer.hearPart()]) {
      wait(timer, 10);
      restart();
      expect(ticksLeft(timer)).to.equal(29);
    }
  });

  it('takes parts of frames as a sign of life for five timeouts after the last whole message', () => {
    const isRestartedAfter = (ticks: number): boolean => {
      const timer = timerWith();
      timer.hear();
      wait(timer, ticks);
      timer.hearPart();
      return timer.hasHeardLately;
    };

    expect([119, 120].map(isRestartedAfter)).to.deep.equal([true, false]);
  });

  it('binds a node with leases for the shortest timeout after each message', () => {
    const timer = timerWith({ leaseMs: 1 });
    timer.hear();
    wait(timer, 23);
    expect(timer.isBound).to.equal(true);

    timer.tick();

    expect(timer.isBound).to.equal(false);
  });

  it('asks for no delay and no place before the shortest timeout has passed', () => {
    const asked: string[] = [];
    const timer = timerWith({ campaignDelay: () => asked.push('delay') && 0, campaignPlace: () => void asked.push('place') });

    wait(timer, 23);
    expect(asked).to.deep.equal([]);
    timer.tick();

    expect(asked).to.deep.equal(['place']);
  });
});

describe('raft: the election timer after a lost connection to the leader', () => {
  it('is short, and doubles until it is usual again', () => {
    const timer = timerWith();
    wait(timer, 5);

    timer.shortenTimeouts();

    expect(timer.hasHeardLately).to.equal(false);
    expect(timeouts(timer, 5)).to.deep.equal([3, 3 + 5, 3 + 11, 47, 47]);
    expect(timer.hasHeardLately).to.equal(true);
  });

  it('is short with a heartbeat in every tick, too', () => {
    const timer = timerWith({ heartbeatTicks: 1 });
    timer.shortenTimeouts();

    timer.reset();

    expect(timeouts(timer, 2)).to.deep.equal([1, 2]);
  });

  it('is usual again once the leader is heard, or from the next draw on after a calm', () => {
    const heard = timerWith();
    const calmed = timerWith();
    for (const timer of [heard, calmed]) timer.shortenTimeouts();

    heard.hear();
    calmed.restoreTimeouts();

    expect([timeouts(heard, 1), timeouts(calmed, 2)].map(String)).to.deep.equal(['47', '3,47']);
  });

  it('stays as it is on a node that lets others go first, which no longer counts on its leader', () => {
    const timer = timerWith({ campaignDelay: () => 1 });
    wait(timer, 5);

    timer.shortenTimeouts();

    expect([timer.hasHeardLately, ...timeouts(timer, 2)]).to.deep.equal([false, 48 - 5, 48]);
  });
});

describe('raft: the election timer of voters that campaign in order', () => {
  const placed = (place: number, options: Partial<RaftOptions> = {}): ElectionTimer =>
    timerWith({ campaignPlace: () => place, ...options });

  it('gives each of the first six a sixth of a timeout', () => {
    expect([0, 1, 5, 6].map((place) => ticksLeft(placed(place)))).to.deep.equal([28, 32, 48, 48]);
    expect(ticksLeft(placed(0, { electionTicks: 42 }))).to.equal(49);
  });

  it('is random in later elections, until a leader is heard', () => {
    const timer = placed(1);
    expect(timeouts(timer, 2)).to.deep.equal([32, 47]);

    timer.hear();

    expect(ticksLeft(timer)).to.equal(32);
  });

  it('begins at once after a lost connection, and is not short in later elections', () => {
    for (const heartbeatTicks of [1, 3]) {
      const timer = placed(1, { heartbeatTicks });
      timer.reset();

      timer.shortenTimeouts();
      expect(ticksLeft(timer)).to.equal(5);
      timer.reset();

      expect(ticksLeft(timer)).to.equal(47);
    }
  });

  it('does not begin at once on a node that lets others go first', () => {
    const timer = placed(0, { campaignDelay: () => 2 });

    timer.shortenTimeouts();

    expect(ticksLeft(timer)).to.equal(28 + 2);
  });
});
