import { expect } from 'chai';
import { assert } from '../../../src/core/assert.ts';
import type { Answer } from '../../../src/core/errors.ts';
import { agentId, nodeId, taskId } from '../../../src/core/ids.ts';
import { Claims, type HandedTask, type ClaimRequest } from '../../../src/replica/work/claims.ts';
import { Deliveries } from '../../../src/replica/work/deliveries.ts';
import { Dispatch } from '../../../src/replica/work/dispatch.ts';
import { Liveness } from '../../../src/replica/work/liveness.ts';
import type { Command, CommandOf } from '../../../src/state/commands.ts';
import { maxReturns } from '../../../src/tasks/limits.ts';
import { decodeFrame, encodeFrame } from '../../../src/wire/frames.ts';
import type { Question, Reply } from '../../../src/wire/questions.ts';
import { a1, Log, registration, submission, t1, t2 } from '../../support/state/log.ts';
import { contextOf, dispatchParts } from '../support.ts';

const tickMs = 50;

interface Open {
  answer: Answer<readonly HandedTask[]> | undefined;
  readonly withdraw: () => void;
}

/** A leader with the agent `a1`: claims, dispatch and the log, without Raft. */
class Leader {
  readonly log = new Log();
  readonly #liveness = new Liveness(nodeId('n1'), 0);
  readonly #dispatch = new Dispatch(
    dispatchParts({ liveness: this.#liveness, pipeline: { add: (command) => this.#proposed.push(command), now: () => 0 } }),
  );
  readonly #context = contextOf({
    clock: { monotonicMs: () => this.nowMs, unixMs: () => this.log.ts },
    applier: this.log,
    defer: (job) => this.#deferred.push(job),
  });
  readonly #deliveries = new Deliveries(this.#context, { submit: (command) => this.#proposed.push(command) });
  readonly #claims = new Claims(this.#context, { ask: (question, done) => this.#answer(question, done) }, this.#deliveries);
  #proposed: Command[] = [];
  readonly #deferred: (() => void)[] = [];
  nowMs = 0;
  /** Called when an assignment is in the log and not applied yet. */
  onCommitted = (): void => {};

  constructor(concurrency: number, { isStarting = false } = {}) {
    if (!isStarting) this.#claims.begin();
    this.log.must(registration({ concurrency }));
    this.#dispatch.begin(this.log.state, 0);
  }

  /** Answers through a frame, as from another node. */
  #answer(asked: Question, done: (reply: Reply) => void): void {
    const frame = decodeFrame(7, encodeFrame(7, { kind: 'ask', questions: [{ id: 1, question: asked }] }));
    assert(typeof frame !== 'string' && frame.kind === 'ask', 'what a claim asks can be sent');
    const question = frame.questions[0]?.question;
    assert(question?.kind === 'claim', 'claims ask for nothing else');
    this.#dispatch.answer(question, nodeId('n1'), 1, this.log.state, this.nowMs, done);
  }

  get generation(): number {
    return this.log.state.registry.get(a1)?.generation ?? 0;
  }

  claim(request: Partial<ClaimRequest>): Open {
    const whole = { agent: a1, generation: this.generation, max: 1, waitMs: 30_000, types: undefined, ...request };
    const open: Pick<Open, 'answer'> = { answer: undefined };
    const withdraw = this.#claims.open(whole, (answer) => {
      open.answer = answer;
    });
    this.turn();
    return Object.assign(open, { withdraw });
  }

  /** The node has confirmed its first read since its start. */
  begin(): void {
    this.#claims.begin();
  }

  /** The answers with these tasks did not reach the agent. Without any: its connection is lost. */
  takeBack(...lost: readonly (readonly number[])[]): void {
    for (const fences of lost.length === 0 ? [undefined] : lost) this.#deliveries.takeBack(a1, fences);
    for (const job of this.#deferred.splice(0)) job();
    this.turn();
  }

  renew(fence: number, task = t1): { reply: Reply | undefined } {
    const open: { reply: Reply | undefined } = { reply: undefined };
    const question = { kind: 'taskBeat', task, fence, progress: undefined } as const;
    this.#dispatch.answer(question, nodeId('n1'), 1, this.log.state, this.nowMs, (reply) => {
      open.reply = reply;
    });
    return open;
  }

  /** Applies the proposed entries, which may cause more. */
  turn(): void {
    const propose = (command: Command): number => this.log.index + this.#proposed.push(command);
    this.#dispatch.schedule(this.log.state, this.log.ts, this.nowMs, propose);
    for (let command = this.#proposed.shift(); command !== undefined; command = this.#proposed.shift()) this.apply(command);
  }

  apply(command: Command): void {
    if (command.op === 'AssignTasks') this.onCommitted();
    this.log.events = [];
    this.log.must(command);
    const { state, events } = this.log;
    if (command.op === 'AssignTasks') this.#dispatch.onAssignApplied(command, state);
    this.#dispatch.onApplied(events, state, this.nowMs);
    this.#claims.onEvents(events);
    this.turn();
  }

  /** The leader assigns `t1` to a claim that has ended meanwhile. */
  assignWithoutClaim(): void {
    this.apply({ op: 'AssignTasks', assignments: [{ task: t1, agent: a1, generation: this.generation }], nodes: [this.#context.id] });
  }

  /** Advances the time, while the agent sends heartbeats. */
  wait(ms: number, { isNodeSlow = false } = {}): void {
    for (const endMs = this.nowMs + ms; this.nowMs < endMs;) {
      this.nowMs += tickMs;
      this.log.later(tickMs);
      this.#liveness.listen(this.nowMs);
      this.#liveness.beat(a1, this.generation, { atMs: this.nowMs });
      if (!isNodeSlow) this.#claims.onTick();
      this.#dispatch.maintain(this.log.state, this.log.ts, this.nowMs, (command) => this.log.index + this.#proposed.push(command));
      this.turn();
    }
  }
}

const tasksOf = ({ answer }: Open): readonly HandedTask[] => (answer?.ok === true ? answer.value : []);
const idsOf = (open: Open): readonly string[] | undefined =>
  open.answer === undefined ? undefined : tasksOf(open).map(({ taskId: id }) => id);

function claimsThatAsk(ask: (question: Question) => void): Claims {
  const claims = new Claims(contextOf(), { ask }, new Deliveries(contextOf(), { submit() {} }));
  claims.begin();
  return claims;
}

describe('node: claims', () => {
  it('assigns no further task once a claim has its text, and at least one', () => {
    const leader = new Leader(9);
    for (const [i, size] of [5000, 10, 600, 600, 10].entries())
      leader.apply(submission({ task: taskId(`t${i}`), payload: '1'.repeat(size) }));

    const answers = [1, 2, 3].map(() => leader.claim({ max: 9, maxText: 1000 }).answer);

    expect(answers.map((answer) => answer?.ok === true && answer.value.length)).to.deep.equal([1, 3, 1]);
  });

  it('weigh a limited amount of text for one entry, and assume the worst of further tasks', () => {
    const leader = new Leader(32);
    const claims = Array.from({ length: 8 }, () => leader.claim({ max: 4 }));
    const payload = JSON.stringify('x'.repeat(1_000_000));
    for (let k = 0; k < 32; k++) leader.log.must(submission({ task: taskId(`large${k}`), payload }));
    const assignments = Array.from({ length: 32 }, (_, k) => ({ task: taskId(`large${k}`), agent: a1, generation: leader.generation }));

    leader.apply({ op: 'AssignTasks', assignments, nodes: assignments.map(() => contextOf().id) });

    expect(claims.map((claim) => tasksOf(claim).length)).to.deep.equal([1, 1, 1, 1, 4, 4, 4, 4]);
  });

  it("look through an agent's tasks once for all that it gets together, however many claims it has", () => {
    const leader = new Leader(100);
    for (let i = 0; i < 20; i++) leader.apply(submission({ task: taskId(`t${i}`) }));
    for (let i = 0; i < 5; i++) leader.claim({ types: ['other'] });
    const { tasks } = leader.log.state;
    let looks = 0;
    const held = tasks.assignedTo.bind(tasks);
    tasks.assignedTo = (agent) => {
      looks++;
      return held(agent);
    };

    expect(idsOf(leader.claim({ max: 20 }))).to.have.length(20);
    expect(looks).to.equal(1);
  });

  it('ask for no tasks while the node may have to catch up: after its start, and after it was cut off', () => {
    const slots: number[] = [];
    const claims = claimsThatAsk((question) => question.kind === 'claim' && slots.push(question.slots));
    const open = () => claims.open({ agent: a1, generation: 1, max: 1, waitMs: 9000, types: undefined }, () => {});

    open();
    claims.failAll('no_quorum', '');
    slots.length = 0;
    open();
    claims.begin();

    expect(slots).to.deep.equal([0, 1]);
  });

  it("don't say that there is no task while the node may have to catch up", () => {
    const leader = new Leader(1, { isStarting: true });
    leader.apply(submission({}));

    const open = leader.claim({ waitMs: 0 });
    leader.wait(1000);
    const early = idsOf(open);
    leader.begin();
    leader.turn();

    expect([early, idsOf(open)]).to.deep.equal([undefined, [t1]]);
  });

  it('give no task that the node may have delivered before it was restarted, and requeue it', () => {
    const leader = new Leader(1, { isStarting: true });
    leader.apply(submission({}));
    const { generation } = leader;
    leader.apply({ op: 'AssignTasks', assignments: [{ task: t1, agent: a1, generation }], nodes: ['n1'] });
    const open = leader.claim({});
    const first = leader.log.state.tasks.get(t1)?.fence ?? 0;
    const early = idsOf(open);

    leader.begin();
    leader.wait(300);

    expect(first).to.be.greaterThan(0);
    expect(early).to.equal(undefined);
    expect(idsOf(open)).to.deep.equal([t1]);
    expect(tasksOf(open)[0]).to.include({ attempt: 1 });
    expect(tasksOf(open)[0]?.fence).to.be.greaterThan(first);
  });

  it('the open slots of a claim end with its answer: an agent that works gets nothing more until it asks again', () => {
    const leader = new Leader(4);
    leader.apply(submission({ task: t1, leaseMs: 300_000 }));

    const first = leader.claim({ max: 4 });
    leader.apply(submission({ task: t2 }));
    leader.wait(60_000);
    const untouched = leader.log.task(t2).toJSON();
    const second = leader.claim({ max: 3 });

    expect(idsOf(first)).to.deep.equal([t1]);
    expect(untouched).to.include({ state: 'pending', attempt: 0, fence: 0 });
    expect(idsOf(second)).to.deep.equal([t2]);
  });

  it('an answer is closed after some megabytes of payloads, and the next claim gets the rest', () => {
    const leader = new Leader(40);
    const payload = JSON.stringify('x'.repeat(250_000));
    for (let i = 0; i < 30; i++) leader.log.must(submission({ task: taskId(`t${i}`), payload }));

    const first = leader.claim({ max: 40 });
    const second = leader.claim({ max: 40 });
    leader.wait(200);

    expect(tasksOf(first)).to.have.length(17);
    expect(tasksOf(second)).to.have.length(13);
  });

  it('refuse more types of tasks than the leader can hear of, as their tasks would wait in spite of an open claim', () => {
    const leader = new Leader(4);
    const named = (from: number, to: number) => Array.from({ length: to - from }, (_, i) => `type-${from + i}`);

    const [first, second, third] = [named(0, 40), named(40, 80), named(30, 64)].map((types) => leader.claim({ types }));
    leader.apply(submission({ type: 'type-63' }));

    expect(first?.answer).to.equal(undefined);
    expect(second?.answer).to.have.nested.property('failure.detail').that.includes('name 80 types of tasks; the limit is 64');
    expect(third && idsOf(third)).to.deep.equal([t1]);
  });

  it('cost the same however many types the other claims of the agent name', () => {
    let reads = 0;
    const types = new Proxy(['work', 'other'], {
      get(names, property): unknown {
        if (property === Symbol.iterator) reads++;
        return Reflect.get(names, property);
      },
    });
    const claims = claimsThatAsk(() => {});

    for (let i = 0; i < 200; i++) claims.open({ agent: a1, generation: 1, max: 1, waitMs: 1000, types }, () => {});

    expect(reads).to.be.within(200, 2000);
  });

  it('bounds the claims of one agent, and the slots that a frame between nodes has to carry', () => {
    const slots: number[] = [];
    const refused: string[] = [];
    const claims = claimsThatAsk((question) => question.kind === 'claim' && slots.push(question.slots));

    const request = { agent: a1, generation: 1, max: 256, waitMs: 1000, types: undefined };
    for (let i = 0; i < 257; i++) claims.open(request, (answer) => !answer.ok && refused.push(answer.failure.code));

    expect(Math.max(...slots)).to.equal(10_000);
    expect(refused).to.deep.equal(['overloaded']);
  });

  it('an earlier claim of the agent still counts after the newest was answered', () => {
    const leader = new Leader(4);
    const first = leader.claim({ max: 1 });
    const second = leader.claim({ max: 1 });

    leader.apply(submission({ task: t1 }));
    leader.apply(submission({ task: t2 }));

    expect([idsOf(first), idsOf(second)]).to.deep.equal([[t2], [t1]]);
  });

  it('a task that waited for a claim comes with the time that is left, and with its whole lease', () => {
    const leader = new Leader(4);
    const open = [leader.claim({ types: ['other'] }), leader.claim({ types: ['work'] })];
    for (const task of [t1, t2]) leader.apply(submission({ task, type: 'work', deadlineMs: 20_000, leaseMs: 10_000 }));
    leader.wait(8000);

    const late = leader.claim({ types: ['work'] });
    leader.wait(8000);
    const renewal = leader.renew(tasksOf(late)[0]?.fence ?? 0, t2);

    expect(open.map(idsOf)).to.deep.equal([undefined, [t1]]);
    expect(tasksOf(late)[0]?.deadlineMs).to.be.within(11_000, 12_500);
    expect(renewal.reply?.kind, 'the lease began when the agent got the task').to.not.equal('failure');
  });

  it('a claim gets an empty answer when its wait is over', () => {
    const leader = new Leader(4);
    const open = leader.claim({ waitMs: 1000 });

    leader.wait(1000 + tickMs);
    leader.apply(submission({ task: t1 }));

    expect(idsOf(open)).to.deep.equal([]);
    expect(leader.log.task(t1)).to.include({ state: 'pending', fence: 0 });
  });

  it('the longest claim can be told at any reading of the clock', () => {
    const leader = new Leader(1);
    leader.nowMs = 8093.001;

    const open = leader.claim({ waitMs: 30_000 });
    leader.apply(submission({ task: t1 }));

    expect(leader.nowMs + 30_000 - leader.nowMs).to.be.above(30_000);
    expect(idsOf(open)).to.deep.equal([t1]);
  });

  it('a claim whose assignment was refused by the log still counts', () => {
    const leader = new Leader(1);
    const open = leader.claim({});
    leader.log.must(submission({ task: t1 }));
    leader.log.must({ op: 'CancelTask', task: t1 });

    const assigned: CommandOf<'AssignTasks'> = { op: 'AssignTasks', assignments: [{ task: t1, agent: a1, generation: leader.generation }] };
    leader.apply(assigned);
    leader.apply(submission({ task: taskId('t9') }));

    expect(idsOf(open)).to.deep.equal(['t9']);
  });

  it('open claims of an agent that was marked down end at once', () => {
    const leader = new Leader(1);
    const open = leader.claim({});

    leader.apply({ op: 'AgentsDown', agents: [{ agent: a1, generation: leader.generation }] });

    expect(open.answer).to.have.nested.property('failure.code', 'stale_generation');
  });
});

describe('replica: tasks that reach no agent', () => {
  it('go to the next claim at once and without an attempt if their claim ended while they were assigned', () => {
    const leader = new Leader(1);
    const first = leader.claim({});
    leader.onCommitted = first.withdraw;
    leader.apply(submission({ leaseMs: 3_600_000, maxAttempts: 1 }));
    const state = leader.log.task().state;

    const second = leader.claim({});
    leader.wait(200);

    expect([state, first.answer]).to.deep.equal(['assigned', undefined]);
    expect(tasksOf(second)).to.have.length(1).and.to.have.nested.property('0.attempt', 1);
    expect(leader.log.task().history.map(({ reason }) => reason)).to.include('undelivered');
  });

  it('lose no attempt by a short lease, however often their node is slow to notice that no claim takes them', () => {
    const leader = new Leader(1);
    leader.apply(submission({ leaseMs: 100, maxAttempts: 1 }));

    for (let round = 0; round <= maxReturns; round++) {
      leader.assignWithoutClaim();
      leader.wait(300, { isNodeSlow: true });
      leader.wait(tickMs);
    }

    expect(leader.log.task()).to.include({ state: 'pending', attempt: 0, releases: 0 });
  });

  it('go back if their agent never confirms them, and have only their own lease once it has', () => {
    const leader = new Leader(2);
    for (const task of [t1, t2]) leader.apply(submission({ task, leaseMs: 100 }));
    const [confirmed] = tasksOf(leader.claim({ max: 2 }));
    leader.renew(confirmed?.fence ?? 0);
    leader.turn();

    leader.wait(200);
    const early = [leader.log.task(t1).state, leader.log.task(t2).state];
    leader.wait(2000);

    expect([...early, leader.log.task(t2).state]).to.deep.equal(['pending', 'assigned', 'pending']);
  });

  it('go back if the answer was lost; those in other answers stay', () => {
    const leader = new Leader(2);
    for (const task of [t1, t2]) leader.apply(submission({ task, leaseMs: 3_600_000 }));
    const lost = leader.claim({});
    const kept = leader.claim({});

    leader.takeBack(tasksOf(lost).map(({ fence }) => fence));

    expect([idsOf(lost), idsOf(kept)]).to.deep.equal([[t1], [t2]]);
    expect([leader.log.task(t1).state, leader.log.task(t2).state]).to.deep.equal(['pending', 'assigned']);
  });

  it('go back in one entry, however many answers were lost', () => {
    const leader = new Leader(3);
    for (const task of [t1, t2]) leader.apply(submission({ task }));
    const lost = [leader.claim({}), leader.claim({})].map((claim) => tasksOf(claim).map(({ fence }) => fence));
    const before = leader.log.index;

    leader.takeBack(...lost);

    expect([leader.log.task(t1).state, leader.log.task(t2).state]).to.deep.equal(['pending', 'pending']);
    expect(leader.log.index).to.equal(before + 1);
  });

  it('stay with an agent that has begun, although the connection of its claim is lost', () => {
    const leader = new Leader(2);
    for (const task of [t1, t2]) leader.apply(submission({ task }));
    const [begun] = tasksOf(leader.claim({ max: 2 }));

    leader.renew(begun?.fence ?? 0);
    leader.turn();
    leader.takeBack();

    expect([leader.log.task(t1).state, leader.log.task(t2).state]).to.deep.equal(['running', 'pending']);
  });
});

describe('node: when an attempt begins', () => {
  it('with the first renewal, which is answered once the log says so', () => {
    const leader = new Leader(1);
    leader.apply(submission());
    const [task] = tasksOf(leader.claim({}));

    const given = leader.log.task().state;
    const renewal = leader.renew(task?.fence ?? 0);
    const early = renewal.reply;
    leader.turn();

    expect([given, early]).to.deep.equal(['assigned', undefined]);
    expect(renewal.reply).to.deep.equal({ kind: 'taskBeat', leaseMs: 10_000, cancelRequested: false });
    expect(leader.log.task()).to.include({ state: 'running', attempt: 1 });
  });

  it('a task that its agent never began goes back without an attempt, and is not renewed any more', () => {
    const leader = new Leader(1);
    leader.apply(submission({ maxAttempts: 1 }));
    const [task] = tasksOf(leader.claim({}));

    leader.wait(12_000);
    const renewal = leader.renew(task?.fence ?? 0);

    expect(leader.log.task()).to.include({ state: 'pending', attempt: 0 });
    expect(renewal.reply).to.have.nested.property('failure.code', 'stale_fence');
  });

  it('a task goes to its agent once, however often that claims', () => {
    const leader = new Leader(4);
    leader.apply(submission());

    const first = leader.claim({});
    const second = leader.claim({ waitMs: 1000 });
    leader.wait(2000);

    expect([idsOf(first), idsOf(second)]).to.deep.equal([[t1], []]);
  });
});

describe('node: what a leader knows of claims at other nodes', () => {
  const n2 = nodeId('n2');

  /** A leader that the test informs of claims directly. */
  function told(waitMs: number, applied: number) {
    const log = new Log();
    log.must(registration());
    const dispatch = new Dispatch(dispatchParts());
    log.events = [];
    dispatch.begin(log.state, 0);
    const generation = log.state.registry.get(a1)?.generation ?? 0;
    let asked = 0;
    const tell = (at: number, slots = 1, id = ++asked): void => {
      const claim = {
        kind: 'claim',
        agent: a1,
        generation,
        slots,
        types: undefined,
        waitMs: slots === 0 ? 0 : waitMs,
        applied: at,
      } as const;
      dispatch.answer(claim, n2, id, log.state, 0, () => {});
    };
    tell(applied);
    const assignmentsAt = (nowMs: number): number => {
      dispatch.onApplied(log.events.splice(0), log.state, nowMs);
      const proposed: Command[] = [];
      dispatch.schedule(log.state, log.ts, nowMs, (command) => log.index + proposed.push(command));
      for (const command of proposed) {
        log.must(command);
        if (command.op === 'AssignTasks') dispatch.onAssignApplied(command, log.state);
      }
      return proposed.length;
    };
    return { log, tell, assignmentsAt };
  }

  it('a claim ends with its time, also if its node has died', () => {
    const { log, assignmentsAt } = told(1000, 1);
    log.must(submission());

    expect(assignmentsAt(60_000)).to.equal(0);
  });

  it('a report that was overtaken by a newer one, or repeated after it, changes nothing', () => {
    const { log, tell, assignmentsAt } = told(30_000, 1);
    tell(1, 0, 12);
    tell(1, 1, 11);
    log.must(submission({ task: t1 }));
    const withdrawn = assignmentsAt(0);

    tell(1, 1, 14);
    tell(1, 0, 13);
    const open = assignmentsAt(0);

    expect([withdrawn, open]).to.deep.equal([0, 1]);
  });

  it('a new claim counts, although the leader hears of it together with the end of the one before', () => {
    const { log, tell, assignmentsAt } = told(30_000, 1);

    tell(1, 0);
    tell(1, 1);
    assignmentsAt(0);
    log.must(submission({ task: t1 }));

    expect(assignmentsAt(0)).to.equal(1);
  });

  it('reports of a node that has started again count, whatever their ids', () => {
    const { log, tell, assignmentsAt } = told(30_000, 1);
    tell(1, 0, 2 ** 40);
    log.must(submission({ task: t1 }));

    tell(1, 1, 2 ** 30);

    expect(assignmentsAt(0)).to.equal(1);
  });

  it('slots that were told before the newest assignment was applied there are not counted', () => {
    const { log, tell, assignmentsAt } = told(30_000, 1);
    log.must(submission({ task: t1 }));
    const first = assignmentsAt(0);
    log.must(submission({ task: t2 }));

    tell(1);
    const late = assignmentsAt(0);
    tell(log.index);
    const current = assignmentsAt(0);

    expect([first, late, current]).to.deep.equal([1, 0, 1]);
  });
});

describe('replica: claims of many agents', () => {
  it('a full node still takes the first claim of an agent', () => {
    const claims = claimsThatAsk(() => {});
    const refused: string[] = [];
    const claim = (name: string): void => {
      const request = { agent: agentId(name), generation: 1, max: 1, waitMs: 30_000, types: undefined };
      claims.open(request, () => refused.push(name));
    };

    for (let i = 0; i < 10_000; i++) claim(`greedy-${i % 50}`);
    for (const name of ['greedy-1', 'modest', 'modest']) claim(name);

    expect(refused).to.deep.equal(['greedy-1', 'modest']);
  });
});
