import { expect } from 'chai';
import { nodeId } from '../../src/core/ids.ts';
import type { Command } from '../../src/state/commands.ts';
import { taskOfDate } from '../../src/state/schedules.ts';
import { forNewCluster } from '../../src/state/snapshot/snapshot.ts';
import { ClusterState } from '../../src/state/state.ts';
import { foundingToken, maxRetiredIds } from '../../src/state/tokens.ts';
import { a1, a2, Log, registration, startTs, submission, t1, tokenCreation } from '../support/state/log.ts';

const idsIn = ({ tokens }: ClusterState): string[] => [...tokens.all()].map(({ id }) => id);

/** A log that has known these administrators from its beginning. */
function logWith(...ids: readonly string[]): Log {
  const log = new Log();
  for (const id of ids) log.state.tokens.put({ ...foundingToken('a'.repeat(64)), id });
  return log;
}

describe('state: tokens of clients', () => {
  it('are known by their id until they are revoked', () => {
    const log = new Log();

    log.applyBy('operator', tokenCreation({ keys: 'design/' }));

    expect(log.state.tokens.get('ci')).to.include({ creator: 'operator', keys: 'design/', endTs: undefined, index: 1 });
    expect(log.refusal(tokenCreation({ hash: 'b'.repeat(64) })), 'an id stands for one token').to.equal('id_conflict');
    expect(log.refusal(tokenCreation({ token: 'operator' })), 'it would have no limits').to.equal('invalid_argument');
    log.must({ op: 'RevokeToken', token: 'ci' });
    expect(idsIn(log.state)).to.deep.equal([]);
    expect(log.refusal({ op: 'RevokeToken', token: 'ci' })).to.equal('not_found');
  });

  for (const [version, left] of [
    [8, ['commands-0123456789ab']],
    [9, []],
  ] as const)
    it(`of a worker's commands ${left.length === 0 ? 'end' : "don't end"} with the worker's token in state version ${version}`, () => {
      const log = new Log({}, version);
      for (const id of ['worker', 'other']) log.state.tokens.put({ ...foundingToken('a'.repeat(64)), id });
      for (const token of ['commands-0123456789ab', 'commands-of-ci']) log.applyBy('worker', tokenCreation({ token }));
      log.applyBy('other', tokenCreation({ token: 'commands-ba9876543210' }));

      log.must({ op: 'RevokeToken', token: 'worker' });

      expect(idsIn(log.state)).to.deep.equal(['other', ...left, 'commands-of-ci', 'commands-ba9876543210']);
    });

  it("of a worker's commands expire with the worker's token at the latest", () => {
    const log = new Log();
    log.must(tokenCreation({ token: 'worker', scopes: ['admin'], ttlMs: 5_000 }));

    for (const token of ['commands-0123456789ab', 'ci']) log.applyBy('worker', tokenCreation({ token, ttlMs: 9_000 }));

    expect([...log.state.tokens.all()].map(({ endTs = 0 }) => endTs - startTs)).to.deep.equal([5_000, 5_000, 9_000]);
  });

  it('end all at once, so that a creation that is on its way comes too late', () => {
    const log = logWith('mine', 'stolen');

    log.applyBy('mine', { op: 'RevokeAllTokens' });

    expect(log.applyBy('stolen', tokenCreation())).to.have.nested.property('failure.code', 'unauthorized');
    expect(idsIn(log.state)).to.deep.equal([]);
  });

  it('never get the id of one that was revoked or has expired, also after a snapshot', () => {
    const log = new Log();
    log.must(tokenCreation());
    log.must(tokenCreation({ token: 'brief', ttlMs: 5_000 }));
    log.must({ op: 'RevokeToken', token: 'ci' });
    log.later(5_000);

    for (const token of ['ci', 'brief']) expect(log.refusal(tokenCreation({ token })), token).to.equal('id_conflict');
    expect([...ClusterState.restore(log.state.snapshot()).tokens.retired]).to.deep.equal(['ci', 'brief']);
  });

  it('are forgotten in the order in which they ended', () => {
    const { tokens } = new Log().state;

    for (let each = 0; each <= maxRetiredIds; each++) tokens.retire(`t${each}`);

    expect([tokens.retired.size, tokens.retired.has('t0'), tokens.retired.has('t1')]).to.deep.equal([maxRetiredIds, false, true]);
  });

  it("expire by the log's time, and the leader proposes a Tick for it", () => {
    const log = new Log();
    log.must(tokenCreation({ ttlMs: 5_000 }));
    log.must(tokenCreation({ token: 'lasting' }));

    expect(log.state.nextDueTs()).to.equal(startTs + 5_000);
    log.later(5_000);
    log.tick();

    expect(idsIn(log.state)).to.deep.equal(['lasting']);
  });

  it('are limited in number, without those that have expired', () => {
    const log = new Log({ maxTokens: 1 });
    log.must(tokenCreation({ ttlMs: 5_000 }));

    expect(log.refusal(tokenCreation({ token: 'next' }))).to.equal('overloaded');
    log.later(5_000);
    log.must(tokenCreation({ token: 'next' }));
  });

  it('are part of a snapshot, but not of the state of a new cluster, whose operator makes the first one', () => {
    const log = new Log();
    log.must(tokenCreation({ agents: 'reviewer-*', swarm: 'epic9', scopes: ['work', 'submit'], ttlMs: 5_000 }));

    const restored = ClusterState.restore(log.state.snapshot());
    const refounded = ClusterState.restore(forNewCluster(log.state.snapshot()));

    expect(restored.tokens.get('ci')).to.deep.equal(log.state.tokens.get('ci'));
    expect(idsIn(refounded)).to.deep.equal([]);
  });
});

describe('state: commands that tokens gave', () => {
  it('are named in histories, events and registrations, also after a snapshot', () => {
    const log = logWith('ci', 'worker');

    log.applyBy('ci', submission());
    log.applyBy('worker', registration());
    log.must({ op: 'CancelTask', task: t1 });

    expect(log.task().history).to.deep.equal([
      { index: 1, state: 'pending', by: 'ci' },
      { index: 3, state: 'cancelled', reason: 'client' },
    ]);
    expect(log.events.map(({ kind, by }) => [kind, by])).to.deep.equal([
      ['task', 'ci'],
      ['agent', 'worker'],
      ['task', undefined],
    ]);
    const restored = ClusterState.restore(log.state.snapshot());
    expect(restored.hash()).to.equal(log.state.hash());
    expect(restored.tasks.get(t1)?.history).to.deep.equal(log.task().history);
    expect(restored.registry.get(a1)?.by).to.equal('worker');
  });

  it('of one session are all of the token that opened it, and another gets a session of its own', () => {
    const log = logWith('ci', 'other');
    const opened = log.applyBy('ci', { op: 'OpenSession', nonce: 'n' });
    const session = opened.index;

    expect(log.applyBy('ci', { op: 'OpenSession', nonce: 'n' })).to.deep.include({ value: { kind: 'session', session } });
    const others = ['other', undefined].map((by) => log.applyBy(by, { op: 'OpenSession', nonce: 'n' }));
    expect(others.map(({ ok, index }) => [ok, index - session])).to.deep.equal([
      [true, 2],
      [true, 3],
    ]);
    log.applyIn(session, 1, 0, submission());

    expect(log.task().history[0]?.by).to.equal('ci');
    const restored = ClusterState.restore(log.state.snapshot());
    expect(restored.sessions.ownerOf(session)).to.equal('ci');
    expect(['ci', 'other', undefined, 'third'].map((by) => restored.sessions.knows('n', by))).to.deep.equal([true, true, true, false]);
    expect(restored.hash()).to.equal(log.state.hash());
  });

  it('change only what the token is for, whatever the node knew that passed them on', () => {
    const log = new Log();
    log.must(tokenCreation({ token: 'mine', scopes: ['work', 'submit'], agents: 'a2', swarm: 'one', keys: 'one/' }));
    log.must(tokenCreation({ token: 'theirs', scopes: ['work', 'submit'], swarm: 'two' }));
    log.applyBy('theirs', registration({ swarms: ['two'] }));
    log.applyBy('theirs', submission({ swarm: 'two' }));
    const fence = log.assign();
    const before = log.task();

    const foreign: Command[] = [
      { op: 'CompleteTask', task: t1, fence, result: '1' },
      { op: 'CancelTask', task: t1 },
      { op: 'DeregisterAgent', agent: a1, generation: undefined },
      { op: 'PutKey', key: 'two/k', value: 'v', ifVersion: undefined },
    ];
    for (const command of foreign) expect(log.applyBy('mine', command), command.op).to.have.nested.property('failure.code', 'forbidden');

    expect(log.task()).to.deep.equal(before);
    expect(log.applyBy('theirs', { op: 'CompleteTask', task: t1, fence, result: '1' })).to.include({ ok: true });
  });

  describe("for a task that another's agent has ended before it left", () => {
    const hidden = { code: 'wrong_state', detail: 'the task is no longer held under this fence' };
    const complete = (fence: number, result: string): Command => ({ op: 'CompleteTask', task: t1, fence, result });
    const fail = (fence: number): Command => ({ op: 'FailTask', task: t1, fence, error: 'no', retryable: false });

    function endedBy(report: (fence: number) => Command) {
      const log = new Log();
      for (const token of ['theirs', 'curious']) log.must(tokenCreation({ token, scopes: ['work'] }));
      log.applyBy('theirs', registration());
      log.must(submission());
      const fence = log.assign();
      log.applyBy('theirs', report(fence));
      log.applyBy('theirs', { op: 'DeregisterAgent', agent: a1, generation: undefined });
      return { log, fence };
    }

    it("don't tell whether a guess of its result is right", () => {
      const { log, fence } = endedBy((held) => complete(held, 'true'));

      for (const guess of ['true', 'false'])
        expect(log.applyBy('curious', complete(fence, guess)), guess)
          .to.have.property('failure')
          .that.includes(hidden);
      expect(log.applyBy('theirs', complete(fence, 'true'))).to.include({ ok: true });
    });

    it("don't tell its state, also under that agent's name", () => {
      const { log, fence } = endedBy(fail);

      const before = log.applyBy('curious', fail(fence));
      log.applyBy('curious', registration());

      for (const answer of [before, log.applyBy('curious', fail(fence))]) expect(answer).to.have.property('failure').that.includes(hidden);
    });
  });

  it('change nothing if the token was revoked while they were on their way', () => {
    const log = logWith('ci');
    log.must({ op: 'RevokeToken', token: 'ci' });

    expect(log.applyBy('ci', submission())).to.have.nested.property('failure.code', 'unauthorized');
  });

  it("can't join, and so rest, an account outside their swarm", () => {
    const log = new Log();
    log.must(tokenCreation({ scopes: ['work'], swarm: 'one' }));

    const results = ['team', 'one/team'].map((account) => log.applyBy('ci', registration({ swarms: ['one'], account })));

    expect(results.map(({ ok }) => ok)).to.deep.equal([false, true]);
  });

  it("can't take over an agent of another swarm", () => {
    const log = new Log();
    log.must(tokenCreation({ token: 'mine', scopes: ['work'], swarm: 'one' }));
    log.must(registration({ swarms: ['two'] }));
    log.must(registration({ agent: a2, swarms: ['one'] }));

    expect(log.applyBy('mine', registration({ swarms: ['one'] }))).to.have.nested.property('failure.code', 'forbidden');
    expect(log.applyBy('mine', registration({ agent: a2, swarms: ['one'] }))).to.include({ ok: true });
  });

  it("take over another's agent only once that is down, or its token is gone", () => {
    const log = new Log();
    for (const token of ['old', 'new']) log.must(tokenCreation({ token, scopes: ['work'] }));
    const { index: generation } = log.applyBy('old', registration());
    log.applyBy('old', registration({ agent: a2 }));

    expect(log.applyBy('new', registration())).to.have.nested.property('failure.code', 'forbidden');
    log.must({ op: 'AgentsDown', agents: [{ agent: a1, generation }] });
    expect(log.applyBy('new', registration()), 'down').to.include({ ok: true });
    log.must({ op: 'RevokeToken', token: 'old' });
    expect(log.applyBy('new', registration({ agent: a2 })), 'revoked').to.include({ ok: true });
  });

  it("can't push out the idempotency keys of others, also after a snapshot", () => {
    const limits = { maxIdempotencyKeys: 4 };
    const log = new Log(limits);
    for (const token of ['quiet', 'loud']) log.must(tokenCreation({ token, scopes: ['keys'] }));
    const command = { op: 'PutKey', key: 'k', value: 'v', ifVersion: undefined } as const;
    const put = (state: ClusterState, by: string, key: string) =>
      state.apply(state.index + 1, startTs, { session: 0, seq: 0, acked: 0, by, idempotencyKey: `${by}/${key}`, command }, []);
    const first = put(log.state, 'quiet', 'a');
    put(log.state, 'loud', 'a');
    const states = [log.state, ClusterState.restore(log.state.snapshot(), limits)];

    for (const state of states) for (const key of 'bcdefgh') put(state, 'loud', key);

    for (const state of states) expect([put(state, 'quiet', 'a'), state.idempotency.size]).to.deep.equal([first, 4]);
    expect(states[0]?.hash()).to.equal(states[1]?.hash());
  });

  it('have room for a whole batch of idempotency keys, if those of others are 10 minutes old', () => {
    const log = new Log({ maxIdempotencyKeys: 4 });
    for (const token of ['early', 'batch']) log.must(tokenCreation({ token, scopes: ['keys'] }));
    const { state } = log;
    const command = { op: 'PutKey', key: 'k', value: 'v', ifVersion: undefined } as const;
    const putAll = (by: string, ts: number) =>
      ['a', 'b', 'c', 'd'].map((key) =>
        state.apply(state.index + 1, ts, { session: 0, seq: 0, acked: 0, by, idempotencyKey: `${by}/${key}`, command }, []),
      );
    putAll('early', startTs);

    const first = putAll('batch', startTs + 600_000);

    expect(putAll('batch', startTs + 600_000)).to.deep.equal(first);
  });

  it("can't get past the rules by naming the queue default, if they are for one swarm", () => {
    const log = new Log();
    log.must(tokenCreation({ swarm: 'one' }));

    expect(log.applyBy('ci', submission({ swarm: 'one', queue: 'default' }))).to.have.nested.property('failure.code', 'forbidden');
    expect(log.applyBy('ci', submission({ swarm: 'one' }))).to.include({ ok: true });
  });

  it('need the scope approve to speak for a person whose token is gone', () => {
    const log = new Log();
    log.must(tokenCreation({ token: 'kim', scopes: ['work', 'approve'] }));
    log.must(tokenCreation({ token: 'worker', scopes: ['work'] }));
    log.must(submission({ requires: ['person'] }));
    const { index: generation } = log.applyBy('kim', registration({ capabilities: ['person'] }));
    log.must({ op: 'RevokeToken', token: 'kim' });

    const taken = log.applyBy('worker', { op: 'TakeTask', task: t1, agent: a1, generation });

    expect(taken).to.have.nested.property('failure.code', 'forbidden');
  });

  it('have idempotency keys of their own', () => {
    const log = logWith('ci', 'other');
    const put = { op: 'PutKey', key: 'k', value: 'v', ifVersion: undefined } as const;
    const [first, second] = ['ci', 'other'].map((by) => log.applyBy(by, { op: 'OpenSession', nonce: by }).index);

    const mine = log.applyIn(first ?? 0, 1, 0, put, 'key');
    const others = log.applyIn(second ?? 0, 1, 0, { ...put, value: 'w' }, 'key');
    const repeated = log.applyIn(first ?? 0, 2, 0, put, 'key');

    expect(others).to.include({ ok: true });
    expect(repeated).to.deep.equal(mine);
  });

  it("can't take the id of a schedule's next task, which would leave that date out", () => {
    const log = new Log();
    log.must(tokenCreation({ scopes: ['submit'], swarm: 'x' }));
    const tasks = [submission()];
    log.must({ op: 'PutSchedule', name: 'nightly', cron: '@daily', tz: 'UTC', overlap: 'skip', missed: 'last', tasks, nextTs: startTs });
    const take = (name: string) => log.applyBy('ci', submission({ task: taskOfDate(name, startTs), swarm: 'x' }));

    for (const name of ['nightly', '{nightly}']) expect(take(name), name).to.have.nested.property('failure.code', 'forbidden');
    expect(take('mine')).to.include({ ok: true });
  });
});

describe('state: invitations', () => {
  const invitation = '1'.repeat(64);
  const second = '2'.repeat(64);
  const joinHash = '3'.repeat(64);
  const admission = {
    op: 'AdmitMachine',
    machine: 'desk',
    token: 'desk',
    hash: 'd'.repeat(64),
    scopes: ['work'],
    invitation,
    joinHash,
  } as const;

  it('admit one machine, which may repeat its request and gets one join token', () => {
    const log = new Log();
    for (const hash of [invitation, second]) log.must({ op: 'PutJoinToken', hash, ttlMs: 3_600_000 });

    log.must(admission);
    expect(log.state.members.useToken(joinHash, startTs)).to.equal(true);
    log.must(admission);

    expect(log.refusal({ ...admission, machine: 'attic', token: 'attic' })).to.equal('token_refused');
    expect(log.refusal({ ...admission, token: 'desk.2', invitation: second })).to.equal('id_conflict');
    expect([...log.state.members.tokens()].map(([hash]) => hash)).to.deep.equal([second]);
    expect(log.state.tokens.ofMachine('desk').map(({ id }) => id)).to.deep.equal(['desk']);
  });

  const joining = (name: string) =>
    ({ op: 'JoinMember', tokenHash: joinHash, member: { nodeId: nodeId('n9'), name, http: '', peer: '', promote: false } }) as const;

  function admitted(): Log {
    const log = new Log();
    log.must({ op: 'PutJoinToken', hash: invitation, ttlMs: 3_600_000 });
    log.must({ ...admission, scopes: ['admin'] });
    return log;
  }

  it('give a join token that admits only the node of that machine', () => {
    const log = admitted();

    expect(log.refusal(joining('attic'))).to.equal('token_refused');
    log.must(joining('desk'));
  });

  for (const end of [{ op: 'RevokeMachine', machine: 'desk' }, { op: 'RevokeToken', token: 'desk' }, { op: 'RevokeAllTokens' }] as const)
    it(`give a join token that ends with the machine: ${end.op}`, () => {
      const log = admitted();

      log.must(end);

      expect(log.refusal(joining('desk'))).to.equal('token_refused');
    });

  it('end with the machine that has made them, as its tokens and their tokens do, and no others', () => {
    const log = admitted();
    log.applyBy('desk', tokenCreation({ token: 'child', scopes: ['admin'] }));
    log.applyBy('child', tokenCreation({ token: 'grandchild' }));
    log.applyBy('child', { op: 'PutJoinToken', hash: 'made', ttlMs: 3_600_000 });
    log.must({ op: 'RevokeToken', token: 'child' });
    log.must(tokenCreation({ token: 'other' }));
    log.must({ op: 'PutJoinToken', hash: second, ttlMs: 3_600_000 });

    log.must({ op: 'RevokeMachine', machine: 'desk' });

    expect([...log.state.tokens.all()].map(({ id }) => id)).to.deep.equal(['other']);
    expect([...log.state.members.tokens()].map(([hash]) => hash)).to.deep.equal([second]);
  });
});

describe('state: a landing', () => {
  it('needs the scope approve and a worker that can land, also if it is written by hand or retried', () => {
    const log = new Log();
    log.must(tokenCreation({ token: 'author', scopes: ['submit'] }));
    log.must(tokenCreation({ token: 'reviewer', scopes: ['submit', 'approve'] }));
    const landing = submission({ task: t1, type: 'quorate.land', requires: [] });

    expect(log.applyBy('author', landing)).to.have.nested.property('failure.code', 'forbidden');
    log.applyBy('reviewer', landing);

    expect(log.state.tasks.get(t1)?.requires).to.deep.equal(['quorate.landing']);
    log.must({ op: 'CancelTask', task: t1 });
    expect(log.applyBy('author', { op: 'RetryTask', task: t1 })).to.have.nested.property('failure.code', 'forbidden');
    expect(log.applyBy('reviewer', { op: 'RetryTask', task: t1 })).to.include({ ok: true });
  });
});
