import { setImmediate } from 'node:timers/promises';
import { expect } from 'chai';
import { keyFeed } from '../../../src/client/watch/key-feed.ts';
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

describe('client: the feed of watched keys', () => {
  async function changesAfter(events: readonly unknown[], now: Readonly<Record<string, number>>): Promise<readonly unknown[]> {
    const all = Object.entries(now).map(([key, version]) => ({ key, version }));
    const keys = {
      has: (key: string) => key !== 'other',
      get: async (key: string) => all.find((each) => each.key === key),
      all: async () => all,
    };
    async function* items(): AsyncGenerator {
      yield* events;
    }
    const first = ['a', 'b'].map((key) => ({ key, version: 5 }));
    const changes = [];
    for await (const change of keyFeed(first, keys, { cells: [0], items: items() }).items) changes.push(change);
    return changes.slice(first.length);
  }

  it('skips the events that its reads have overtaken, and those of other keys', async () => {
    const events = [
      { kind: 'key', key: 'a', index: 4 },
      { kind: 'key', key: 'b', index: 6, version: 6 },
      { kind: 'key', key: 'b', index: 7 },
      { kind: 'key', key: 'b', index: 8, version: 8 },
      { kind: 'key', key: 'other', index: 9, version: 9 },
      { kind: 'key', key: 'a', index: 10 },
    ];

    expect(await changesAfter(events, { b: 8, other: 9 })).to.deep.equal([
      { key: 'b', version: 8 },
      { key: 'a', deleted: true },
    ]);
  });

  it('reads all keys again after a gap, and yields only the differences', async () => {
    expect(await changesAfter([{ kind: 'gap', index: 20 }], { b: 5, c: 12 })).to.deep.equal([
      { key: 'c', version: 12 },
      { key: 'a', deleted: true },
    ]);
  });
});
