import { expect } from 'chai';
import { BareLeader } from '../../sim/balance/bare-leader.ts';
import { beginRoundTrip } from '../../sim/invariants/tables/round-trip.ts';
import { versionWith } from '../../src/core/state-rules.ts';
import { type Command, notYetKnown } from '../../src/state/commands.ts';
import { agentReasonOf } from '../../src/tasks/gates/explain.ts';
import { a1, a2, Log, registration, submission, t1, t2 } from '../support/state/log.ts';

const forA1 = submission({ options: { to: a1 } });

function twoAgents(): Log {
  const log = new Log();
  for (const agent of [a1, a2]) log.must(registration({ agent }));
  log.must(forA1);
  return log;
}

const generationOf = (log: Log, agent = a1): number => log.state.registry.get(agent)?.generation ?? 0;
const take = (log: Log, agent = a1): Command => ({ op: 'TakeTask', task: t1, agent, generation: generationOf(log, agent) });
const reasonIn = (log: Log): string | undefined => agentReasonOf(log.state, log.task(), log.ts)[0]?.detail;

describe('state: a task for one agent', () => {
  const ends: Readonly<Record<string, (held: { task: typeof t1; fence: number }, log: Log) => readonly Command[]>> = {
    'a failure': (held) => [{ op: 'FailTask', ...held, error: 'broken', retryable: true }],
    'a retry by hand': (held) => [
      { op: 'FailTask', ...held, error: 'broken', retryable: false },
      { op: 'RetryTask', task: t1 },
    ],
    'a lost lease': (held) => [{ op: 'ExpireLeases', leases: [held] }],
    'a release': (held) => [{ op: 'ReleaseTask', ...held }],
    'a rest': (held) => [{ op: 'ReleaseTask', ...held, rest: { reason: 'limit', forMs: 120_000 } }],
    'a drain': (held) => [
      { op: 'DrainAgent', agent: a1 },
      { op: 'ReleaseTask', ...held },
    ],
    "the agent's loss": (_held, log) => [{ op: 'AgentsDown', agents: [{ agent: a1, generation: generationOf(log) }] }],
    "the agent's removal": () => [{ op: 'DeregisterAgent', agent: a1 }],
  };
  for (const [what, commandsOf] of Object.entries(ends))
    it(`stays for that agent after ${what}, also in a snapshot`, () => {
      const log = twoAgents();
      const held = { task: t1, fence: log.assign() };
      log.must({ op: 'StartTask', ...held });

      for (const command of commandsOf(held, log)) log.must(command);
      log.later(60_000);
      log.tick();
      beginRoundTrip(log.state)();

      expect(log.task().state).to.equal('pending');
      expect(log.refusal(take(log, a2))).to.equal('wrong_state');
      log.later(60_000);
      log.must(registration());
      expect(log.must(take(log))).to.include({ state: 'assigned' });
    });

  it('holds up no other task while its agent is away', () => {
    const leader = new BareLeader();
    leader.register(a2, { concurrency: 9 });
    for (const task of [forA1, submission({ task: t2 })]) leader.apply(task);

    const before = leader.assign().map(({ task }) => task);
    leader.register(a1, {});

    expect(before).to.deep.equal([t2]);
    expect(leader.assign().map(({ task, agent }) => [task, agent])).to.deep.equal([[t1, a1]]);
  });

  it('says why it waits', () => {
    const log = new Log();
    log.must({ ...forA1, requires: ['gpu'] });
    const reasons = [reasonIn(log)];
    for (const command of [
      registration(),
      registration({ capabilities: ['gpu'], queues: ['other'] }),
      registration({ capabilities: ['gpu'] }),
      { op: 'DrainAgent', agent: a1 } as const,
    ]) {
      log.must(command);
      reasons.push(reasonIn(log));
    }

    expect(reasons.map((reason) => reason?.replace('is for agent a1 alone, ', ''))).to.deep.equal([
      'and waits while that agent is away: it is not registered',
      'which lacks gpu',
      'which is up, but for other queues than default',
      'and waits until that agent claims such a task',
      'and waits while that agent is away: it is draining',
    ]);
  });

  it("can't be a race, be passed on, or precede the end of an upgrade", () => {
    const log = twoAgents();
    const held = { task: t1, fence: log.assign() };

    expect(log.refusal(submission({ task: t2, options: { to: a1, race: ['x', 'y'] } }))).to.equal('invalid_argument');
    for (const to of ['gpu', 'agent:a2']) expect(log.refusal({ op: 'ReleaseTask', ...held, to })).to.equal('invalid_argument');
    expect(log.must({ op: 'ReleaseTask', ...held, to: 'agent:a1' })).to.include({ state: 'pending' });
    expect(notYetKnown(forA1, versionWith.addressedTasks - 1)).to.include({ code: 'upgrade_unfinished' });
  });
});
