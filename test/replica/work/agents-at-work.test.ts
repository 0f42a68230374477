import { expect } from 'chai';
import { agentId, nodeId, taskId } from '../../../src/core/ids.ts';
import { Dispatch } from '../../../src/replica/work/dispatch.ts';
import type { Command } from '../../../src/state/commands.ts';
import type { Reply } from '../../../src/wire/questions.ts';
import { registration, tokenCreation } from '../../support/state/log.ts';
import { settings, WorkLog } from '../../support/state/work-log.ts';
import { dispatchParts } from '../support.ts';

/** A leader whose proposals are applied at once. */
function leading(log: WorkLog) {
  let nowMs = 0;
  let questions = 0;
  const apply = (command: Command): number => {
    const from = log.events.length;
    const { index } = log.apply(command);
    dispatch.onApplied(log.events.slice(from), log.state, nowMs);
    return index;
  };
  const parts = dispatchParts({ pipeline: { add: (command) => void apply(command), now: () => log.ts } });
  const dispatch = new Dispatch(parts);
  dispatch.begin(log.state, nowMs);
  const named = (id: string) => ({ agent: agentId(id), generation: log.state.registry.get(agentId(id))?.generation ?? 0 });
  const ask = (question: Parameters<Dispatch['answer']>[0]): Reply | undefined => {
    let answer: Reply | undefined;
    dispatch.answer(question, nodeId('n1'), ++questions, log.state, nowMs, (reply) => (answer = reply));
    return answer;
  };
  return {
    ask,
    apply,
    reserve(id: string, path: string): void {
      const command = { op: 'ReservePaths', ...named(id), paths: [path], ttlMs: 3_600_000, isShared: false, why: undefined } as const;
      apply(command);
      dispatch.onReserveApplied(command, log.state);
    },
    beat: (id: string, seq?: number) => ask({ kind: 'beat', ...named(id), report: {}, seq }),
    claim: (id: string, slots: number) => ask({ kind: 'claim', ...named(id), slots, types: undefined, waitMs: 60_000, applied: log.index }),
    /** A claim that doesn't wait. */
    poll(id: string): void {
      ask({ kind: 'claim', ...named(id), slots: 1, types: undefined, waitMs: 0, applied: log.index });
      dispatch.schedule(log.state, log.ts, nowMs, apply);
    },
    /** Lets time pass, in which these agents send heartbeats. */
    pass(ms: number, alive: readonly string[] = [], propose = apply): void {
      for (const endMs = nowMs + ms; nowMs < endMs;) {
        nowMs += 100;
        log.later(100);
        parts.liveness.listen(nowMs);
        for (const id of alive) this.beat(id);
        dispatch.maintain(log.state, log.ts, nowMs, propose);
      }
    },
  };
}

describe('replica: soft leases', () => {
  function thinking(fields: Parameters<WorkLog['submit']>[1] = {}) {
    const log = new WorkLog();
    log.join('soft', { soft: true, ttlMs: 1000 });
    for (const [id, leaseMs] of [
      ['x', 2000],
      ['y', 1000],
    ] as const) {
      log.submit(id, { leaseMs, ...(id === 'x' ? fields : {}) });
      log.starts(id, 'soft');
      log.begin(id);
    }
    const leader = leading(log);
    leader.pass(5000, ['a1']);
    return { log, leader, states: () => ['x', 'y'].map((id) => log.stateOf(id)) };
  }

  it('outlast their time and the silence of their agent while nothing could use their tasks', () => {
    const { log, leader, states } = thinking();

    expect([states(), log.state.registry.get(agentId('soft'))?.state]).to.deep.equal([['running', 'running'], 'up']);
    for (const id of ['x', 'y']) log.complete(id);
    leader.pass(1000);
    expect(log.state.registry.get(agentId('soft'))?.state).to.equal('down');
  });

  it('end for an agent that asks: no more than it can take, the longest silent first', () => {
    const { leader, states } = thinking();

    leader.claim('a1', 1);
    leader.pass(100);

    expect(states()).to.deep.equal(['running', 'pending']);
  });

  it('end for no slot that takes only other types', () => {
    const { log, leader, states } = thinking();
    const agent = agentId('a1');
    const type = log.state.tasks.get(taskId('x'))?.type ?? '';
    const byType = new Map([type, 'other'].map((name) => [name, 1]));
    const claim = { slots: 2, types: [...byType.keys()], byType, waitMs: 60_000, applied: log.index };

    leader.ask({ kind: 'claim', agent, generation: log.state.registry.get(agent)?.generation ?? 0, ...claim });
    leader.pass(100);

    expect(states()).to.deep.equal(['running', 'pending']);
  });

  for (const kinds of [1, 120])
    it(`end behind many that none of many asking agents can take, of ${kinds} types @slow`, () => {
      const log = new WorkLog();
      log.join('soft', { soft: true, capabilities: ['rare'], concurrency: 200 });
      for (let i = 0; i <= 120; i++) {
        log.submit(`t${i}`, i < 120 ? { type: `kind${i % kinds}`, requires: ['rare'], leaseMs: 2000 } : { leaseMs: 2100 });
        log.starts(`t${i}`, 'soft');
      }
      const idle = Array.from({ length: 100 }, (_, i) => `idle${i}`);
      for (const id of idle) log.join(id);
      const leader = leading(log);
      leader.pass(2400);

      for (const id of idle) leader.claim(id, 1);
      leader.pass(kinds === 1 ? 100 : 200);

      expect([log.stateOf('t119'), log.stateOf('t120')]).to.deep.equal(['assigned', 'pending']);
    });

  for (const afterMs of [100, 200])
    it(`end the longest silent first, also for a claim that comes ${afterMs} ms into a long search and does not wait`, () => {
      const log = new WorkLog();
      log.join('soft', { soft: true, capabilities: ['rare', 'plain'], concurrency: 200 });
      for (let i = 0; i <= 121; i++) {
        const needs = i === 0 || i === 121 ? { requires: ['plain'] } : { type: `kind${i}`, requires: ['rare'] };
        log.submit(`t${i}`, { ...needs, leaseMs: 2000 + i });
        log.starts(`t${i}`, 'soft');
      }
      const idle = Array.from({ length: 100 }, (_, i) => `idle${i}`);
      for (const id of idle) log.join(id);
      log.join('polling', { capabilities: ['plain'] });
      const leader = leading(log);
      leader.pass(2400);
      for (const id of idle) leader.claim(id, 1);
      leader.pass(afterMs);

      leader.poll('polling');
      leader.pass(100);

      expect([log.stateOf('t0'), log.stateOf('t121')]).to.deep.equal(['pending', 'assigned']);
    });

  it('end for their own agent if it asks for work and has not begun the task, which may never have reached it', () => {
    const { log, leader, states } = thinking();
    log.join('alone', { soft: true, concurrency: 1, capabilities: ['rare'] });
    log.submit('missed', { leaseMs: 1000, requires: ['rare'] });
    const generation = log.state.registry.get(agentId('alone'))?.generation ?? 0;
    leader.apply({ op: 'TakeTask', task: log.holding('missed').task, agent: agentId('alone'), generation });
    leader.pass(2000, ['a1']);
    expect(log.stateOf('missed')).to.equal('assigned');

    for (const id of ['alone', 'soft']) leader.claim(id, 1);
    leader.pass(100);

    expect([log.stateOf('missed'), ...states()]).to.deep.equal(['pending', 'running', 'running']);
  });

  it("end for a claim that doesn't wait, once for each such claim", () => {
    const { leader, states } = thinking();

    leader.poll('a1');
    leader.pass(500, ['a1']);

    expect(states()).to.deep.equal(['running', 'pending']);
  });

  it("don't end for a claim that doesn't wait and got another task", () => {
    const { log, leader, states } = thinking();
    log.submit('other');

    leader.poll('a1');
    leader.pass(500, ['a1']);

    expect([...states(), log.stateOf('other')]).to.deep.equal(['running', 'running', 'assigned']);
  });

  it("don't end for an agent whose token keeps it from their tasks", () => {
    const { log, leader, states } = thinking();
    log.must(tokenCreation({ scopes: ['work'], swarm: 'red' }));
    const command = registration({ agent: agentId('red'), swarms: ['red'] });
    log.state.apply(++log.index, log.ts, { session: 0, seq: 0, acked: 0, idempotencyKey: undefined, by: 'ci', command }, log.events);

    leader.claim('red', 1);
    leader.pass(100);

    expect([log.state.registry.get(agentId('red'))?.by, ...states()]).to.deep.equal(['ci', 'running', 'running']);
  });

  it('end for a task that waits for the key or for a place, and for a cancellation', () => {
    const keyed = thinking({ key: 'k' });
    const full = thinking();
    const cancelled = thinking();
    keyed.log.submit('next', { key: 'k' });
    full.log.must(settings('default', { maxRunning: 2 }));
    full.log.submit('next');
    cancelled.log.must({ op: 'CancelTask', task: cancelled.log.holding('x').task });

    const states = [keyed, full, cancelled].map((each) => (each.leader.pass(300), each.states().join()));

    expect(states).to.deep.equal(['pending,running', 'running,pending', 'cancelled,running']);
  });

  it('end with their silent agent for a task that was passed to it, which any other may then take', () => {
    const { log, leader, states } = thinking();
    log.submit('passed');
    log.starts('passed');
    leader.apply({ op: 'ReleaseTask', ...log.holding('passed'), to: 'agent:soft' });

    leader.pass(600, ['a1']);

    expect([...states(), log.starts('passed')]).to.deep.equal(['pending', 'pending', true]);
    expect(log.state.tasks.pending.waitsFor('soft')).to.equal(false);
  });

  it('end with their silent agent once a reservation of it keeps another from its files', () => {
    const { log, leader, states } = thinking();
    leader.reserve('soft', 'src/**');
    const after = (path: string) => (leader.reserve('a1', path), leader.pass(600, ['a1']), [...states(), log.state.reservations.size]);

    expect(after('docs/a.md')).to.deep.equal(['running', 'running', 2]);
    expect(after('src/a.ts')).to.deep.equal(['pending', 'pending', 1]);
  });

  it('are not for members of a group', () => {
    expect(new WorkLog().refusal(registration({ soft: true, group: 'g' }))).to.equal('invalid_argument');
  });
});

describe('replica: the leader and its agents', () => {
  it('names the member with the newest state as the heir, and tells a holder that it has accused that it is none', () => {
    const log = new WorkLog();
    for (const id of ['holder', 'old', 'new']) log.join(id, { group: 'g', ttlMs: 1000 });
    const leader = leading(log);
    leader.beat('old', 3);
    leader.beat('new', 4);
    expect(leader.beat('holder')).to.have.nested.property('seat.holder', 'holder');
    const proposed: Command[] = [];

    leader.pass(1500, ['old', 'new'], (command) => proposed.push(command));

    expect(leader.beat('holder')).to.have.nested.property('seat.holder', undefined);
    for (const command of proposed) leader.apply(command);
    expect(log.state.seats.get('g')?.holder).to.equal('new');
  });

  it('names no holder to a backup that it has accused, which could otherwise inherit the seat', () => {
    const log = new WorkLog();
    for (const id of ['holder', 'backup']) log.join(id, { group: 'g', ttlMs: 1000 });
    const leader = leading(log);

    leader.pass(1500, ['holder'], () => 1);

    expect(leader.beat('backup')).to.have.nested.property('seat.holder', undefined);
  });

  it('renews no lease of an agent that it has proposed to mark down, whose tasks others are about to get', () => {
    const log = new WorkLog();
    log.join('late', { ttlMs: 1000 });
    log.submit('t');
    log.starts('t', 'late');
    log.begin('t');
    const leader = leading(log);
    const proposed: Command[] = [];

    leader.pass(1500, ['a1'], (command) => proposed.push(command));

    expect(proposed.map(({ op }) => op)).to.include('AgentsDown');
    expect(leader.ask({ kind: 'taskBeat', ...log.holding('t'), progress: undefined })).to.have.nested.property(
      'failure.code',
      'stale_fence',
    );
  });

  it('logs the usage of a running task at most every 10 s', () => {
    const log = new WorkLog();
    log.submit('t');
    log.starts('t');
    log.begin('t');
    const leader = leading(log);

    const logged = [1, 2, 3].map((usd) => {
      leader.ask({ kind: 'taskBeat', ...log.holding('t'), progress: undefined, usage: { usd } });
      leader.pass(5000, ['a1']);
      return log.task(log.holding('t').task).extras?.usage?.amounts.get('usd');
    });

    expect(logged).to.deep.equal([1e6, 1e6, 3e6]);
  });

  it('renews no lease of an agent whose time to drain is over, and takes the task a lease later', () => {
    const log = new WorkLog();
    log.submit('t', { leaseMs: 1000, maxAttempts: 1 });
    log.starts('t');
    log.begin('t');
    log.must({ op: 'DrainAgent', agent: agentId('a1'), withinMs: 500 });
    const leader = leading(log);
    const renew = () => leader.ask({ kind: 'taskBeat', ...log.holding('t'), progress: undefined })?.kind;

    expect(leader.beat('a1')).to.include({ drainMs: 500 });
    expect(renew()).to.equal('taskBeat');
    leader.pass(500);
    expect([renew(), log.stateOf('t')]).to.deep.equal(['failure', 'running']);
    leader.pass(700);
    expect(log.task(log.holding('t').task)).to.include({ state: 'pending', attempt: 0 });
  });
});
