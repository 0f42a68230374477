import { expect } from 'chai';
import type { AgentId } from '../../src/core/ids.ts';
import { ClusterState } from '../../src/state/state.ts';
import { a1, Log, registration } from '../support/state/log.ts';

describe('state: the end of a registration', () => {
  for (const op of ['DrainAgent', 'DeregisterAgent'] as const)
    it(`${op} of an earlier registration leaves the later one alone`, () => {
      const log = new Log();
      log.must(registration());
      const generation = log.state.registry.get(a1)?.generation;
      log.must(registration());
      const later = log.state.registry.get(a1);

      const result = log.apply({ op, agent: a1, generation });

      expect(result).to.have.nested.property('failure.code', 'stale_generation');
      expect(log.state.registry.get(a1)).to.deep.equal(later);
      log.must({ op, agent: a1, generation: later?.generation });
      expect(log.state.registry.get(a1)?.state).to.equal(op === 'DrainAgent' ? 'draining' : undefined);
    });
});

describe('state: an agent that is down', () => {
  const weekMs = 7 * 86_400_000;

  function withLostAgent(version?: number): Log {
    const log = new Log({}, version);
    log.must(registration());
    log.must({ op: 'DeregisterAgent', agent: a1, crashed: true });
    return log;
  }

  function isKnownAfter(log: Log, ms: number): boolean {
    log.later(ms);
    log.state = ClusterState.restore(log.state.snapshot());
    if ((log.state.nextDueTs() ?? Infinity) <= log.ts) log.tick();
    return log.state.registry.get(a1) !== undefined;
  }

  it('is forgotten after a week', () => {
    const log = withLostAgent();

    expect([isKnownAfter(log, weekMs - 1), isKnownAfter(log, 60_000)]).to.deep.equal([true, false]);
    expect(log.events.at(-1)).to.include({ kind: 'agent', state: 'gone', reason: 'forgotten' });
  });

  it('stays if it registers again', () => {
    const log = withLostAgent();
    log.must(registration());

    expect(isKnownAfter(log, 2 * weekMs)).to.equal(true);
  });

  it('stays under state version 8, and has a week from the end of the upgrade', () => {
    const log = withLostAgent(8);
    expect(isKnownAfter(log, 2 * weekMs)).to.equal(true);

    log.must({ op: 'SetStateVersion', version: 9 });

    expect([isKnownAfter(log, weekMs - 1), isKnownAfter(log, 60_000)]).to.deep.equal([true, false]);
  });
});

describe('state: room for registrations', () => {
  const labelled = (agent: string, length: number) => registration({ agent: agent as AgentId, labels: { l: 'x'.repeat(length - 1) } });
  const ids = (log: Log): readonly string[] => Array.from(log.state.registry.all(), ({ id }) => id);

  it('is for so much text, and registering again needs only what it grows by', () => {
    const log = new Log({ maxAgentText: 100 });
    log.must(labelled('one', 50));
    log.must(labelled('two', 40));

    const third = log.refusal(labelled('three', 11));
    const longer = log.refusal(labelled('two', 51));
    log.must(labelled('two', 50));

    expect([third, longer]).to.deep.equal(['overloaded', 'overloaded']);
    expect(log.state.registry.text.all).to.equal(100);
  });

  it('is made by forgetting agents that are down, the oldest first, and no more than needed', () => {
    const log = new Log({ maxAgentText: 100 });
    for (const [i, agent] of ['one', 'two', 'three', 'four'].entries()) {
      log.must(labelled(agent, 25));
      if (agent !== 'four') log.must({ op: 'AgentsDown', agents: [{ agent: agent as AgentId, generation: 2 * i + 1 }] });
    }

    const tooLong = log.refusal(labelled('five', 76));
    const before = ids(log);
    log.must(labelled('five', 50));

    expect(tooLong).to.equal('overloaded');
    expect(before).to.have.length(4);
    expect(ids(log)).to.have.members(['three', 'four', 'five']);
    expect(log.events.at(-1)).to.deep.include({ kind: 'agent', agent: 'two', state: 'gone', reason: 'forgotten' });
  });
});
