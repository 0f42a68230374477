import { expect } from 'chai';
import type { AgentId } from '../../src/core/ids.ts';
import { type CommandOf, refusalOf } from '../../src/state/commands.ts';
import { forNewCluster, tellsSecret } from '../../src/state/snapshot/snapshot.ts';
import { ClusterState } from '../../src/state/state.ts';
import { skipAhead } from '../../src/state/successor.ts';
import type { StateLimits } from '../../src/tasks/limits.ts';
import { fenceOf } from '../../src/tasks/task.ts';
import { a1, a2, a3, Log, registration, tokenCreation } from '../support/state/log.ts';

type Send = CommandOf<'SendMessage'>;
type Reserve = CommandOf<'ReservePaths'>;

/** `a1` and `a2` are in the swarm `red`, and `a3` is in none. */
function team(limits: Partial<StateLimits> = {}, version?: number): Log {
  const log = new Log(limits, version);
  for (const agent of [a1, a2, a3]) log.must(registration({ agent, swarms: agent === a3 ? [] : ['red'] }));
  return log;
}

const message = (fields: Partial<Send> = {}): Send => ({
  op: 'SendMessage',
  kind: 'agent',
  to: a1,
  from: undefined,
  text: 'hello',
  task: undefined,
  ...fields,
});
const textsOf = (log: Log, agent: AgentId): string[] => log.state.messages.unreadOf(agent).map(({ text }) => text);
const generationOf = (log: Log, agent: AgentId): number => log.state.registry.get(agent)?.generation ?? 0;

const wish = (log: Log, agent: AgentId, path: string, fields: Partial<Reserve> = {}): Reserve => ({
  op: 'ReservePaths',
  agent,
  generation: generationOf(log, agent),
  paths: [path],
  ttlMs: 60_000,
  isShared: false,
  why: undefined,
  ...fields,
});

/** The fence under which the agent has the pattern afterwards. */
function reserve(log: Log, agent: AgentId, path: string, fields: Partial<Reserve> = {}): number | undefined {
  log.must(wish(log, agent, path, fields));
  return log.state.reservations.of(agent).get(path)?.fence;
}

describe('state: messages', () => {
  it('wait until they are read, also while their agent is gone', () => {
    const log = team();
    for (const text of ['one', 'two']) log.must(message({ text }));
    const first = log.index - 1;
    log.must({ op: 'DeregisterAgent', agent: a1 });
    expect(log.refusal(message())).to.equal('unknown_agent');
    log.must(registration());

    log.must({ op: 'ReadMessages', agent: a1, upTo: first });

    expect(textsOf(log, a1)).to.deep.equal(['two']);
  });

  it('reach all of a swarm but their sender, and keep their room until the last has read them', () => {
    const log = team();
    log.must(message({ kind: 'swarm', to: 'red', from: a1, text: 'of a1' }));
    log.must(message({ kind: 'swarm', to: 'red', text: 'to both' }));
    expect([a1, a2, a3].map((agent) => textsOf(log, agent))).to.deep.equal([['to both'], ['of a1', 'to both'], []]);
    expect(log.refusal(message({ kind: 'swarm', to: 'blue' }))).to.equal('not_found');

    log.must({ op: 'ReadMessages', agent: a2, upTo: log.index });
    expect(log.state.messages.room).to.be.above(0);
    log.must({ op: 'ReadMessages', agent: a1, upTo: log.index });

    expect(log.state.messages.room).to.equal(0);
  });

  it('are 100 for each agent; further ones are refused until it reads', () => {
    const log = team();

    const results = Array.from({ length: 121 }, (_, i) => log.apply(message({ text: `${i}` })));

    expect(results.findIndex(({ ok }) => !ok)).to.equal(100);
    expect(results.at(-1)).to.nested.include({ 'failure.code': 'overloaded' });
    expect(textsOf(log, a1)).to.deep.equal(Array.from({ length: 100 }, (_, i) => `${i}`));
    log.must({ op: 'ReadMessages', agent: a1, upTo: results[0]?.index ?? 0 });
    expect(log.apply(message()).ok).to.equal(true);
  });

  it('of a swarm reach the agents that have room, and name the others', () => {
    const log = team({ maxUnread: 1 });
    log.must(message({ text: 'first' }));

    const some = log.apply(message({ kind: 'swarm', to: 'red', text: 'second' }));
    const none = log.apply(message({ kind: 'swarm', to: 'red', text: 'third' }));

    expect(some).to.deep.include({ value: { kind: 'sent', full: [a1] } });
    expect(none).to.nested.include({ 'failure.code': 'overloaded' });
    expect([textsOf(log, a1), textsOf(log, a2)]).to.deep.equal([['first'], ['second']]);
    expect(log.state.messages.mailboxOf(a1).dropped).to.equal(1);
  });

  it('drop the oldest before state version 10; the dropped ones are counted until the agent reads', () => {
    const log = team({}, 9);
    for (let i = 1; i <= 103; i++) log.must(message({ text: `${i}` }));

    expect(textsOf(log, a1)).to.have.length(100).and.to.include('4').and.not.include('3');
    expect(log.events.at(-1)).to.include({ kind: 'message', agent: a1, number: log.index, dropped: 3 });
    log.must({ op: 'ReadMessages', agent: a1, upTo: 0 });
    expect(log.state.messages.mailboxOf(a1).dropped).to.equal(3);
    log.must({ op: 'ReadMessages', agent: a1, upTo: log.index - 5 });
    expect(log.state.messages.mailboxOf(a1).dropped).to.equal(0);
  });

  it('of one sender leave room for those of others, until the cluster has none', () => {
    const log = team({ maxSenderText: 2000, maxMessageText: 4000 });
    const text = 'x'.repeat(1000);
    log.must(message({ from: a2, text }));

    expect(log.refusal(message({ from: a2, text }))).to.equal('overloaded');
    log.must(message({ from: a3, text }));
    expect(log.refusal(message({ text }))).to.equal('overloaded');
  });

  it('are dropped after a week', () => {
    const log = team();
    log.must(message());
    log.ts = log.state.nextDueTs() ?? 0;

    log.tick();

    expect(log.state.messages.mailboxOf(a1)).to.deep.equal({ numbers: [], dropped: 1 });
    expect([log.state.messages.room, log.state.nextDueTs()]).to.deep.equal([0, undefined]);
  });
});

describe('state: reservations', () => {
  for (const [held, wanted, conflicts] of [
    ['lib/**', 'lib/a.ts', true],
    ['lib/a', 'lib/a/b.ts', true],
    ['lib/a', './lib//a/', true],
    ['lib/a*', 'lib/ab.ts', true],
    ['lib/*.ts', 'lib/*.md', true],
    ['**/*.md', 'bin/x', true],
    ['.', 'bin/x', true],
    ['lib\\a.ts', 'lib/{a,b}.ts', true],
    ['lib/a', 'lib/ab.ts', false],
    ['lib/a.ts', 'lib/a.tsx', false],
    ['lib/**', 'library/**', false],
  ] as const)
    it(`${held} and ${wanted} ${conflicts ? 'conflict' : "don't conflict"}, in either order`, () => {
      const areRefused = [[held, wanted] as const, [wanted, held] as const].map(([first, second]) => {
        const log = team();
        reserve(log, a1, first);
        return reserve(log, a2, second) === undefined;
      });

      expect(areRefused).to.deep.equal([conflicts, conflicts]);
    });

  it('may be shared, and become exclusive under a new fence once the others have left', () => {
    const log = team();
    const [first = 0, second = 0] = [a1, a2].map((agent) => reserve(log, agent, 'f', { isShared: true }));
    expect(second).to.be.above(first);
    expect([reserve(log, a3, 'f'), reserve(log, a1, 'f')]).to.deep.equal([undefined, first]);

    log.must({ op: 'ReleaseReservation', fence: second });

    expect(reserve(log, a1, 'f')).to.be.above(second);
    expect(log.refusal({ op: 'ReleaseReservation', fence: first })).to.equal('not_found');
  });

  it('get a fence above those of the old cluster when they are renewed after a recovery, and keep that one', () => {
    const log = team();
    const fence = reserve(log, a1, 'f') ?? 0;
    log.index = skipAhead(log.state, log.index, { unixMs: log.ts });

    const renewed = reserve(log, a1, 'f');

    expect(renewed).to.equal(fenceOf(log.index, 0));
    expect(log.state.reservations.get(fence)).to.equal(undefined);
    expect(reserve(log, a1, 'f')).to.equal(renewed);
  });

  it('keep their fence when they are renewed, and expire', () => {
    const log = team();
    const fence = reserve(log, a1, 'f') ?? 0;
    log.later(50_000);
    expect(reserve(log, a1, 'f')).to.equal(fence);
    expect(log.state.nextDueTs()).to.equal(log.ts + 60_000);
    log.later(59_999);
    expect(reserve(log, a2, 'f')).to.equal(undefined);

    log.later(1);
    log.tick();

    expect(log.events.at(-1)).to.include({ kind: 'reservation', change: 'expired', fence });
    expect(reserve(log, a2, 'f')).to.be.above(fence);
  });

  for (const how of ['down', 'deregistered', 'replaced'] as const)
    it(`end when their agent is ${how}, and it gets no more`, () => {
      const log = team();
      const again = wish(log, a1, 'f');
      log.must(again);

      if (how === 'down') log.must({ op: 'AgentsDown', agents: [{ agent: a1, generation: again.generation }] });
      else log.must(how === 'replaced' ? registration() : { op: 'DeregisterAgent', agent: a1 });

      expect(log.state.reservations.size).to.equal(0);
      expect(log.refusal(again)).to.equal(how === 'deregistered' ? 'unknown_agent' : 'stale_generation');
    });

  it('are limited for each agent and for all, but not their renewals', () => {
    const log = team({ maxOwnReservations: 1, maxReservations: 2 });
    reserve(log, a1, 'f');
    expect(log.refusal(wish(log, a1, 'g'))).to.equal('overloaded');
    reserve(log, a2, 'g');
    expect(log.refusal(wish(log, a3, 'h'))).to.equal('overloaded');
    expect(reserve(log, a1, 'f')).to.be.a('number');
  });
});

describe('state: version 4', () => {
  it('checks the rights of tokens again when it applies their commands', () => {
    const log = team();
    log.must(tokenCreation({ token: 'one', scopes: ['submit', 'work'], swarm: 'red' }));
    log.must(tokenCreation({ token: 'two', scopes: ['submit', 'work'] }));
    log.applyBy('one', registration({ swarms: ['red'] }));
    const fence = reserve(log, a1, 'f') ?? 0;
    const own = [
      message({ from: a1 }),
      wish(log, a1, 'g'),
      { op: 'ReadMessages', agent: a1, upTo: 0 },
      { op: 'ReleaseReservation', fence },
    ] as const;

    for (const command of own) expect(log.applyBy('two', command), command.op).to.nested.include({ 'failure.code': 'forbidden' });
    for (const command of own) expect(log.applyBy('one', command), command.op).to.include({ ok: true });
    for (const command of [message({ to: a3 }), message({ kind: 'swarm', to: 'blue' }), message({ from: a2 })])
      expect(log.applyBy('one', command)).to.nested.include({ 'failure.code': 'forbidden' });
  });

  it('gives soft agents, and no others, up to 15 minutes', () => {
    const log = new Log();
    const patient = registration({ ttlMs: 900_000, soft: true });

    log.must(patient);

    expect(log.refusal(registration({ ttlMs: 300_001 }))).to.equal('invalid_argument');
    expect(refusalOf({ ...patient, ttlMs: 900_001 }, 4)?.code).to.equal('invalid_argument');
    for (const command of [patient, message(), wish(log, a1, 'f')]) expect(refusalOf(command, 3)?.code).to.equal('upgrade_unfinished');
  });

  it('keeps the first handle key in snapshots, but not in downloads or for a new cluster', () => {
    const log = new Log();
    for (const digit of ['1', '2']) log.must({ op: 'PutHandleKey', hex: digit.repeat(64) });
    const records = [...log.state.snapshot()];

    expect(ClusterState.restore(records).handleKey).to.deep.equal(new Uint8Array(32).fill(0x11));
    expect(JSON.stringify(records.filter((record) => !tellsSecret(record)))).not.to.include('1111');
    expect(ClusterState.restore(forNewCluster(records)).handleKey).to.equal(undefined);
  });
});
