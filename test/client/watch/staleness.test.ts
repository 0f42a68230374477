import { setImmediate } from 'node:timers/promises';
import { expect } from 'chai';
import { changesIn, Proof } from '../../../src/client/watch/staleness.ts';

/** A watch of two cells over a clock that the test moves. */
function twoCells() {
  const told: string[] = [];
  const timers = new Set<{ readonly atMs: number; readonly job: () => void }>();
  let nowMs = 0;
  let push = (_item: string | Proof): void => {};
  async function* items(): AsyncGenerator<string | Proof> {
    for (;;)
      yield await new Promise<string | Proof>((resolve) => {
        push = resolve;
      });
  }
  const after = (ms: number, job: () => void): (() => void) => {
    const timer = { atMs: nowMs + ms, job };
    timers.add(timer);
    return () => void timers.delete(timer);
  };
  const listener = { onStale: () => void told.push(`stale at ${nowMs}`), onCurrent: () => void told.push(`current at ${nowMs}`) };
  const changes = changesIn(() => ({ cells: [0, 1], items: items() }), { after, now: () => nowMs }, listener);
  /** Moves the clock to this time, and then feeds the items. */
  async function at(ms: number, ...fed: readonly (string | Proof)[]): Promise<void> {
    await setImmediate();
    for (const timer of timers) {
      if (timer.atMs > ms || !timers.delete(timer)) continue;
      nowMs = timer.atMs;
      timer.job();
    }
    nowMs = ms;
    for (const item of fed) {
      push(item);
      await setImmediate();
    }
  }
  return { told, timers, changes, at };
}

describe('client: the staleness of a watch', () => {
  it('begins 10 s after the oldest proof of any cell, and ends once all cells have a new one', async () => {
    const { told, changes, at } = twoCells();
    void changes.next();

    await at(9999, new Proof(0), new Proof(1));
    await at(15_000, new Proof(0));
    await at(40_000, new Proof(1));
    await at(41_000, new Proof(0));
    await at(60_000);

    expect(told).to.deep.equal(['stale at 19999', 'current at 41000', 'stale at 50000']);
  });

  it('counts a proof from when it was given, and not from when it is read', async () => {
    const { told, changes, at } = twoCells();
    void changes.next();

    await at(15_000, new Proof(0, 13_000), new Proof(1, 13_000));
    await at(20_000, new Proof(0, 4000), new Proof(1));
    await at(60_000);

    expect(told).to.deep.equal(['stale at 10000', 'current at 20000', 'stale at 26000']);
  });

  it("doesn't end with proofs that are about to expire", async () => {
    const { told, changes, at } = twoCells();
    void changes.next();

    await at(11_900, new Proof(0, 9900), new Proof(1, 9900));
    await at(12_100, new Proof(0), new Proof(1));

    expect(told).to.deep.equal(['stale at 10000', 'current at 12100']);
  });

  it("doesn't count the consumer's own time, and takes no change for a proof", async () => {
    const { told, timers, changes, at } = twoCells();
    const first = changes.next();

    await at(4000, 'a');
    const timersWhileBusy = timers.size;
    await at(100_000);
    void changes.next();
    await at(200_000);

    expect([(await first).value, timersWhileBusy]).to.deep.equal(['a', 0]);
    expect(told).to.deep.equal(['stale at 106000']);
  });
});
