import { expect } from 'chai';
import type { NodeId } from '../../src/core/ids.ts';
import type { View } from '../../src/partition/classify.ts';
import { PartitionWatch } from '../../src/partition/partition-state.ts';
import { groups, type Hears, nodes, Observer } from '../support/partition.ts';

const all = nodes(5);
const [n1] = all as [NodeId];
const everyone: Hears = () => true;

/** A node that checks every 50 ms. */
class Watcher {
  readonly observer: Observer;
  readonly watch = new PartitionWatch();
  readonly states: string[] = [];

  constructor(self: NodeId, members: readonly NodeId[] = all) {
    this.observer = new Observer(self, members);
    this.run(2000, everyone);
    this.states.length = 0;
  }

  run(forMs: number, hears: Hears, dead: readonly NodeId[] = []): string[] {
    for (const endMs = this.observer.nowMs + forMs; this.observer.nowMs < endMs;) {
      this.observer.run(50, hears, dead);
      if (this.watch.observe(this.observer.view(), this.observer.nowMs)) this.states.push(this.watch.standing.state);
    }
    return this.states.splice(0);
  }

  heal(): boolean {
    return this.watch.onHealed(this.observer.view());
  }
}

describe('partition: states', () => {
  it('goes from healthy by suspect to where it stands, and by healing back', () => {
    for (const [self, expected] of [
      [1, 'minority'],
      [3, 'majority'],
    ] as const) {
      const watcher = new Watcher(all[self - 1] ?? n1);
      expect(watcher.run(2000, groups('1,2/3,4,5'))).to.deep.equal(['suspect', expected]);
      expect(watcher.run(2000, everyone)).to.deep.equal(['healing']);
      expect(watcher.heal()).to.equal(true);
      expect(watcher.watch.standing).to.deep.equal({ state: 'healthy', class: 'none', degraded: false });
    }
  });

  it('classifies within a second of the last advert', () => {
    const watcher = new Watcher(n1);
    watcher.run(700, groups('1,2/3,4,5'));
    expect(watcher.watch.standing).to.include({ state: 'minority', class: 'complete' });
  });

  it('reports no_quorum when no side can have one', () => {
    const four = nodes(4);
    const watcher = new Watcher(n1, four);
    expect(watcher.run(2000, groups('1,2/3,4'))).to.deep.equal(['suspect', 'no_quorum']);
  });

  it('is healthy at once when the heal is settled while all its links are up', () => {
    const watcher = new Watcher(n1);
    watcher.run(2000, groups('1,2/3,4,5'));
    watcher.run(200, everyone);
    expect(watcher.watch.standing.state).to.equal('minority');

    expect(watcher.heal()).to.equal(true);

    expect(watcher.watch.standing.state).to.equal('healthy');
    expect(watcher.run(2000, everyone)).to.deep.equal([]);
  });

  it('is degraded when Raft can go on though not every link works', () => {
    const bridge = new Watcher(n1);
    bridge.run(2000, groups('1,2,3/3,4,5'));
    expect(bridge.watch.standing).to.deep.equal({ state: 'majority', class: 'partial', degraded: true });
    const crash = new Watcher(n1);
    crash.run(2000, everyone, [all[4] ?? n1]);
    expect(crash.watch.standing).to.deep.equal({ state: 'majority', class: 'node-loss', degraded: false });
  });

  it("takes a moment's trouble back without a heal", () => {
    const watcher = new Watcher(n1);
    watcher.run(200, groups('1,2/3,4,5'));
    const states = watcher.run(1000, everyone);
    expect(states.at(-1)).to.equal('healthy');
    expect(states).to.not.include('healing');
  });

  it('stays where it is while one split becomes another, and heals only after the last', () => {
    const watcher = new Watcher(n1);
    watcher.run(2000, groups('1,2/3,4,5'));
    expect(watcher.run(2000, groups('1/2,3,4,5')), 'only the class changes').to.deep.equal(['minority']);
    expect(watcher.run(2000, groups('1,2,3/4,5')), 'joins the majority').to.deep.equal(['majority']);
    expect(watcher.run(12_000, everyone), 'once the edges no longer count as flapping').to.deep.equal(['healing']);
    expect(watcher.run(2000, groups('1,2/3,4,5')), 'a second split during the heal').to.deep.equal(['suspect', 'minority']);
    expect(watcher.heal()).to.equal(false);
    expect(watcher.run(12_000, everyone)).to.deep.equal(['healing']);
  });
});

describe('partition: when a view counts', () => {
  const viewOf = (hears: Hears, members = all) => {
    const observer = new Observer(n1, members);
    observer.run(200, everyone);
    observer.run(1500, hears);
    return observer.view();
  };
  const whole = viewOf(everyone);
  const split = viewOf(groups('1,2/3,4,5'));

  /** A watch that has seen each view for 300 ms, until the time 0. */
  function after(...views: readonly View[]): PartitionWatch {
    const watch = new PartitionWatch();
    for (const [i, view] of views.entries())
      for (const afterMs of [0, 300]) watch.observe(view, 1000 * (i + 1 - views.length) - 300 + afterMs);
    return watch;
  }

  it('is healthy before its first view, and stays so through a whole one', () => {
    const watch = new PartitionWatch();

    expect(watch.observe(whole, 0)).to.equal(false);
    expect(watch.standing).to.deep.equal({ state: 'healthy', class: 'none', degraded: false });
  });

  it('is changing until a new view has lasted for 300 ms', () => {
    const watch = after(whole);
    const look = (nowMs: number) => [watch.observe(split, nowMs), watch.standing.state, watch.isChanging];

    expect([100, 399, 400, 401].map(look)).to.deep.equal([
      [true, 'suspect', true],
      [false, 'suspect', true],
      [true, 'minority', false],
      [false, 'minority', false],
    ]);
  });

  it('counts from scratch when the sides change, and when the stable view returns after another', () => {
    const other = viewOf(groups('1,3/2,4,5'));
    const watch = after(split);

    watch.observe(other, 100);
    expect(watch.isChanging).to.equal(true);
    watch.observe(split, 200);
    watch.observe(split, 499);
    expect(watch.isChanging).to.equal(true);
  });

  it('stays suspect until a whole view is stable, even if its members change', () => {
    const watch = after(whole);
    watch.observe(split, 100);

    expect([watch.observe(whole, 200), watch.observe(viewOf(everyone, nodes(4)), 499), watch.standing.state]).to.deep.equal([
      false,
      false,
      'suspect',
    ]);
    expect([watch.observe(whole, 500), watch.standing.state]).to.deep.equal([true, 'healthy']);
  });

  it('heals after a split in which no side had a majority', () => {
    const four = nodes(4);

    expect(after(viewOf(groups('1,2/3,4'), four), viewOf(everyone, four)).standing.state).to.equal('healing');
  });

  it('is stable at once after a heal, unless a link is lost again', () => {
    const watch = after(split);
    watch.observe(whole, 100);
    const relapsed = after(split, whole);

    watch.onHealed(whole);
    watch.observe(whole, 150);

    expect(watch.isChanging).to.equal(false);
    expect([relapsed.onHealed(split), relapsed.standing.state]).to.deep.equal([false, 'healing']);
  });

  it('is degraded only by a split that leaves its side a leader and lacks links within it', () => {
    const standings = ['1,2,3/4,5', '1,2/2,3/3,4,5'].map((text) => after(viewOf(groups(text))).standing);

    expect(standings.map((standing) => `${standing.class} ${standing.degraded}`)).to.deep.equal(['complete false', 'partial true']);
    expect(after({ ...split, class: 'partial' }).standing.degraded).to.equal(false);
  });

  it('tells of a split that only ceases to be degraded', () => {
    const bridge = viewOf(groups('1,2,3/3,4,5'));

    expect(after(bridge).observe({ ...bridge, raftOk: false }, 100)).to.equal(true);
  });
});
