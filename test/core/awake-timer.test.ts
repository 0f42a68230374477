import { expect } from 'chai';
import { AwakeTimer } from '../../src/core/awake-timer.ts';

/** Runs a timer of 10 s whose nth look is late by `lateMs(n)`. */
function endOf(lateMs: (look: number) => number): unknown {
  let nowMs = 0;
  let end: unknown;
  const due: (readonly [number, () => void])[] = [];
  const time = { now: () => nowMs, after: (ms: number, job: () => void) => (due.push([ms, job]), () => {}) };
  const timer: AwakeTimer = new AwakeTimer(time, 10_000, () => (end = { nowMs, hasSeenPause: timer.hasSeenPause }));
  for (const [look, [ms, job]] of due.entries()) {
    nowMs += ms + lateMs(look);
    job();
  }
  return end;
}

describe('core: a timer that counts only the time awake', () => {
  it('counts the delays of a busy machine', () => {
    expect(endOf(() => 750)).to.deep.equal({ nowMs: 10_000, hasSeenPause: false });
  });

  it('leaves out a pause, also one just before its end', () => {
    for (const paused of [0, 39])
      expect(endOf((look) => (look === paused ? 45_000 : 0))).to.deep.equal({ nowMs: 55_250, hasSeenPause: true });
  });

  it('knows of a pause before its next look', () => {
    let nowMs = 0;
    const timer = new AwakeTimer({ now: () => nowMs, after: () => () => {} }, 10_000, () => {});

    nowMs = 45_000;

    expect(timer.hasSeenPause).to.equal(true);
  });
});
