import { expect } from 'chai';
import { PrefixView } from '../../src/client/watch/prefix-view.ts';
import { SeededRandom } from '../../src/core/random.ts';
import { systemTimers } from '../../src/core/system-time.ts';
import { PrefixWatches } from '../../src/node/prefix-watches.ts';
import type { WatchPosition } from '../../src/node/service.ts';
import { Waits } from '../../src/node/waits.ts';
import { EventLog } from '../../src/replica/event-log.ts';
import { KeyValue } from '../../src/state/key-value.ts';

/** A node's keys and events, and one watcher of the prefix `app/`. */
function watchedKeys(capacity?: number, limits?: { text: number; listedKeys: number }) {
  const keys = new KeyValue();
  const replica = { appliedIndex: 0, state: { keys }, events: new EventLog(0, capacity) };
  const watches = new PrefixWatches(replica, new Waits(replica.events, systemTimers));
  const view = new PrefixView();
  const shown = new Map<string, string>();
  let position: WatchPosition | undefined;

  /** One transaction. A key without a value is deleted. */
  function write(changes: Record<string, string | undefined>): void {
    const index = ++replica.appliedIndex;
    const events = Object.entries(changes).flatMap(([key, value]) => {
      const before = keys.get(key);
      if (value !== undefined) keys.put(key, value, index);
      else if (before === undefined) return [];
      else keys.delete(before);
      return { kind: 'key' as const, index, ts: 0, key, version: value === undefined ? undefined : index };
    });
    replica.events.append(events);
  }

  function poll(from = position) {
    const page = watches.page('app/', from, limits);
    position = page.next;
    const updates = view.take(page) ?? [];
    for (const update of updates) {
      if (update.deleted) shown.delete(update.key);
      else shown.set(update.key, update.value);
    }
    return { ...page, updates };
  }

  const present = () => new Map(keys.list('app/', undefined, Infinity).map(({ key, value }) => [key, value]));
  return { replica, watches, write, poll, shown, present };
}

describe('node: the watch of a prefix', () => {
  it('equals the prefix at each mark, and gives versions in order, with small pages and few events', () => {
    const seen = { marks: 0, resets: 0, partial: 0 };
    for (let seed = 1; seed <= 20; seed++) {
      const random = new SeededRandom(seed);
      const { write, poll, shown, present } = watchedKeys(12, { text: 200, listedKeys: 3 });
      const change = () => [
        `${random.below(4) === 0 ? 'apq' : 'app'}/${random.below(12)}`,
        random.below(3) ? `${random.below(999)}` : undefined,
      ];
      let newest = 0;
      for (let round = 0; round < 100; round++) {
        for (let count = random.below(random.below(10) === 0 ? 25 : 3); count > 0; count--)
          write(Object.fromEntries(Array.from({ length: 1 + random.below(3) }, change)));

        const { mark, reset, updates, next } = poll();

        if (mark !== undefined) expect(shown).to.deep.equal(present());
        const versions = updates.flatMap((update) => (update.deleted ? [] : update.version));
        expect(versions).to.deep.equal(versions.filter((version) => version > newest).toSorted((a, b) => a - b));
        newest = mark ?? newest;
        seen.marks += Number(mark !== undefined);
        seen.resets += Number(reset);
        seen.partial += Number(mark === undefined && next.listedTo === undefined);
      }
    }

    for (const [what, count] of Object.entries(seen)) expect(count, what).to.be.above(20);
  });

  it('reaches a mark with 50,000 keys, though the listing lasts longer than the events @slow', () => {
    const { write, poll, shown, present } = watchedKeys();
    for (let at = 0; at < 50_000; at++) write({ [`app/${at}`]: 'first' });
    const pages = [];

    while (pages.length < 10 && pages.at(-1)?.mark === undefined) {
      for (let at = 0; at < 15_000; at++) write({ [`app/${(at * 7 + pages.length) % 50_000}`]: at % 9 === 0 ? undefined : 'later' });
      pages.push(poll());
    }

    expect(pages.map(({ reset }) => reset)).to.deep.equal([true, false, false, false, false]);
    expect(shown).to.deep.equal(present());
  });

  it('keeps a page small, however far behind the watcher is', () => {
    const { write, poll } = watchedKeys();
    poll();
    for (let at = 0; at < 100; at++) write({ [`app/${at}`]: 'x'.repeat(500_000) });

    const { changes, mark } = poll();

    expect([changes.length, mark]).to.deep.equal([4, undefined]);
  });

  it('makes one page for all watchers at a position, until the state changes', () => {
    const { watches, write } = watchedKeys();
    write({ 'app/a': '1' });
    const page = watches.page('app/', { index: 0 });

    expect(watches.page('app/', { index: 0 })).to.equal(page);
    expect(watches.page('other/', { index: 0 }).changes).to.deep.equal([]);
    write({ 'app/a': '2' });
    expect(watches.page('app/', { index: 0 }).changes).to.deep.equal([{ key: 'app/a', value: '2', version: 2 }]);
  });

  it('needs no reset after more writes to other prefixes than the node keeps events', async () => {
    const { watches, write, poll } = watchedKeys(10);
    poll();

    const waited = watches.wait('app/', 60_000, new AbortController().signal);
    for (let at = 0; at < 100; at++) write({ other: `${at}` });
    write({ other: 'last', 'app/a': '1' });
    write({ 'app/b': '2' });
    const { reset, changes } = poll((await waited).from);

    expect([reset, changes.map(({ key }) => key)]).to.deep.equal([false, ['app/a', 'app/b']]);
  });

  it('begins again after a snapshot has replaced the state, and the watcher derives the deletions', async () => {
    const { replica, watches, write, poll } = watchedKeys();
    write({ 'app/old': '1' });
    poll();
    const waited = watches.wait('app/', 60_000, new AbortController().signal);

    replica.state.keys = new KeyValue();
    replica.state.keys.put('app/new', '2', 7);
    replica.appliedIndex = 9;
    replica.events.skipTo(9);

    expect(poll((await waited).from).updates).to.deep.equal([
      { key: 'app/new', value: '2', version: 7 },
      { key: 'app/old', deleted: true },
    ]);
  });
});
