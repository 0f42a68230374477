import { expect } from 'chai';
import { agentId, taskId } from '../../src/core/ids.ts';
import { waitingIn } from '../../src/node/work/waiting.ts';
import { refusalOf } from '../../src/state/commands.ts';
import { agentReasonOf } from '../../src/tasks/gates/explain.ts';
import { approvalPayload } from '../../src/tasks/gates/approval.ts';
import { accountsOf } from '../../src/tasks/gates/budget.ts';
import { a1, a2, registration, tokenCreation } from '../support/state/log.ts';
import { settings, work, WorkLog } from '../support/state/work-log.ts';

const opening = (id: string, gate: 'after' | 'approval', open = true) =>
  ({ op: 'OpenGate', task: taskId(id), gate, open, who: 'kim', reason: 'fine' }) as const;

describe('state: the gate after', () => {
  it('opens with the last predecessor, and the turn of the task counts from then', () => {
    const log = new WorkLog();
    log.must({ op: 'SubmitTasks', tasks: [work('a'), work('b'), work('c', { after: ['a', 'b'] })] });
    const states = ['a', 'b'].map((id) => {
      log.later(1000);
      const before = [log.starts('c'), log.starts(id)];
      log.complete(id);
      return [...before, log.stateOf('c')];
    });

    expect(states).to.deep.equal([
      [false, true, 'blocked'],
      [false, true, 'pending'],
    ]);
    expect(log.task(taskId('c')).notBeforeTs).to.equal(log.ts);
  });

  it('takes all tasks of a command or none, and no task can name a later one', () => {
    const log = new WorkLog();

    expect(log.refusal({ op: 'SubmitTasks', tasks: [work('a'), work('b', { after: ['c'] }), work('c')] })).to.equal('unknown_task');
    expect(log.refusal(work('a', { after: ['a'] }))).to.equal('unknown_task');
    const after = Array.from({ length: 256 }, (_, i) => `t${i}`);
    const dense = Array.from({ length: 340 }, (_, i) => work(`t${i}`, i < 256 ? {} : { after }));
    expect(log.refusal({ op: 'SubmitTasks', tasks: dense })).to.equal('too_large');
    expect(log.state.tasks.size).to.equal(0);
  });

  it('waits, cancels or runs if a predecessor dies, and goes on when that is retried', () => {
    const log = new WorkLog();
    const ways = ['wait', 'cancel', 'run'] as const;
    log.submit('a');
    for (const afterFailure of ways) log.submit(afterFailure, { after: ['a'], afterFailure });
    log.submit('further', { after: ['cancel'], afterFailure: 'cancel' });
    log.starts('a');
    log.fail('a');
    for (const afterFailure of ways) log.submit(`late-${afterFailure}`, { after: ['a'], afterFailure });

    for (const prefix of ['', 'late-'])
      expect(ways.map((id) => log.stateOf(prefix + id))).to.deep.equal(['blocked', 'cancelled', 'pending']);
    expect(log.stateOf('further')).to.equal('cancelled');
    log.must({ op: 'RetryTask', task: taskId('a') });
    log.must({ op: 'RetryTask', task: taskId('cancel') });
    expect(ways.map((id) => log.stateOf(id))).to.deep.equal(['blocked', 'blocked', 'pending']);
    log.starts('a');
    log.complete('a');
    expect(ways.map((id) => log.stateOf(id))).to.deep.equal(['pending', 'pending', 'pending']);
  });

  it('passes an end on to 100 tasks at once and to the others with Ticks, also on a restored node', () => {
    const log = new WorkLog({ maxMovesPerTick: 20 });
    log.submit('a');
    for (let i = 0; i < 250; i++) log.submit(`t${i}`, { after: ['a'], afterFailure: 'cancel' });
    log.must({ op: 'CancelTask', task: taskId('a') });
    log.restore();

    expect([log.stateOf('t99'), log.stateOf('t100'), log.state.nextDueTs()]).to.deep.equal(['cancelled', 'blocked', 0]);
    expect(log.refusal({ op: 'RetryTask', task: taskId('a') })).to.equal('overloaded');
    log.tick();
    log.tick();
    expect(log.state.tasks.counts().blocked).to.equal(0);
    log.must({ op: 'RetryTask', task: taskId('a') });
  });

  it('keeps a predecessor for as long as an unfinished task names it, and no other task with it', () => {
    const log = new WorkLog({ retentionMs: 1000 });
    log.failNew('dead');
    for (const id of ['a', 'other']) log.submit(id);
    log.submit('b', { after: ['a', 'dead'] });
    for (const id of ['a', 'other']) if (log.starts(id)) log.complete(id);
    log.later(5000);
    log.restore();
    log.tick();

    expect([log.stateOf('a'), log.stateOf('other')]).to.deep.equal(['succeeded', undefined]);
    expect(log.refusal({ op: 'PurgeTask', task: taskId('dead') })).to.equal('wrong_state');
    log.must({ op: 'CancelTask', task: taskId('b') });
    log.tick();
    expect([log.stateOf('a'), log.state.tasks.liveText, log.state.tasks.graph.size]).to.deep.equal(['succeeded', 0, 0]);
    log.later(1000);
    log.tick();
    expect([log.stateOf('a'), log.stateOf('b')]).to.deep.equal([undefined, undefined]);
  });

  it('is opened by a person, and bounds the names of all tasks', () => {
    const log = new WorkLog({ maxEdges: 1 });
    log.submit('a');
    log.submit('b', { after: ['a'] });

    expect(log.refusal(work('c', { after: ['a'] }))).to.equal('overloaded');
    log.must(opening('b', 'after'));
    expect(log.starts('b')).to.equal(true);
  });
});

describe('state: the gate approval', () => {
  it('is opened by a person, whose words the history keeps, and is asked again after a retry', () => {
    const log = new WorkLog();
    log.submit('t', { approval: 'person' });
    expect([log.gatesOf('t'), log.starts('t')]).to.deep.equal([['approval'], false]);

    log.must(opening('t', 'approval'));
    expect(log.task(taskId('t')).history.at(-1)).to.include({ state: 'pending', reason: 'approved', note: 'kim: fine' });
    log.starts('t');
    log.fail('t');
    log.must({ op: 'RetryTask', task: taskId('t') });
    expect(log.stateOf('t')).to.equal('blocked');
    log.must(opening('t', 'approval', false));
    expect(log.task(taskId('t')).history.at(-1)).to.include({ state: 'cancelled', reason: 'rejected' });
  });

  it('by vote is opened by no person, and by no certificate from before a retry', () => {
    const log = new WorkLog();
    log.submit('t', { approval: 'vote' });
    const first = approvalPayload(log.task(taskId('t')));
    const enact = (payload: string) => {
      const approved = {
        kind: 'task-approve',
        subject: 'task:t',
        proposal: `p${log.index}`,
        proposer: 0,
        proposerSeq: log.index,
        epoch: 0,
      };
      return log.state.enact(++log.index, log.ts, { ...approved, payload, notAfterMs: Infinity } as never, log.events).ok;
    };

    expect(log.refusal(opening('t', 'approval'))).to.equal('certificate_required');
    log.must({ op: 'CancelTask', task: taskId('t') });
    log.must({ op: 'RetryTask', task: taskId('t') });
    expect([enact(first), enact(approvalPayload(log.task(taskId('t')))), log.stateOf('t')]).to.deep.equal([false, true, 'pending']);
  });
});

describe('state: the gate key', () => {
  it('lets one task of a queue hold a key, also while it is being cancelled', () => {
    const log = new WorkLog();
    log.must(settings('q', {}));
    for (const id of ['a', 'b']) log.submit(id, { key: 'site' });
    log.submit('elsewhere', { key: 'site', queue: 'q' });

    expect(['b', 'a', 'elsewhere'].map((id) => log.starts(id))).to.deep.equal([true, false, true]);
    log.must({ op: 'CancelTask', task: taskId('b') });
    log.restore();
    expect(log.starts('a')).to.equal(false);
    log.must({ op: 'CancelAck', ...log.holding('b') });
    expect(log.starts('a')).to.equal(true);
  });

  it('is free while a task waits for its retry, except for one that keeps the order', () => {
    const log = new WorkLog();
    log.submit('a', { key: 'k' });
    log.submit('ordered', { key: 'k', inOrder: true });
    log.submit('any', { key: 'k' });
    log.starts('a');
    log.fail('a', true);

    expect([log.gatesOf('ordered'), log.gatesOf('any')]).to.deep.equal([['key'], []]);
    log.must({ op: 'CancelTask', task: taskId('a') });
    expect(log.starts('ordered')).to.equal(true);
  });
});

describe('state: the gates of a queue', () => {
  const logWith = (patch: object, tasks = 10): WorkLog => {
    const log = new WorkLog();
    log.must(settings('default', patch));
    for (let i = 0; i < tasks; i++) log.submit(`t${i}`);
    return log;
  };
  /** Starts as many tasks as `apply` takes. */
  const startAll = (log: WorkLog): number => [...log.state.tasks].filter(({ id, state }) => state === 'pending' && log.starts(id)).length;
  const spentIn = (log: WorkLog): number => (accountsOf(log.state.queues.of({ queue: 'default' }), log.ts)[0]?.spent ?? 0) / 1e6;

  it('paused and running', () => {
    const log = logWith({ maxRunning: 2 });
    log.must(settings('default', {}, true));
    expect([startAll(log), log.gatesOf('t0')]).to.deep.equal([0, ['paused']]);

    log.must(settings('default', {}, false));
    expect([startAll(log), log.gatesOf('t9')]).to.deep.equal([2, ['running']]);
    log.complete('t0');
    expect(startAll(log)).to.equal(1);
  });

  it('rate: a burst and then one in each interval; neither a snapshot nor setting it again refills it', () => {
    const rate = { count: 2, perMs: 1000, burst: 3 };
    const log = logWith({ rate });
    expect(startAll(log)).to.equal(3);

    log.restore();
    log.must(settings('default', { rate }));
    const started = [499, 1, 1000].map((ms) => (log.later(ms), startAll(log)));
    expect(started).to.deep.equal([0, 1, 2]);
  });

  it('rate: a queue that had one start a day opens soon under a higher rate', () => {
    const log = logWith({ rate: { count: 1, perMs: 86_400_000 } });
    startAll(log);

    log.must(settings('default', { rate: { perMs: 1000 } }));
    log.later(1000);

    expect(startAll(log)).to.equal(1);
  });

  it('budget: reserves for each held task, adds only differences, and opens with the next period', () => {
    const log = logWith({ budget: { perMs: 86_400_000, units: { usd: { limit: 2, reserve: 0.5 } } } });
    expect(startAll(log)).to.equal(4);

    for (const usd of [0.3, 0.3, 0.1]) log.must({ op: 'ReportUsage', ...log.holding('t0'), usage: { usd, tokens: 5 } });
    log.complete('t0', { usd: 1.6 });
    log.complete('t0', { usd: 1.6 });
    for (const id of ['t1', 't2', 't3']) log.complete(id, { usd: 0 });
    expect([spentIn(log), startAll(log), log.changesOf('default').at(-1)]).to.deep.equal([1.6, 0, 'exhausted']);
    log.later(86_400_000);
    expect([spentIn(log), startAll(log)]).to.deep.equal([0, 4]);
  });

  it('budget: keeps what the present period has spent when it loses its period, and nothing of one that has ended', () => {
    const spent = [0, 86_400_000].map((ms) => {
      const log = logWith({ budget: { perMs: 86_400_000, units: { usd: { limit: 2 } } } }, 1);
      startAll(log);
      log.complete('t0', { usd: 2 });
      log.later(ms);
      log.must(settings('default', { budget: { perMs: null } }));
      return spentIn(log);
    });

    expect(spent).to.deep.equal([2, 0]);
  });

  it('budget: an attempt without a last report costs its reserve if it had begun, and nothing if not', () => {
    const log = logWith({ budget: { units: { usd: { limit: 20, reserve: 0.5 } } } }, 3);
    startAll(log);
    for (const id of ['t0', 't1']) log.begin(id);
    log.must({ op: 'ReportUsage', ...log.holding('t0'), usage: { usd: 0.2 } });
    log.must({ op: 'ReportUsage', ...log.holding('t1'), usage: { usd: 0.7 } });

    log.lose(['a1']);

    expect(spentIn(log)).to.equal(1.2);
  });

  it('outage: after 100 failures in a row one task is tried at a time, until one succeeds', () => {
    const log = logWith({}, 3);
    for (let i = 0; i < 100; i++) log.failNew(`f${i}`);
    log.restore();

    const started = [0, 10_000, 9999].map((ms) => (log.later(ms), startAll(log)));
    expect([started, log.gatesOf('t2')]).to.deep.equal([[0, 1, 0], ['outage']]);
    log.complete('t0');
    expect([startAll(log), log.changesOf('default')]).to.deep.equal([2, ['set', 'outage', 'recovered']]);
  });

  it('outage: it is listed for people also while a trial is due that no agent takes', () => {
    const log = logWith({}, 3);
    for (let i = 0; i < 100; i++) log.failNew(`f${i}`);

    log.later(10_000);

    expect(waitingIn(log.state, log.ts).items.map(({ gate }) => gate)).to.deep.equal(['outage']);
  });

  it('only plain work comes ahead of need', () => {
    const log = new WorkLog();
    log.join('a1', { concurrency: 1, ahead: 9 });
    log.must(settings('limited', { maxRunning: 99 }));
    for (const id of ['first', 'plain']) log.submit(id);
    log.submit('keyed', { key: 'k' });
    log.submit('limited', { queue: 'limited' });

    expect(['first', 'keyed', 'limited', 'plain'].map((id) => log.starts(id))).to.deep.equal([true, false, false, true]);
    log.submit('next');
    expect(agentReasonOf(log.state, log.task(taskId('next')), log.ts)[0]?.detail).to.equal('1 agent can do it: 1 full');
  });
});

describe('state: the gate agent', () => {
  const withBroken = (): WorkLog => {
    const log = new WorkLog();
    log.join('a2');
    for (let i = 0; i < 5; i++) log.failNew(`f${i}`);
    for (const id of ['x', 'y', 'z']) log.submit(id);
    return log;
  };

  it('a breaker opens after five failures, outlasts a registration, lets one trial through, and closes with a success', () => {
    const log = withBroken();
    log.join('a1');
    log.restore();
    expect([log.gatesOf('x', a1), log.gatesOf('x', a2)]).to.deep.equal([['agent'], []]);

    log.later(30_000);
    expect([log.starts('x'), log.starts('y')]).to.deep.equal([true, false]);
    log.complete('x');
    expect([log.starts('y'), log.starts('z')]).to.deep.equal([true, true]);
  });

  it('breakers are ignored while most agents that could take the task have an open one', () => {
    const log = withBroken();

    log.lose(['a2']);
    log.join('stranger', { queues: ['other'] });

    expect([log.gatesOf('x', a1), log.gatesOf('y', a1)]).to.deep.equal([[], []]);
  });

  it('an assignment passes a breaker that is in force only if the leader knew of it', () => {
    const log = withBroken();
    const assignments = [{ task: taskId('x'), agent: a1, generation: log.state.registry.get(a1)?.generation ?? 0 }];

    log.must({ op: 'AssignTasks', assignments });
    expect(log.stateOf('x')).to.equal('pending');
    log.must({ op: 'AssignTasks', assignments, knownBreakers: [a1] });
    expect(log.stateOf('x')).to.equal('assigned');
  });

  it('a breaker counts one bad task once, a lost agent once, and no failure that is not retryable', () => {
    const log = new WorkLog();
    log.submit('bad', { maxAttempts: 9, backoff: { baseMs: 0, factor: 1, maxMs: 0 } });
    for (let i = 0; i < 6; i++) if (log.starts('bad')) (log.fail('bad', true), log.tick());
    for (let i = 0; i < 9; i++) log.submit(`t${i}`);
    for (let i = 0; i < 9; i++) if (log.starts(`t${i}`) && i < 4) log.fail(`t${i}`);
    log.lose(['a1']);

    expect(log.state.registry.get(a1)?.breaker).to.include({ failures: 2, trialTs: undefined });
  });

  it('a breaker counts a lost agent once, also if its leases end one by one before it is down', () => {
    const log = new WorkLog();
    const ids = Array.from({ length: 9 }, (_, i) => `t${i}`);
    for (const id of ids) log.submit(id);
    for (const round of [1, 2]) {
      for (const id of ids) if (log.starts(id)) log.begin(id);
      for (const id of ids.slice(1)) log.must({ op: 'ExpireLeases', leases: [log.holding(id)] });
      log.lose(['a1']);
      log.join('a1', { concurrency: 1000 });

      expect(log.state.registry.get(a1)?.breaker).to.include({ failures: round, trialTs: undefined });
      // The same task would count once in a row.
      ids.reverse();
    }
  });

  it('no agent holds two tasks that were each lost twice while they ran', () => {
    const log = new WorkLog();
    for (const id of ['x', 'y']) log.submit(id);
    for (let round = 0; round < 2; round++) {
      for (const id of ['x', 'y']) if (log.starts(id)) log.begin(id);
      log.join('a1');
    }
    log.join('a2');
    log.submit('other');

    expect([log.starts('x'), log.starts('y'), log.starts('other'), log.starts('y', 'a2')]).to.deep.equal([true, false, true, true]);
  });

  it('what a draining agent returns, or still holds when its time is over, loses no attempt', () => {
    const log = new WorkLog();
    for (const id of ['returned', 'kept']) log.submit(id, { maxAttempts: 1 });
    for (const id of ['returned', 'kept']) if (log.starts(id)) log.begin(id);
    log.must({ op: 'DrainAgent', agent: a1, withinMs: 1000 });
    log.later(1000);

    log.must({ op: 'ReleaseTask', ...log.holding('returned') });
    log.must({ op: 'ExpireLeases', leases: [log.holding('kept')] });

    for (const id of ['returned', 'kept']) expect(log.task(taskId(id))).to.include({ state: 'pending', attempt: 0, releases: 0 });
  });

  it('a task whose node could send no byte of it loses nothing, however often that happens', () => {
    const log = new WorkLog();
    log.submit('t');

    for (let round = 0; round < 40; round++) if (log.starts('t')) log.must({ op: 'ReleaseTask', ...log.holding('t'), unsent: true });

    expect(log.task(taskId('t'))).to.include({ state: 'pending', attempt: 0, releases: 0 });
  });

  it('a node that could not send a task leaves it to an agent that has learned of it elsewhere, and has begun', () => {
    const states = [true, false].flatMap((unsent) => {
      const log = new WorkLog();
      const ids = ['assigned', 'running', 'cancelling'];
      log.join('a2', { concurrency: 3 });
      for (const id of ids) {
        log.submit(id);
        log.starts(id, 'a2');
        if (id !== 'assigned') log.begin(id);
      }
      log.must({ op: 'CancelTask', task: taskId('cancelling') });
      for (const id of ids) log.must({ op: 'ReleaseTask', ...log.holding(id), unsent });
      return ids.map((id) => log.stateOf(id)).join();
    });

    expect(states).to.deep.equal(['pending,running,cancelling', 'pending,running,cancelling']);
  });

  it('a release passes a task on to a capability or to one agent, in place of what it was passed to before', () => {
    const log = new WorkLog();
    log.join('a2', { capabilities: ['review'] });
    log.submit('t');
    const pass = (from: string, to: string) => {
      expect(log.starts('t', from), `${from} takes it`).to.equal(true);
      log.must({ op: 'ReleaseTask', ...log.holding('t'), to });
      log.restore();
      return [a1, a2].filter((agent) => log.gatesOf('t', agent).length === 0);
    };

    expect([pass('a1', 'review'), pass('a2', 'agent:a1'), pass('a1', 'review')]).to.deep.equal([[a2], [a1], [a2]]);
    log.must({ op: 'CancelTask', task: taskId('t') });
    log.must({ op: 'RetryTask', task: taskId('t') });
    expect(log.gatesOf('t', a1), 'a retry forgets it').to.deep.equal([]);
    expect(refusalOf({ op: 'ReleaseTask', ...log.holding('t'), to: 'agent:' }, 3)?.code).to.equal('invalid_argument');
  });

  it('a task that was passed to an agent that cannot do it is open to the others', () => {
    const log = new WorkLog();
    log.must(tokenCreation({ scopes: ['work'], swarm: 'one' }));
    log.applyBy('ci', registration({ agent: agentId('narrow'), capabilities: ['review'], swarms: ['one'] }));
    log.join('unskilled');
    log.join('a2', { capabilities: ['review'] });

    for (const heir of ['narrow', 'unskilled']) {
      log.submit(heir, { requires: ['review'] });
      log.starts(heir, 'a2');
      log.must({ op: 'ReleaseTask', ...log.holding(heir), to: `agent:${heir}` });

      expect(log.gatesOf(heir, a2), heir).to.deep.equal([]);
    }
  });

  it('a task that was passed to an agent is open to the others while that agent is a backup', () => {
    const log = new WorkLog();
    for (const id of ['first', 'second']) log.join(id, { group: 'g', role: 'primary' });
    log.submit('t');
    log.starts('t');
    log.must({ op: 'ReleaseTask', ...log.holding('t'), to: 'agent:first' });
    expect(log.gatesOf('t', a1)).to.deep.equal(['agent']);

    log.must({ op: 'MoveSeat', group: 'g', to: agentId('second'), fence: undefined });

    expect(log.starts('t')).to.equal(true);
  });

  it('a task that was passed to a free agent says that it waits for that one', () => {
    const log = new WorkLog();
    log.submit('t');
    log.starts('t');
    log.join('heir');

    log.must({ op: 'ReleaseTask', ...log.holding('t'), to: 'agent:heir' });

    expect(agentReasonOf(log.state, log.task(taskId('t')), log.ts).map(({ detail }) => detail)).to.deep.equal([
      'was passed to heir, and waits until it claims such a task',
    ]);
  });

  it('an agent takes one task out of turn, if its gates are open', () => {
    const log = new WorkLog();
    log.submit('question', { requires: ['person'] });
    log.join('kim', { capabilities: ['person'] });
    const taking = (agent: string) =>
      ({
        op: 'TakeTask',
        task: taskId('question'),
        agent: agentId(agent),
        generation: log.state.registry.get(agentId(agent))?.generation ?? 0,
      }) as const;

    expect(log.refusal(taking('a1'))).to.equal('wrong_state');
    log.must(taking('kim'));
    expect(log.task(taskId('question'))).to.include({ state: 'assigned', agent: 'kim' });
  });
});
