import { expect } from 'chai';
import { cellRefusal } from '../../src/state/cells.ts';
import type { CommandOf } from '../../src/state/commands.ts';
import { forNewCluster } from '../../src/state/snapshot/snapshot.ts';
import { ClusterState } from '../../src/state/state.ts';
import { skipAhead } from '../../src/state/successor.ts';
import { Log, tokenCreation } from '../support/state/log.ts';

const idOf = (owner: string): string => owner.repeat(16);

const take = (owner: string, fields: Partial<CommandOf<'TakeTicket'>> = {}): CommandOf<'TakeTicket'> => ({
  op: 'TakeTicket',
  lock: 'deploy',
  ticket: idOf(owner),
  slots: 1,
  ttlMs: 30_000,
  queues: true,
  owner,
  value: undefined,
  ...fields,
});
const giveBack = (owner: string): CommandOf<'ReturnTicket'> => ({ op: 'ReturnTicket', lock: 'deploy', ticket: idOf(owner) });
const put = (fence: number): CommandOf<'PutKey'> => ({
  op: 'PutKey',
  key: 'k',
  value: `${fence}`,
  ifVersion: undefined,
  ifHeld: { name: 'deploy', fence },
});

function lineOf(owners: string, slots = 1, log = new Log()): Log {
  for (const owner of owners) log.must(take(owner, { slots }));
  return log;
}

const ticketOf = (log: Log, owner: string) => log.state.locks.ticketOf('deploy', idOf(owner)) ?? expect.fail(`${owner} has no ticket`);
const fenceOf = (log: Log, owner: string): number => ticketOf(log, owner).fence ?? expect.fail(`${owner} waits`);
const expire = (log: Log, owners: string) =>
  log.must({ op: 'ExpireTickets', expired: Array.from(owners, (owner) => ({ number: ticketOf(log, owner).number })) });
const grantsIn = ({ events }: Log) => events.flatMap((event) => (event.kind === 'lock' && event.change === 'granted' ? event : []));
const granted = (log: Log): string =>
  grantsIn(log)
    .map(({ owner }) => owner)
    .join('');

const breakUpTo = (upToFence: number): CommandOf<'BreakLock'> => ({ op: 'BreakLock', lock: 'deploy', upToFence });

describe('state: locks that are taken away or kept', () => {
  it("refuse a broken holder's fence at once, and pass on when its ticket ends; a late copy spares the successor", () => {
    const log = lineOf('abc', 2);
    const fence = fenceOf(log, 'b');

    log.must(breakUpTo(fence));
    expect([log.apply(put(fence)).ok, granted(log)]).to.deep.equal([false, 'ab']);
    expire(log, 'a');
    log.must(breakUpTo(fence));

    expect([log.apply(put(fenceOf(log, 'c'))).ok, ticketOf(log, 'b').ended]).to.deep.equal([true, 'broken']);
  });

  for (const [how, end] of [
    ['a release', (log: Log) => log.must(giveBack('a'))],
    ['an expiry', (log: Log) => expire(log, 'a')],
  ] as const)
    it(`stay taken after ${how} until holdMs after the grant, without a valid fence`, () => {
      const log = lineOf('z');
      log.must(take('a', { holdMs: 5000 }));
      log.ts += 60_000;
      log.must(giveBack('z'));
      lineOf('b', 1, log);

      end(log);
      log.ts += 4999;
      expire(log, 'a');
      expect([log.apply(put(fenceOf(log, 'a'))).ok, granted(log)]).to.deep.equal([false, 'za']);
      log.ts += 1;
      expire(log, 'a');

      expect(granted(log)).to.equal('zab');
    });

  it('are kept neither for a waiter that leaves, nor after a break', () => {
    const log = new Log();
    for (const owner of 'abcd') log.must(take(owner, { holdMs: 5000 }));

    for (const owner of 'ba') log.must(giveBack(owner));
    log.must(breakUpTo(fenceOf(log, 'a')));
    log.must(breakUpTo(fenceOf(log, 'c')));
    log.must(giveBack('c'));

    expect(granted(log)).to.equal('acd');
  });

  for (const [version, end, expected] of [
    [9, 'revoked', 'ac'],
    [9, 'expired', 'ac'],
    [8, 'revoked', 'ab'],
  ] as const)
    it(`go to ${expected} if the token of the holder a and the waiter b is ${end} in state version ${version}`, () => {
      const log = new Log({}, version);
      log.must(tokenCreation({ scopes: ['work'], ttlMs: 60_000 }));
      for (const owner of 'ab') log.applyBy('ci', take(owner));
      lineOf('c', 1, log);

      if (end === 'expired') log.ts += 60_000;
      log.must(end === 'revoked' ? { op: 'RevokeToken', token: 'ci' } : { op: 'Tick' });
      expect(granted(log)).to.equal('a');
      expire(log, 'a');

      expect(granted(log)).to.equal(expected);
    });
});

describe('state: locks', () => {
  it('go to their waiters in the order of arrival, one for each release, under rising fences', () => {
    const log = lineOf('abcd');
    log.must(giveBack('c'));
    expect(granted(log)).to.equal('a');

    log.must(giveBack('a'));
    expect(granted(log)).to.equal('ab');
    for (const owner of 'bd') log.must(giveBack(owner));
    expect(log.state.locks.all()).to.deep.equal([]);
    lineOf('e', 1, log);

    const fences = grantsIn(log).map(({ fence = 0 }) => fence);
    expect(granted(log)).to.equal('abde');
    expect(fences).to.deep.equal([...new Set(fences)].toSorted((a, b) => a - b));
  });

  it('have as many holders as slots, and give two slots that one command frees different fences', () => {
    const log = lineOf('abcde', 2);
    expect(granted(log)).to.equal('ab');

    expire(log, 'ab');

    expect(granted(log)).to.equal('abcd');
    expect(fenceOf(log, 'd')).to.be.above(fenceOf(log, 'c'));
  });

  it('go to no waiter that expires together with the holder', () => {
    const log = lineOf('abc');

    expire(log, 'ab');

    expect(granted(log)).to.equal('ac');
  });

  it('refuse other slots only while they are in use', () => {
    const log = lineOf('a', 2);
    expect(log.apply(take('b'))).to.nested.include({ 'failure.code': 'invalid_argument', 'failure.data.slots': 2 });

    log.must(giveBack('a'));

    expect(log.must(take('b')))
      .to.have.property('fence')
      .that.is.a('number');
  });

  it('are only tried by a client that does not queue', () => {
    const log = lineOf('a', 2);

    log.must(take('b', { slots: 2, queues: false }));

    expect(log.refusal(take('c', { slots: 2, queues: false }))).to.equal('lock_busy');
    expect(log.state.locks.tickets.size).to.equal(2);
  });

  it('answer a repeated ticket as it stands, and refuse another client with its id', () => {
    const log = lineOf('ab');
    const { number } = ticketOf(log, 'b');
    log.must(giveBack('a'));

    expect(log.must(take('b'))).to.deep.equal({ kind: 'ticket', number, fence: fenceOf(log, 'b') });
    expect(log.refusal(take('b', { owner: 'other' }))).to.equal('id_conflict');
    expect(log.refusal(giveBack('a'))).to.equal('not_found');
  });

  it('refuse a ticket beyond the limit of the cluster', () => {
    const log = lineOf('ab', 1, new Log({ maxTickets: 2 }));

    expect(log.refusal(take('c', { lock: 'other' }))).to.equal('overloaded');
  });

  it("keep to the prefix of a token's keys", () => {
    const log = new Log();
    log.must(tokenCreation({ scopes: ['work'], keys: 'app/' }));

    expect(log.applyBy('ci', take('a'))).to.nested.include({ 'failure.code': 'forbidden' });
    expect(log.applyBy('ci', take('a', { lock: 'app/deploy' })).ok).to.equal(true);
  });

  it('say what they need before an upgrade is finished', () => {
    const log = new Log({}, 7);

    expect([log.refusal(take('a')), log.refusal(put(1))]).to.deep.equal(['upgrade_unfinished', 'upgrade_unfinished']);
  });

  it('go on from a snapshot with the same line', () => {
    const log = lineOf('abc');
    const restored = Object.assign(new Log(), { state: ClusterState.restore([...log.state.snapshot()]), index: log.index });

    for (const each of [log, restored]) each.must(giveBack('a'));

    expect(restored.state.locks.all()).to.deep.equal(log.state.locks.all());
    expect(granted(restored)).to.equal('b');
  });
});

describe('state: a write with ifHeld', () => {
  it('is refused, and changes nothing, once its lock has passed on or is free', () => {
    const log = lineOf('ab');
    const ifHeld = { name: 'deploy', fence: fenceOf(log, 'a') };
    log.must(put(ifHeld.fence));
    const late = [
      { ...put(ifHeld.fence), value: 'late' },
      { op: 'DeleteKey', key: 'k', ifVersion: undefined, ifHeld },
      { op: 'TransactKeys', changes: [{ key: 'k', value: 'late', delete: false, ifVersion: undefined }], ifHeld },
    ] as const;

    for (const owner of 'ab') {
      expire(log, owner);
      for (const command of late) expect(log.refusal(command)).to.equal('lock_lost');
    }

    expect(log.state.keys.get('k')?.value).to.equal(`${ifHeld.fence}`);
  });

  it('is taken from each holder of a semaphore, and from no holder of another lock', () => {
    const log = lineOf('ab', 2);
    log.must(take('c', { lock: 'other' }));

    for (const owner of 'ab') log.must(put(fenceOf(log, owner)));

    expect(log.refusal(put(log.state.locks.get('other')?.tickets[0]?.fence ?? expect.fail()))).to.equal('lock_lost');
  });

  it('is refused after a restore, and the next holder has a higher fence than all that the old cluster gave', () => {
    const old = lineOf('ab');
    const state = ClusterState.restore([...forNewCluster(old.state.snapshot())]);
    const log = Object.assign(new Log(), { state, index: skipAhead(state, old.index, { unixMs: state.ts }) });
    lineOf('c', 1, old);
    for (const owner of 'ab') old.must(giveBack(owner));

    expect(log.refusal(put(fenceOf(log, 'a')))).to.equal('lock_lost');
    expire(log, 'a');

    expect(fenceOf(log, 'b')).to.be.above(fenceOf(old, 'c'));
  });

  it('needs a key that shares the cell of its lock', () => {
    const refusals = (key: string) => [0, 1].map((number) => cellRefusal({ ...put(1), key }, { number, of: 2 })?.code);

    expect(refusals('k')).to.have.members(['wrong_cell', 'invalid_argument']);
    expect(refusals('{deploy}k')).to.have.members(['wrong_cell', undefined]);
  });
});
