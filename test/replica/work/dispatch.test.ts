import { expect } from 'chai';
import { type AgentId, agentId, nodeId, taskId } from '../../../src/core/ids.ts';
import { Dispatch } from '../../../src/replica/work/dispatch.ts';
import { Liveness } from '../../../src/replica/work/liveness.ts';
import type { Command, CommandOf } from '../../../src/state/commands.ts';
import type { Reply } from '../../../src/wire/questions.ts';
import { a1, a2, Log, registration, submission, t1, t2, t3 } from '../../support/state/log.ts';
import { WorkLog } from '../../support/state/work-log.ts';
import { dispatchParts } from '../support.ts';

const tickMs = 20;
const ttlMs = 2000;

/** A leader with one agent, which was last heard when the leader was elected. */
function leader() {
  const log = new Log();
  log.must(registration({ ttlMs }));
  const liveness = new Liveness(nodeId('n1'), 0);
  const dispatch = new Dispatch(dispatchParts({ liveness }));
  dispatch.begin(log.state, 0);
  const generation = log.state.registry.get(a1)?.generation ?? 0;
  return {
    generation,
    liveness,
    listen: (fromMs: number, untilMs: number): void => {
      for (let nowMs = fromMs + tickMs; nowMs <= untilMs; nowMs += tickMs) liveness.listen(nowMs);
    },
    maintain: (nowMs: number): readonly Command[] => {
      const proposed: Command[] = [];
      dispatch.maintain(log.state, log.ts, nowMs, (command) => proposed.push(command));
      return proposed;
    },
  };
}

describe('node: what the leader proposes of agents', () => {
  it('gives an agent up after its time to live of silence, once', () => {
    const { generation, listen, maintain } = leader();

    listen(0, ttlMs - tickMs);
    const early = maintain(ttlMs - tickMs);
    listen(ttlMs - tickMs, ttlMs);
    const late = maintain(ttlMs);

    expect(early).to.deep.equal([]);
    expect(late).to.deep.equal([{ op: 'AgentsDown', agents: [{ agent: a1, generation }] }]);
    expect(maintain(ttlMs + tickMs)).to.deep.equal([]);
  });

  it('examines a silent agent only now and then while it is slow and waits longer for it', () => {
    const { liveness, listen, maintain } = leader();
    for (let i = 0; i < 8; i++) liveness.onLoopDelay(1000);
    let examined = 0;
    const accuse = liveness.accuse.bind(liveness);
    liveness.accuse = (agent, nowMs) => {
      examined++;
      return accuse(agent, nowMs);
    };

    for (let nowMs = tickMs; nowMs < 2 * ttlMs; nowMs += tickMs) {
      listen(nowMs - tickMs, nowMs);
      expect(maintain(nowMs)).to.deep.equal([]);
    }

    expect(examined).to.equal(2);
  });

  it('gives up thousands of agents that fall silent together over several ticks', () => {
    const log = new Log();
    for (let i = 0; i < 10_000; i++) log.must(registration({ agent: agentId(`a${i}`), ttlMs }));
    const liveness = new Liveness(nodeId('n1'), 0);
    const dispatch = new Dispatch(dispatchParts({ liveness }));
    dispatch.begin(log.state, 0);
    const given: number[] = [];

    for (let nowMs = tickMs; nowMs <= ttlMs + 5 * tickMs; nowMs += tickMs) {
      let count = 0;
      liveness.listen(nowMs);
      dispatch.maintain(log.state, log.ts, nowMs, (command) => {
        count += command.op === 'AgentsDown' ? command.agents.length : 0;
        return log.index;
      });
      if (count > 0) given.push(count);
    }

    expect(given).to.deep.equal([4096, 4096, 1808]);
  });

  it('takes only so many tasks at a time from agents that fall silent together @slow', () => {
    const log = new Log();
    const agents = Array.from({ length: 5 }, (_, i) => agentId(`a${i}`));
    for (const agent of agents) {
      log.must(registration({ agent, concurrency: 500, ttlMs }));
      const generation = log.state.registry.get(agent)?.generation ?? 0;
      const tasks = Array.from({ length: 500 }, (_, i) => taskId(`${agent}-${i}`));
      for (const task of tasks) log.must(submission({ task }));
      log.must({ op: 'AssignTasks', assignments: tasks.map((task) => ({ task, agent, generation })) });
    }
    const liveness = new Liveness(nodeId('n1'), 0);
    const dispatch = new Dispatch(dispatchParts({ liveness }));
    dispatch.begin(log.state, 0);
    const given: number[] = [];

    for (let nowMs = tickMs; nowMs <= ttlMs + 3 * tickMs; nowMs += tickMs) {
      liveness.listen(nowMs);
      dispatch.maintain(log.state, log.ts, nowMs, (command) => {
        if (command.op === 'AgentsDown') given.push(command.agents.length);
        return log.index;
      });
    }

    expect(given).to.deep.equal([3, 2]);
  });

  it('counts a task with many predecessors as several, for agents and for leases', () => {
    const log = WorkLog.withWideTasks(140);
    for (const agent of ['b0', 'b1']) log.join(agent, { concurrency: 100, ttlMs });
    for (let k = 0; k < 140; k++) log.starts(`s${k}`, `b${k % 2}`);
    const liveness = new Liveness(nodeId('n1'), 0);
    const dispatch = new Dispatch(dispatchParts({ liveness }));
    dispatch.begin(log.state, 0);
    const agents: number[] = [];
    const leases: number[] = [];

    for (let nowMs = tickMs; leases.length === 0; nowMs += tickMs) {
      liveness.listen(nowMs);
      dispatch.maintain(log.state, log.ts, nowMs, (command) => {
        if (command.op === 'AgentsDown' && nowMs < 2 * ttlMs) agents.push(command.agents.length);
        if (command.op === 'ExpireLeases') leases.push(command.leases.length);
        return log.index;
      });
    }

    expect({ agents, leases }).to.deep.equal({ agents: [1, 1], leases: [61, 61, 18] });
  });

  it('marks no agent down when it was itself stopped for longer than that, and hears them again', () => {
    const { generation, liveness, listen, maintain } = leader();
    listen(0, 1000);

    liveness.listen(10 * ttlMs);
    const resumed = maintain(10 * ttlMs);
    liveness.beat(a1, generation, { atMs: 10 * ttlMs + 100 });
    listen(10 * ttlMs, 11 * ttlMs);

    expect(resumed).to.deep.equal([]);
    expect(maintain(11 * ttlMs)).to.deep.equal([]);
  });

  it('gives a silent patient agent no task until it is heard, also if the leader has become slow meanwhile', () => {
    const log = new Log();
    log.must(registration({ ttlMs, holdMs: 60_000 }));
    const liveness = new Liveness(nodeId('n1'), 0);
    const dispatch = new Dispatch(dispatchParts({ liveness }));
    dispatch.begin(log.state, 0);
    const claim = { kind: 'claim', agent: a1, generation: 1, slots: 1, types: undefined, waitMs: 30_000, applied: log.index } as const;
    dispatch.answer(claim, nodeId('n1'), 1, log.state, 0, () => {});
    const silenceMs = 1500;
    for (let nowMs = tickMs; nowMs <= silenceMs; nowMs += tickMs) liveness.listen(nowMs);
    liveness.onLoopDelay(1000);
    log.must(submission());
    const proposed = (): readonly string[] => {
      const ops: string[] = [];
      dispatch.onRefilled();
      dispatch.schedule(log.state, log.ts, silenceMs, ({ op }) => log.index + ops.push(op));
      return ops;
    };

    const whileSilent = proposed();
    liveness.beat(a1, 1, { atMs: silenceMs });

    expect([whileSilent, proposed()]).to.deep.equal([[], ['AssignTasks']]);
  });
});

describe("node: the leader's need to schedule", () => {
  it('begins with a claim or a new task, and ends with the next schedule', () => {
    const log = new Log();
    log.must(registration());
    const dispatch = new Dispatch(dispatchParts());
    dispatch.begin(log.state, 0);
    const claim = { kind: 'claim', agent: a1, generation: 1, slots: 1, types: undefined, waitMs: 1000, applied: log.index } as const;
    const needsAround = (): readonly boolean[] => {
      const before = dispatch.needsSchedule(log.state);
      dispatch.schedule(log.state, log.ts, 0, () => log.index + 1);
      return [before, dispatch.needsSchedule(log.state)];
    };
    needsAround();

    dispatch.answer(claim, nodeId('n2'), 1, log.state, 0, () => {});
    const afterClaim = needsAround();
    log.must(submission());
    dispatch.onApplied(log.events.splice(0), log.state, 0);

    expect([afterClaim, needsAround()]).to.deep.equal([
      [true, false],
      [true, false],
    ]);
  });
});

describe('node: what the leader forgets of agents', () => {
  it('forgets its last assignment to an agent that is down', () => {
    const log = new Log();
    log.must(registration());
    log.must(submission());
    const dispatch = new Dispatch(dispatchParts());
    dispatch.begin(log.state, 0);
    const beganAt = log.index;
    const replies: Reply[] = [];
    const claim = { kind: 'claim', agent: a1, generation: 1, slots: 1, types: undefined, waitMs: 1000, applied: beganAt } as const;
    const apply = (command: Command): number => {
      log.must(command);
      dispatch.onApplied(log.events.splice(0), log.state, 0);
      return log.index;
    };
    log.events.length = 0;
    dispatch.answer(claim, nodeId('n2'), 1, log.state, 0, (reply) => replies.push(reply));
    dispatch.schedule(log.state, log.ts, 0, apply);

    // The reply to a claim shows which assignment the leader remembers.
    dispatch.answer(claim, nodeId('n2'), 2, log.state, 0, (reply) => replies.push(reply));
    apply({ op: 'AgentsDown', agents: [{ agent: a1, generation: 1 }] });
    dispatch.schedule(log.state, log.ts, 0, apply);

    expect(replies).to.deep.equal([beganAt + 1, beganAt].map((index) => ({ kind: 'claim', index })));
  });

  it('forgets that it gave an agent up, and gives up the next one of that name too', () => {
    const log = new Log();
    const liveness = new Liveness(nodeId('n1'), 0);
    const dispatch = new Dispatch(dispatchParts({ liveness }));
    dispatch.begin(log.state, 0);
    const proposed: string[] = [];

    for (let nowMs = 0; nowMs < 4 * ttlMs; nowMs += tickMs) {
      if (nowMs % (2 * ttlMs) === 0) {
        log.must(registration({ ttlMs }));
        liveness.beat(a1, log.index, { atMs: nowMs });
      }
      dispatch.onApplied(log.events.splice(0), log.state, nowMs);
      liveness.listen(nowMs);
      dispatch.maintain(log.state, log.ts, nowMs, (command) => {
        proposed.push(command.op);
        log.must(command);
        return log.index;
      });
    }

    expect(proposed).to.deep.equal(['AgentsDown', 'AgentsDown']);
  });
});

describe('node: a task that its agent lost', () => {
  it('goes back to that agent if the others take other types, also while they are busy', () => {
    const log = new Log();
    for (const agent of [a1, a2]) log.must(registration({ agent }));
    log.must(submission({ type: 'mail' }));
    log.must({ op: 'ExpireLeases', leases: [{ task: t1, fence: log.assign() }] });
    const dispatch = new Dispatch(dispatchParts());
    dispatch.begin(log.state, 0);
    const ask = (id: number, agent: AgentId, type: string, slots: number): void => {
      const generation = log.state.registry.get(agent)?.generation ?? 0;
      const claim = { kind: 'claim', agent, generation, slots, types: [type], waitMs: 1000 * slots, applied: log.index } as const;
      dispatch.answer(claim, nodeId('n2'), id, log.state, 0, () => {});
    };

    ask(1, a2, 'resize', 1);
    ask(2, a2, 'resize', 0);
    ask(3, a1, 'mail', 1);
    dispatch.schedule(log.state, log.ts, 0, (command) => {
      log.must(command);
      return log.index;
    });

    expect(log.task()).to.include({ state: 'assigned', agent: a1 });
  });
});

describe('node: heartbeats at the leader', () => {
  it('an agent that says it is draining is drained, once', () => {
    const log = new Log();
    log.must(registration());
    const added: Command[] = [];
    const dispatch = new Dispatch(dispatchParts({ pipeline: { add: (command) => added.push(command), now: () => log.ts } }));
    dispatch.begin(log.state, 0);
    const beat = (status: 'available' | 'draining'): void =>
      dispatch.answer({ kind: 'beat', agent: a1, generation: 1, report: { status } }, nodeId('n2'), 1, log.state, 0, () => {});

    beat('available');
    beat('draining');
    for (const command of added) log.must(command);
    beat('draining');

    expect(added).to.deep.equal([{ op: 'DrainAgent', agent: a1, generation: 1 }]);
    expect(log.state.registry.get(a1)?.state).to.equal('draining');
  });
});

describe('node: new tasks at the leader', () => {
  it('go to open claims in the write that submits them, as many as there are slots', () => {
    const log = new Log();
    log.must(registration({ concurrency: 2 }));
    const dispatch = new Dispatch(dispatchParts());
    dispatch.begin(log.state, 0);
    const claim = { agent: a1, generation: 1, slots: 2, types: undefined, waitMs: 1000, applied: log.index } as const;
    dispatch.answer({ kind: 'claim', ...claim }, nodeId('n2'), 1, log.state, 0, () => {});
    const commands = [t1, t2, t3].map((task) => submission({ task }));
    const proposed: Command[] = [];

    dispatch.onProposed(
      [{ index: log.index + 3, ts: log.ts, commands }],
      log.state,
      0,
      (command) => log.index + 3 + proposed.push(command),
    );
    for (const command of [...commands, ...proposed]) log.must(command);

    expect(proposed.map(({ op }) => op)).to.deep.equal(['AssignTasks']);
    expect([t1, t2, t3].map((task) => log.task(task).state)).to.deep.equal(['assigned', 'assigned', 'pending']);
    expect(log.task(t1).via).to.equal('n2');
  });

  it('wait for the log behind one with a key, which may be more urgent', () => {
    const log = new Log();
    log.must(registration({ concurrency: 1 }));
    const dispatch = new Dispatch(dispatchParts());
    dispatch.begin(log.state, 0);
    const claim = { agent: a1, generation: 1, slots: 1, types: undefined, waitMs: 1000, applied: log.index } as const;
    dispatch.answer({ kind: 'claim', ...claim }, nodeId('n2'), 1, log.state, 0, () => {});
    const commands = [submission({ task: t1 }), submission({ task: t2, priority: 9, options: { key: 'k' } })];
    const later = submission({ task: t3 });
    const proposed: Command[] = [];
    const propose = (command: Command): number => log.index + 3 + proposed.push(command);

    dispatch.onProposed([{ index: log.index + 2, ts: log.ts, commands }], log.state, 0, propose);
    dispatch.onProposed([{ index: log.index + 3, ts: log.ts, commands: [later] }], log.state, 0, propose);
    for (const command of [...commands, later]) log.must(command);
    dispatch.schedule(log.state, log.ts, 0, propose);
    for (const command of proposed) log.must(command);

    expect([t1, t2, t3].map((task) => log.task(task).state)).to.deep.equal(['pending', 'assigned', 'pending']);
  });

  it('leave the claims of an agent alone if they are repeated after it got them', () => {
    const log = new Log();
    log.must(registration({ concurrency: 2 }));
    const dispatch = new Dispatch(dispatchParts());
    dispatch.begin(log.state, 0);
    let asked = 0;
    const claim = (): void => {
      const question = { agent: a1, generation: 1, slots: 1, types: undefined, waitMs: 1000, applied: log.index } as const;
      dispatch.answer({ kind: 'claim', ...question }, nodeId('n2'), ++asked, log.state, 0, () => {});
    };
    const submit = (command: CommandOf<'SubmitTask'>): void => {
      const proposed: Command[] = [];
      const index = log.index + 1;
      dispatch.onProposed([{ index, ts: log.ts, commands: [command] }], log.state, 0, (more) => index + proposed.push(more));
      log.apply(command);
      for (const more of proposed) {
        log.must(more);
        if (more.op === 'AssignTasks') dispatch.onAssignApplied(more, log.state);
      }
    };

    claim();
    submit(submission({ task: t1 }));
    claim();
    submit(submission({ task: t1 }));
    submit(submission({ task: t2 }));

    expect([t1, t2].map((task) => log.task(task).state)).to.deep.equal(['assigned', 'assigned']);
  });
});

describe('node: leases at the leader', () => {
  const n1 = nodeId('n1');

  /** A leader with a task that its agent has started. `renew` returns the answer to a renewal. */
  function holder() {
    const log = new Log();
    log.must(registration());
    log.must(submission());
    const fence = log.assign();
    log.must({ op: 'StartTask', task: t1, fence });
    const dispatch = new Dispatch(dispatchParts());
    dispatch.begin(log.state, 0);
    const renew = (nowMs: number): Reply | undefined => {
      let answer: Reply | undefined;
      dispatch.answer({ kind: 'taskBeat', task: t1, fence, progress: undefined }, n1, 1, log.state, nowMs, (reply) => {
        answer = reply;
      });
      return answer;
    };
    return { log, dispatch, fence, renew };
  }

  it('a lease is not renewed once its end is proposed', () => {
    const { log, dispatch, renew } = holder();
    const proposed: Command[] = [];

    const before = renew(10_000);
    dispatch.maintain(log.state, log.ts, 21_000, (command) => (command.op === 'ExpireLeases' ? proposed.push(command) : undefined));
    const after = renew(21_000);

    expect(before?.kind).to.equal('taskBeat');
    expect(proposed).to.have.length(1);
    expect(after).to.have.nested.property('failure.code', 'stale_fence');
  });

  it('a lease counts from when its agent has the task, however long that was on its way', () => {
    const log = new Log();
    log.must(registration());
    log.must(submission({ leaseMs: 10_000 }));
    const fence = log.assign();
    const dispatch = new Dispatch(dispatchParts());
    dispatch.begin(log.state, 0);
    const ended = (nowMs: number): number => {
      let count = 0;
      dispatch.maintain(log.state, log.ts, nowMs, ({ op }) => (op === 'ExpireLeases' ? ++count : undefined));
      return count;
    };

    const received = { op: 'ReceiveTasks', tasks: [{ task: t1, fence }] } as const;
    dispatch.onProposed([{ index: log.index + 1, ts: log.ts, commands: [received] }], log.state, 9000, () => undefined);

    expect(ended(19_000)).to.equal(0);
    expect(ended(20_000)).to.equal(1);
  });

  it("the arrival of a task is a sign of life, because its worker counts the agent's time to live from it", () => {
    const log = new Log();
    log.must(registration({ ttlMs }));
    log.must(submission({ leaseMs: 10 * ttlMs }));
    const received = { op: 'ReceiveTasks', tasks: [{ task: t1, fence: log.assign() }] } as const;
    const liveness = new Liveness(n1, 0);
    const dispatch = new Dispatch(dispatchParts({ liveness }));
    dispatch.begin(log.state, 0);
    const downMs: number[] = [];

    for (let nowMs = tickMs; nowMs <= 2 * ttlMs; nowMs += tickMs) {
      liveness.listen(nowMs);
      if (nowMs === ttlMs / 2) dispatch.onProposed([{ index: log.index + 1, ts: log.ts, commands: [received] }], log.state, nowMs);
      dispatch.maintain(log.state, log.ts, nowMs, ({ op }) => (op === 'AgentsDown' ? downMs.push(nowMs) : undefined));
    }

    expect(downMs).to.deep.equal([1.5 * ttlMs]);
  });

  it('a lease goes on, and ends, if its task arrived just before the leader wanted to requeue it', () => {
    const log = new Log();
    log.must(registration());
    log.must(submission({ leaseMs: 10_000 }));
    const fence = log.assign();
    const dispatch = new Dispatch(dispatchParts({ links: { isReachable: () => false, mayDeliver: () => false } }));
    const proposed: Command[] = [];
    dispatch.begin(log.state, 0);

    dispatch.maintain(log.state, log.ts, 100, (command) => proposed.push(command));
    log.must({ op: 'ReceiveTasks', tasks: [{ task: t1, fence }] });
    for (const command of proposed) log.must(command);
    dispatch.maintain(log.state, log.ts, 11_000, (command) => proposed.push(command));

    expect(proposed.map(({ op }) => op)).to.deep.equal(['RequeueTasks', 'ExpireLeases']);
  });

  it('a new leader has a lease for a task that is being cancelled, and tells its agent', () => {
    const log = new Log();
    log.must(registration());
    log.must(submission({ task: t1 }));
    const fence = log.assign(t1);
    log.must({ op: 'StartTask', task: t1, fence });
    log.must({ op: 'CancelTask', task: t1 });
    const dispatch = new Dispatch(dispatchParts({}));
    const replies: unknown[] = [];

    dispatch.begin(log.state, 0);
    dispatch.answer({ kind: 'taskBeat', task: t1, fence, progress: undefined }, n1, 1, log.state, 0, (reply) => replies.push(reply));

    expect(replies[0]).to.include({ kind: 'taskBeat', cancelRequested: true });
  });

  it('a new leader requeues what a lost node was to deliver, unless the agent shows that it has it', () => {
    const log = new Log();
    log.must(registration());
    for (const task of [t1, t2, t3]) log.must(submission({ task }));
    const begun = log.assign(t1);
    const known = log.assign(t2);
    const unknown = log.assign(t3);
    log.must({ op: 'StartTask', task: t1, fence: begun });
    const dispatch = new Dispatch(dispatchParts({ links: { isReachable: () => false, mayDeliver: () => false } }));
    const proposed: Command[] = [];

    dispatch.begin(log.state, 0);
    dispatch.answer({ kind: 'taskBeat', task: t2, fence: known, progress: undefined }, n1, 1, log.state, 0, () => {});
    for (const nowMs of [100, 200]) dispatch.maintain(log.state, log.ts, nowMs, (command) => proposed.push(command));

    expect(proposed).to.deep.equal([{ op: 'RequeueTasks', tasks: [{ task: t3, fence: unknown, wasSent: false }] }]);
  });
});
