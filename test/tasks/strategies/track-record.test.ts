import { expect } from 'chai';
import { BareLeader } from '../../../sim/balance/bare-leader.ts';
import { agentId } from '../../../src/core/ids.ts';
import { strategyNames } from '../../../src/tasks/strategies/all.ts';

/** Agents that report these latencies. */
function leaderWith(strategy: string, latencies: Readonly<Record<string, number>>): BareLeader {
  const leader = new BareLeader();
  leader.setQueue('default', { strategy });
  for (const [name, latencyMs] of Object.entries(latencies)) leader.reports.set(leader.register(name, { concurrency: 4 }), { latencyMs });
  return leader;
}

/** Runs one task after the other, and returns their agents. */
function agentsOf(leader: BareLeader, count: number, gapMs: number, fails: (agent: string) => boolean = () => false): string[] {
  return Array.from({ length: count }).flatMap(() => {
    leader.ts += gapMs;
    leader.submit({ maxAttempts: 1 });
    return leader.assign().map(({ task, agent }) => {
      if (fails(agent)) leader.fail(task);
      else leader.complete(task);
      return agent;
    });
  });
}

describe('tasks: the track record of an agent', () => {
  for (const strategy of strategyNames)
    it(`${strategy} gives at most its share to one of three agents that fails three tasks in four, at once`, () => {
      const leader = leaderWith(strategy, { flaky: 1, b: 20, c: 20 });
      let attempts = 0;

      const agents = agentsOf(leader, 60, 20, (agent) => agent === 'flaky' && ++attempts % 4 !== 0);

      expect(agents.filter((agent) => agent === 'flaky').length).to.be.within(1, 20);
    });

  it('leaves the strategy alone if all agents fail alike', () => {
    const leader = leaderWith('adaptive', { fast: 10, slow: 500 });
    let attempts = 0;
    const fails = (): boolean => ++attempts % 3 === 0;
    leader.setQueue('default', { strategy: 'round-robin' });
    agentsOf(leader, 60, 20, fails);
    leader.setQueue('default', { strategy: 'adaptive' });

    expect(agentsOf(leader, 30, 20, fails)).not.to.include('slow');
  });

  for (const strategy of ['adaptive', 'load-aware'])
    it(`${strategy} probes an agent whose only report is slow, once in 30 s`, () => {
      const leader = leaderWith(strategy, { slow: 3000, fast: 20 });

      const agents = agentsOf(leader, 70, 1000);

      expect(agents.flatMap((agent, second) => (agent === 'slow' ? [second] : []))).to.deep.equal([30, 60]);
    });

  it('waits ten times as long as the last attempt took, but at most 10 minutes', () => {
    for (const [attemptMs, waitSeconds] of [
      [5000, 50],
      [3_600_000, 600],
    ] as const) {
      const leader = leaderWith('adaptive', { slow: 1, fast: 20 });
      const task = leader.submit();
      leader.assign();
      leader.ts += attemptMs;
      leader.complete(task);
      leader.reports.set(agentId('slow'), { latencyMs: attemptMs });

      expect(agentsOf(leader, waitSeconds, 1000).indexOf('slow') + 1).to.equal(waitSeconds);
    }
  });

  it('gives three of four rare tasks to the best agent, and probes all others in turn', () => {
    const leader = leaderWith('adaptive', { a: 900, b: 900, c: 900, fast: 20 });

    const agents = agentsOf(leader, 12, 3_600_000);

    expect(agents.filter((agent) => agent !== 'fast')).to.deep.equal(['a', 'b', 'c']);
  });
});
