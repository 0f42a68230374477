import { expect } from 'chai';
import * as fc from 'fast-check';
import { agentId } from '../../src/core/ids.ts';
import { Registry } from '../../src/registry/registry.ts';
import { everyAgent, idsOf, registration } from './support.ts';

describe('registry: agents by capability and swarm', () => {
  it('answers every query as a scan of all agents would, page by page', async () => {
    const names = fc.subarray(['x', 'y', 'z', 'w']);
    const state = fc.constantFrom('up', 'draining', 'down');
    const agents = fc.array(
      fc.record({ id: fc.nat(20), capabilities: names, swarms: fc.subarray(['red', 'blue']), state, isGone: fc.boolean() }),
      { maxLength: 40 },
    );
    const query = fc.record({
      all: names,
      any: names,
      none: fc.subarray(['x', 'w']),
      swarm: fc.option(fc.constantFrom('red', 'blue', 'green'), { nil: undefined }),
      state: fc.option(state, { nil: undefined }),
    });
    await fc.assert(
      fc.property(agents, query, fc.option(fc.nat(20), { nil: undefined }), (script, asked, after) => {
        const registry = new Registry();
        for (const [i, { id, isGone, ...step }] of script.entries()) {
          const agent = agentId(`a${id}`);
          registry.register(registration({ agent, capabilities: step.capabilities, swarms: step.swarms }), i + 1);
          registry.setState(agent, step.state);
          if (isGone) registry.remove(agent);
        }
        const afterId = after === undefined ? undefined : agentId(`a${after}`);

        const found = idsOf(registry.query(asked, afterId));

        const expected = [...registry.all()]
          .filter(({ id }) => afterId === undefined || id > afterId)
          .filter((agent) => asked.all.every((each) => agent.capabilities.includes(each)))
          .filter((agent) => asked.any.length === 0 || asked.any.some((each) => agent.capabilities.includes(each)))
          .filter((agent) => !asked.none.some((each) => agent.capabilities.includes(each)))
          .filter((agent) => asked.swarm === undefined || agent.swarms.includes(asked.swarm))
          .filter((agent) => asked.state === undefined || agent.state === asked.state);
        expect(found).to.deep.equal(expected.map((agent) => agent.id));
      }),
      { numRuns: 300 },
    );
  });

  it('shows all agents by id, whatever the order of their registration', () => {
    const registry = new Registry();

    for (const [i, name] of ['c', 'a', 'b', 'a'].entries()) registry.register(registration({ agent: agentId(name) }), i + 1);

    expect(idsOf(registry.all())).to.deep.equal(['a', 'b', 'c']);
    expect(idsOf(registry.query(everyAgent, 'a'))).to.deep.equal(['b', 'c']);
  });

  it('a generation rises although the agent had been forgotten in between', () => {
    const registry = new Registry();
    const before = registry.register(registration(), 5).generation;

    registry.remove(agentId('a'));
    const after = registry.register(registration(), 9).generation;

    expect([before, after]).to.deep.equal([5, 9]);
  });

  it('a new registration replaces capabilities and swarms', () => {
    const registry = new Registry();
    registry.register(registration({ capabilities: ['x', 'x'], swarms: ['red'] }), 1);

    registry.register(registration({ capabilities: ['y'], swarms: ['blue'] }), 2);

    expect(idsOf(registry.query({ ...everyAgent, all: ['x'] }, undefined))).to.deep.equal([]);
    expect(idsOf(registry.query({ ...everyAgent, all: ['y'] }, undefined))).to.deep.equal(['a']);
    expect([...registry.swarmsAfter('')]).to.deep.equal(['blue']);
  });

  it('knows the agents that are up and could take a task', () => {
    const registry = new Registry();
    for (const name of ['a', 'b']) registry.register(registration({ agent: agentId(name), capabilities: ['x'] }), 1);

    const both = [...registry.able(['x'], undefined)];
    registry.setState(agentId('b'), 'draining');
    const one = [...registry.able(['x'], undefined)];

    expect([both, one]).to.deep.equal([['a', 'b'], ['a']]);
  });

  it('finds the oldest agent that is down, and one that could take a task, without examining all that are down @slow', () => {
    const registry = new Registry();
    for (let i = 1; i <= 20_000; i++) {
      registry.register(registration({ agent: agentId(`a${i}`), capabilities: ['x'] }), i);
      registry.setState(agentId(`a${i}`), 'down');
    }
    registry.remove(agentId('a1'));

    const found = new Set<string | undefined>();
    // A scan of all agents each time would take minutes.
    for (let i = 0; i < 1_000_000; i++) found.add(registry.oldestDown()?.id).add(registry.able(['x'], undefined).next().value ?? 'none');

    expect([...found]).to.deep.equal(['a2', 'none']);
  });

  it('pages through a common capability in order while its agents come and go', () => {
    const registry = new Registry();
    const add = (id: string): unknown => registry.register(registration({ agent: agentId(id), capabilities: ['x', 'x'] }), 1);
    for (let i = 999; i > 500; i--) add(`a${i}`);
    const last = (): string[] => idsOf(registry.query({ ...everyAgent, all: ['x'] }, 'a997'));

    const before = last();
    registry.remove(agentId('a998'));
    add('b');

    expect([before, last()]).to.deep.equal([
      ['a998', 'a999'],
      ['a999', 'b'],
    ]);
  });

  it('knows the groups whose primary is up', () => {
    const registry = new Registry();
    const primary = registration({ role: 'primary', group: 'g' });
    registry.register(primary, 1);
    registry.register(primary, 2);

    const up = registry.hasPrimary('g');
    registry.setState(agentId('a'), 'down');
    const down = registry.hasPrimary('g');

    expect([up, down]).to.deep.equal([true, false]);
  });
});
