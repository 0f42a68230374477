import { expect } from 'chai';
import { calmPlan } from '../../../sim/plan/plan.ts';
import { World } from '../../../sim/world/world.ts';
import { defined } from '../../../src/core/assert.ts';
import { agentId, type AgentId, taskId } from '../../../src/core/ids.ts';
import { Heirs } from '../../../src/replica/work/heirs.ts';
import type { Command } from '../../../src/state/commands.ts';
import { a1, a2, registration, submission, t1 } from '../../support/state/log.ts';
import { settings, WorkLog } from '../../support/state/work-log.ts';
import { inSession, Node, other } from '../requests/piped-node.ts';

const member = (id: string) => registration({ agent: agentId(id), group: 'g', role: id === 'cold' ? 'primary' : 'backup', ttlMs: 30_000 });
const drain = (id: string): Command => ({ op: 'DrainAgent', agent: agentId(id) });

/** A group whose seat `a1` holds. All requests go through a follower. */
function group() {
  const world = new World({ seed: 3, plan: { ...calmPlan, nodes: 3, founders: 3 } });
  const pass = (ms: number): void => world.runUntil(world.queue.nowUs + ms * 1000);
  world.start();
  pass(3000);
  const node = defined(
    [0, 1].map((i) => world.replica(i)).find((each) => each?.isServing === false),
    'one of two nodes follows',
  );
  const named = (id: string) => ({ agent: agentId(id), generation: node.state.registry.get(agentId(id))?.generation ?? 0 });
  const send = (...commands: readonly Command[]): void => {
    for (const command of commands) node.requests.submit(command, undefined, 5000, () => {});
    pass(200);
  };
  const report = (seqs: Readonly<Record<string, number>>): void => {
    for (const [id, seq] of Object.entries(seqs)) node.requests.ask({ kind: 'beat', ...named(id), report: {}, seq }, 1000, () => {});
    pass(200);
  };
  const startTask = (agent: string = a1, task = t1, fields = {}) => {
    const breaker = { failures: 1, openMs: 5000 };
    send(settings('default', { breaker }), submission({ task, leaseMs: 1000, ...fields }), { op: 'TakeTask', task, ...named(agent) });
    const held = { task, fence: node.state.tasks.get(task)?.fence ?? 0 };
    send({ op: 'StartTask', ...held });
    return held;
  };
  send(...[a1, 'cold', 'behind', 'warm'].map(member));
  report({ a1: 9, behind: 5, warm: 9 });
  const holder = () => node.state.seats.get('g')?.holder;
  let failed = 0;
  const failAtHolder = (): void =>
    send({ op: 'FailTask', ...startTask(holder(), taskId(`f${failed++}`)), error: 'broken', retryable: true });
  return { node, pass, send, report, startTask, holder, failAtHolder };
}

function heirsWith(seqs: ReadonlyMap<AgentId, number>): Heirs {
  const heirs = new Heirs();
  for (const [agent, seq] of seqs) heirs.onReport(agent, seq);
  return heirs;
}

describe('replica: the heir of a lost holder @slow', () => {
  it('is the next best if the member with the newest state has an open breaker', () => {
    const g = group();
    g.send({ op: 'FailTask', ...g.startTask(), error: 'broken', retryable: true });

    const { state } = g.node;
    const lost = [...state.registry.upIn('g')].filter(({ id }) => id === g.holder());
    const seqs = new Map([
      [a1, 9],
      [agentId('behind'), 8],
    ]);

    expect(heirsWith(seqs).ofLost(lost, state, state.ts, new Set())).to.deep.equal([{ agent: 'behind' }]);
  });
});

describe('replica: a member that has lost the seat to its breaker @slow', () => {
  const ends: Readonly<Record<string, (g: ReturnType<typeof group>) => void>> = {
    drains: (g) => g.send(drain('warm')),
    fails: (g) => g.failAtHolder(),
  };
  for (const [how, end] of Object.entries(ends))
    it(`comes before members with an older state after its open time, if the next holder ${how}`, () => {
      const g = group();
      g.failAtHolder();
      g.pass(5000);

      end(g);

      expect(g.holder()).to.equal(a1);
      expect(g.node.state.registry.get(a1)?.breaker).to.equal(undefined);
    });

  it('gets the seat from a holder with an open breaker when its open time ends, also without a task', () => {
    const g = group();
    g.send(drain('cold'), drain('behind'));
    g.failAtHolder();
    g.failAtHolder();
    expect(g.holder()).to.equal('warm');

    g.pass(5000);

    expect(g.holder()).to.equal(a1);
  });

  it('leaves the seat to a member with an older state once it has failed twice', () => {
    const g = group();

    const holders = Array.from({ length: 4 }, () => {
      g.failAtHolder();
      g.pass(5000);
      return g.holder();
    });

    expect(holders).to.deep.equal(['warm', a1, 'warm', 'behind']);
  });
});

describe('replica: the heir of a holder that is not lost', () => {
  const ends: Readonly<Record<string, (g: ReturnType<typeof group>) => void>> = {
    drains: (g) => g.send(drain(a1)),
    leaves: (g) => g.send({ op: 'DeregisterAgent', agent: a1 }),
    restarts: (g) => g.send(member(a1)),
    'opens its breaker by a failure': (g) => g.send({ op: 'FailTask', ...g.startTask(), error: 'broken', retryable: true }),
    'opens its breaker by an expired lease': (g) => {
      g.startTask();
      g.pass(3000);
    },
    'opens its breaker by a timeout': (g) => {
      g.startTask(a1, t1, { leaseMs: 30_000, options: { attemptTimeoutMs: 1000 } });
      g.pass(3000);
    },
  };
  for (const [how, end] of Object.entries(ends))
    it(`is the member with the newest state if the holder ${how} @slow`, () => {
      const g = group();

      end(g);

      expect(g.holder()).to.equal('warm');
    });

  it('is the next best if the best one restarts or drains in the same entry @slow', () => {
    const restarted = group();
    const drained = group();

    restarted.send(member('warm'), drain(a1));
    drained.send(drain(a1), drain('warm'));

    expect([restarted.holder(), drained.holder()]).to.deep.equal(['behind', 'behind']);
  });

  it('is a primary that has caught up, and reports add nothing to the log', () => {
    const g = group();
    g.send(drain(a1));
    const { index } = g.node.state;

    g.report({ behind: 10, cold: 10 });
    expect(g.node.state.index).to.equal(index);
    g.send(drain('warm'));

    expect(g.holder()).to.equal('cold');
  });

  const repeated: readonly Command[] = [
    { op: 'DrainAgent', agent: a1, generation: 0 },
    { ...member(a1), resumes: 0 },
    { op: 'FailTask', task: t1, fence: 1, error: 'broken', retryable: true },
    { op: 'ExpireLeases', leases: [{ task: t1, fence: 1 }] },
  ];
  for (const command of repeated)
    it(`is sought in a large group for only some of a flood of ${command.op} in one turn`, () => {
      const node = new Node();
      const session = node.openForClient();
      const members = [a1, ...Array.from({ length: 1023 }, (_, i) => `m${i}`)].map(member);
      for (const each of [...members, submission()]) node.pipeline.add(each);
      node.pipeline.add({ op: 'TakeTask', task: t1, agent: a1, generation: session + 1 });
      node.settle();

      for (let seq = 1; seq <= 1000; seq++) node.pipeline.takeForwarded(other, inSession(session, command, seq));

      expect(node.pipeline.flush(node.leader).flatMap(({ commands }) => commands).length).to.be.within(64, 100);
    });

  it('is one of the four with the newest states, of which equal ones keep their order', () => {
    const log = new WorkLog();
    const seqs = new Map([9, 1, 5, 3, 5, 0, 7, 3].map((seq, i) => [agentId(`m${i}`), seq]));
    for (const id of seqs.keys()) log.must(member(id));

    for (const naming of heirsWith(seqs).namingsBefore([drain('m0')], log.state, log.state.ts)) log.must(naming);

    expect(log.state.seats.get('g')?.heirs?.map(({ agent }) => agent)).to.deep.equal(['m6', 'm2', 'm4', 'm3']);
  });

  it('is the one that was named, also after a snapshot, and is not named twice', () => {
    const log = new WorkLog();
    for (const id of [a1, 'cold', a2]) log.must(member(id));
    const namings = () => heirsWith(new Map([[a2, 1]])).namingsBefore([drain(a1)], log.state, log.state.ts);

    for (const naming of namings()) log.must(naming);
    log.restore();
    expect(namings()).to.deep.equal([]);
    log.must(drain(a1));

    expect(log.state.seats.get('g')?.holder).to.equal(a2);
  });
});
