import { expect } from 'chai';
import { agentId } from '../../src/core/ids.ts';
import { CopyOnWriteViews, frozenEntries } from '../../src/registry/copy-on-write-views.ts';
import type { Registry } from '../../src/registry/registry.ts';
import { registration, registryOf } from './support.ts';

const a = agentId('a');

describe('registry: a frozen view', () => {
  const changes: [string, (registry: Registry) => unknown][] = [
    ['a new state', (registry) => registry.setState(a, 'down')],
    ['a breaker', (registry) => registry.setBreaker(a, { failures: 1, lastTask: 't', lastIndex: 1, trialTs: 1 })],
    ['a rest', (registry) => registry.setRest(a, { reason: '', untilTs: 1, spreadMs: 0, queue: 'q', count: 1 })],
    ['a removal', (registry) => registry.remove(a)],
    ['a new registration', (registry) => registry.register(registration({ weight: 2 }), 9)],
    ['a new agent', (registry) => registry.register(registration({ agent: agentId('c') }), 9)],
    ['two changes', (registry) => [registry.setState(a, 'draining'), registry.setState(a, 'down')]],
  ];
  for (const [what, change] of changes)
    it(`shows the agents as they were before ${what}`, () => {
      const registry = registryOf({ a: {}, b: {} });
      const before = structuredClone([...registry.all()]);
      const view = registry.freeze();

      change(registry);

      expect([...view]).to.deep.equal(before);
    });

  it('costs one copy for each record that changes, and nothing after its release', () => {
    const copyOnWrite = new CopyOnWriteViews<string, number>();
    let copies = 0;
    let releases = 0;
    const view = copyOnWrite.freeze(Object.assign(['a', 'b'], { release: () => void releases++ }), () => 0);
    for (const key of ['a', 'a']) copyOnWrite.keep(key, () => ++copies);
    expect([[...view], copyOnWrite.isViewed]).to.deep.equal([[1, 0], true]);

    view.release();
    copyOnWrite.keep('b', () => ++copies);

    expect([copies, releases, copyOnWrite.isViewed]).to.deep.equal([1, 1, false]);
  });

  it('of a map has the entries of its moment, in order', () => {
    const map = new Map(Object.entries({ b: 1, a: 2 }));
    const view = frozenEntries(map);

    map.set('b', 3).delete('a');

    expect([...view].join(' ')).to.equal('b,1 a,2');
  });
});
