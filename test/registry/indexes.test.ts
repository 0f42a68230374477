import { expect } from 'chai';
import * as fc from 'fast-check';
import { InvariantError } from '../../src/core/assert.ts';
import { agentId } from '../../src/core/ids.ts';
import { type Agent, type AgentProfile, type Breaker, capacityOf, registrationLength, type Rest } from '../../src/registry/agent.ts';
import { CapabilityIndex } from '../../src/registry/capability-index.ts';
import { Registry } from '../../src/registry/registry.ts';
import { everyAgent, idsOf, registration, registryOf } from './support.ts';

const a = agentId('a');
const b = agentId('b');
const c = agentId('c');
const closed: Breaker = { failures: 1, lastTask: 't', lastIndex: 1, trialTs: undefined };
const open: Breaker = { ...closed, trialTs: 5 };
const rest: Rest = { reason: 'limit', untilTs: 9, spreadMs: 0, queue: 'q', count: 1 };

const some = <T>(...values: T[]): fc.Arbitrary<T | undefined> => fc.constantFrom<T | undefined>(undefined, ...values);
const change = fc.record({
  id: fc.constantFrom(a, b, c, agentId('d')),
  kind: fc.constantFrom('register', 'register', 'remove', 'state', 'breaker', 'rest'),
  profile: fc.record({
    capabilities: fc.subarray(['x', 'y']),
    swarms: fc.subarray(['red', 'blue']),
    queues: some(['q'], ['q', 'r']),
    account: some('team'),
    role: some<'primary' | 'backup'>('primary', 'backup'),
    group: some('g', 'g', 'h'),
  }),
  state: fc.constantFrom('up', 'draining', 'down'),
  breaker: some(closed, open),
  rest: some(rest),
});

/** Calls `check` after each of many random changes. Two changes share an index, as those of a batch do. */
async function afterEachChange(check: (registry: Registry, all: readonly Agent[], up: readonly Agent[]) => void): Promise<void> {
  await fc.assert(
    fc.property(fc.array(change, { minLength: 30, maxLength: 30 }), (changes) => {
      const registry = new Registry();
      for (const [i, { id, kind, ...step }] of changes.entries()) {
        if (kind === 'register' || registry.get(id) === undefined) registry.register(registration({ ...step.profile, agent: id }), i >> 1);
        else if (kind === 'remove') registry.remove(id);
        else if (kind === 'state') registry.setState(id, step.state);
        else if (kind === 'breaker') registry.setBreaker(id, step.breaker);
        else registry.setRest(id, step.rest);
        const all = [...registry.all()];
        check(
          registry,
          all,
          all.filter(({ state }) => state === 'up'),
        );
      }
    }),
    { numRuns: 12 },
  );
}

const sorted = (names: Iterable<string | undefined>): string =>
  [...new Set(names)]
    .filter((name) => name !== undefined)
    .toSorted()
    .join();
const lengthOf = (agents: readonly Agent[]): number => agents.reduce((sum, agent) => sum + registrationLength(agent), 0);

describe('registry: its indexes, after any changes', () => {
  it('know the groups, their primaries, and their members that are up', async () => {
    await afterEachChange((registry, _, up) => {
      const members = up.filter(({ group }) => group === 'g');

      expect(sorted(registry.groups())).to.equal(sorted(up.map(({ group }) => group)));
      expect(sorted(idsOf(registry.upIn('g')))).to.equal(sorted(idsOf(members)));
      expect(registry.countUpIn('g')).to.equal(members.length);
      expect(registry.hasPrimary('g')).to.equal(members.some(({ role }) => role === 'primary'));
    });
  });

  it('know which agents that are up are broken, may rest, or name a queue', async () => {
    await afterEachChange((registry, _, up) => {
      const broken = up.filter(({ breaker }) => breaker === open).length;

      expect([registry.broken, registry.areMostBroken].join()).to.equal([broken, broken > up.length / 2].join());
      expect(idsOf(registry.restable()).join()).to.equal(idsOf(up.filter((agent) => agent.rest ?? agent.account)).join());
      expect(registry.isNamed('r')).to.equal(up.some(({ queues }) => queues?.includes('r')));
    });
  });

  it('know the swarms of all agents, and the capabilities of those that are up', async () => {
    await afterEachChange((registry, all, up) => {
      const isRedWithX = ({ capabilities, swarms }: Agent): boolean => capabilities.includes('x') && swarms.includes('red');

      expect([...registry.swarmsAfter('')].join()).to.equal(sorted(all.flatMap(({ swarms }) => swarms)));
      expect(sorted(registry.inSwarm('red'))).to.equal(sorted(idsOf(all.filter(({ swarms }) => swarms.includes('red')))));
      expect(sorted(registry.upCapabilities())).to.equal(sorted(up.flatMap(({ capabilities }) => capabilities)));
      expect(sorted(registry.able([], undefined))).to.equal(sorted(idsOf(up)));
      expect(sorted(registry.able(['x'], 'red'))).to.equal(sorted(idsOf(up.filter(isRedWithX))));
      expect(registry.satisfies(a, ['x'], 'red')).to.equal(all.some((agent) => agent.id === a && isRedWithX(agent)));
      expect(registry.satisfies(a, [], undefined)).to.equal(all.some(({ id }) => id === a));
    });
  });

  it('know the text of all agents, and of those that are down, and the oldest of those', async () => {
    await afterEachChange((registry, all) => {
      const down = all.filter(({ state }) => state === 'down');

      expect([registry.size, registry.text.all, registry.text.down].join()).to.equal([all.length, lengthOf(all), lengthOf(down)].join());
      expect(registry.oldestDown()).to.equal(down.toSorted((x, y) => x.registeredIndex - y.registeredIndex)[0]);
    });
  });
});

describe('registry: the order of claims to a seat', () => {
  it('has closed breakers first, then primaries, then earlier registrations, then lower ids', () => {
    const registry = new Registry();
    const members = [
      ['broken-primary', 'primary', 1],
      ['broken-backup', 'backup', 0],
      ['late', 'backup', 3],
      ['tied-b', 'backup', 2],
      ['tied-a', undefined, 2],
      ['primary', 'primary', 9],
    ] as const;
    for (const [name, role, index] of members) registry.register(registration({ agent: agentId(name), role, group: 'g' }), index);

    for (const [name] of members) registry.setBreaker(agentId(name), name.startsWith('broken') ? open : closed);

    expect(idsOf(registry.upIn('g'))).to.deep.equal(['primary', 'tied-a', 'tied-b', 'late', 'broken-primary', 'broken-backup']);
  });
});

describe('registry: an agent', () => {
  it('begins up and idle, with its labels in order', () => {
    const agent = new Registry().register(registration({ labels: { b: '', c: '', a: '' } }), 7, 'token');

    expect(agent).to.include({ state: 'up', load: 0, generation: 7, by: 'token' });
    expect(Object.keys(agent.labels)).to.deep.equal(['a', 'b', 'c']);
  });

  it('keeps its breaker through a new registration, but not its rest or its drain', () => {
    const registry = registryOf({ a: {} });
    registry.setBreaker(a, open);
    registry.setRest(a, rest);
    registry.setState(a, 'draining', 50);
    expect(registry.get(a)).to.include({ state: 'draining', breaker: open, rest, drainEndsTs: 50 });

    registry.register(registration(), 2);

    expect(registry.get(a)).to.include({ state: 'up', breaker: open, rest: undefined, drainEndsTs: undefined });
  });

  it('may hold its concurrency, and what it takes ahead', () => {
    const registry = registryOf({ a: { concurrency: 3 }, b: { concurrency: 3, ahead: 2 } });

    expect([...registry.all()].map(capacityOf)).to.deep.equal([3, 5]);
  });

  it('is not removed while it holds a task, and never holds fewer than none', () => {
    const registry = registryOf({ a: {} });
    registry.changeLoad(a, 2);
    registry.changeLoad(a, -1);

    expect(() => registry.remove(a)).to.throw(InvariantError);
    expect(() => registry.changeLoad(a, -1)).to.not.throw();
    expect(() => registry.changeLoad(a, -1)).to.throw(InvariantError);
  });

  it('is not restored over itself', () => {
    const registry = new Registry();
    const agent = registry.register(registration(), 1);

    expect(() => registry.restore(agent)).to.throw('an agent is added once');
  });
});

describe('registry: what agents cost', () => {
  it('counts the text of a registration, and 200 more for each name that an index holds', () => {
    const profile = registration({ capabilities: ['go'], swarms: ['red'], queues: ['mail'], labels: { os: 'linux' }, account: 'team' });

    expect(registrationLength(registration())).to.equal(0);
    expect(registrationLength(profile)).to.equal('go red mail os linux team'.replaceAll(' ', '').length + 3 * 200);
  });

  const costs: [string, Partial<AgentProfile>, number][] = [
    ['an agent', {}, 600],
    ['an agent with two labels', { labels: { a: '', b: '' } }, 600 + 2 * 220],
    ['an agent with a group', { group: 'g' }, 600 + 800],
    ['an agent with a capability and a swarm, each in two indexes', { capabilities: ['x'], swarms: ['red'] }, 600 + 4 * 230],
  ];
  for (const [what, profile, bytes] of costs)
    it(`counts ${bytes} bytes for ${what}, and none once it is removed`, () => {
      const registry = registryOf({ a: profile });
      const before = registry.memory;

      registry.remove(a);

      expect([before, registry.memory]).to.deep.equal([bytes, 0]);
    });

  it('remembers the rests of 10,000 accounts, at 1,200 bytes each', () => {
    const registry = new Registry();

    for (let i = 0; i <= 10_000; i++) registry.accountRests.set(`account${i}`, rest);

    expect([registry.accountRests.has('account0'), registry.memory]).to.deep.equal([false, 10_000 * 1200]);
  });
});

describe('registry: how much a search looks at', () => {
  const fleet = (): Registry =>
    registryOf({
      a: { capabilities: ['common', 'rare'], swarms: ['big'] },
      b: { capabilities: ['common'], swarms: ['big', 'small'] },
      c: { capabilities: ['common', 'other'], swarms: ['big'] },
      d: {},
    });

  it('starts from the smallest set that it names', () => {
    const rarest = (requires: string[], swarm?: string): string => [...(fleet().rarest(requires, swarm) ?? ['all'])].join();

    expect([rarest([]), rarest(['common', 'rare']), rarest(['rare', 'common'])]).to.deep.equal(['all', 'a', 'a']);
    expect([rarest(['rare'], 'big'), rarest(['common'], 'small'), rarest(['common', 'none'])]).to.deep.equal(['a', 'b', '']);
    expect(rarest(['rare', 'other'], 'small'), 'the first of equal ones').to.equal('b');
  });

  it('looks only at agents with one of the capabilities of `any`', () => {
    const candidates = (all: string[], any: string[]): string => [...fleet().candidates({ ...everyAgent, all, any }, undefined)].join();

    expect([candidates([], ['other', 'rare']), candidates(['common'], ['rare']), candidates([], [])]).to.deep.equal([
      'a,c',
      'a',
      'a,b,c,d',
    ]);
  });

  it('scans all agents instead if more than 10,000 would have to be sorted', () => {
    const names = Array.from({ length: 100 }, (_, i) => `x${i}`);
    const registry = registryOf({
      ...Object.fromEntries(names.map((name) => [name, { capabilities: names }])),
      a: { capabilities: ['y'] },
      b: {},
    });
    const count = (any: string[]): number => [...registry.candidates({ ...everyAgent, any }, undefined)].length;

    expect([count(names), count([...names, 'y'])]).to.deep.equal([100, 102]);
  });

  it('sorts no list for a page of a capability of 256 agents, and keeps none for smaller ones or for unions', () => {
    const registry = new Registry();
    for (let i = 0; i < 256; i++)
      registry.register(registration({ agent: agentId(`a${i}`), capabilities: i === 0 ? ['x'] : ['x', 'y'] }), 1);
    const isSortedAnew = (any: string[]): boolean => Array.isArray(registry.candidates({ ...everyAgent, any }, undefined));

    expect([['x'], ['y'], ['x', 'y']].map(isSortedAnew)).to.deep.equal([false, true, true]);
  });

  it('ends when its budget is used up: each agent costs one lookup, and one more for each requirement', () => {
    const budget = { lookups: 4 };

    const found = [...fleet().able(['common'], undefined, budget)];

    expect([found, budget.lookups]).to.deep.equal([[a, b], 0]);
    expect([...fleet().able(['common'], undefined, { lookups: 1 })]).to.deep.equal([a]);
  });

  it('pages through swarms by name', () => {
    expect([...fleet().swarmsAfter('big')]).to.deep.equal(['small']);
  });

  it('sorts the agents of a capability once, and keeps that list in order', () => {
    const index = new CapabilityIndex();
    const agents = [...fleet().all()];
    for (const agent of agents.slice(1).toReversed()) index.add(agent);
    const list = index.sorted(index.withCapability('common'));

    for (const agent of agents.slice(0, 1)) index.add(agent);
    for (const agent of agents.slice(2)) index.remove(agent);

    expect(index.sorted(index.withCapability('common'))).to.equal(list);
    expect([...list]).to.deep.equal([a, b]);
  });
});
