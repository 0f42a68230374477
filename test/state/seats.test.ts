import { expect } from 'chai';
import { agentId } from '../../src/core/ids.ts';
import { ClusterState } from '../../src/state/state.ts';
import { WorkLog } from '../support/state/work-log.ts';

function group(): WorkLog {
  const log = new WorkLog();
  for (const [id, role] of [
    ['p', 'primary'],
    ['b1', 'backup'],
    ['b2', 'backup'],
  ] as const)
    log.join(id, { group: 'g', role });
  return log;
}

const holderIn = (log: WorkLog): unknown => log.state.seats.get('g')?.holder;
const fenceIn = (log: WorkLog): number => log.state.seats.get('g')?.fence ?? 0;

describe('state: the seat of a group', () => {
  it('goes to the first member, and only its holder gets tasks of those with a role', () => {
    const log = group();
    log.join('plain', { group: 'g' });
    for (const id of ['x', 'y']) log.submit(id);

    expect([holderIn(log), log.starts('x', 'b1'), log.starts('x', 'p'), log.starts('y', 'plain')]).to.deep.equal(['p', false, true, true]);
  });

  it('is filled by the entry that loses its holder, under a higher fence, and never moves back', () => {
    const log = group();
    const before = fenceIn(log);
    log.submit('t');
    log.starts('t', 'p');

    log.lose(['p']);
    log.join('p', { group: 'g', role: 'primary' });

    expect([holderIn(log), log.starts('t', 'p'), log.starts('t', 'b1')]).to.deep.equal(['b1', false, true]);
    expect(fenceIn(log)).to.be.above(before);
  });

  for (const [version, holder] of [
    [4, 'p'],
    [5, 'b'],
  ] as const)
    it(`goes to ${holder} in state version ${version} if the primary p restarts before it is marked down`, () => {
      const log = new WorkLog();
      log.state = new ClusterState({}, version);
      log.join('p', { group: 'g', role: 'primary' });
      log.join('b', { group: 'g', role: 'backup' });

      log.join('p', { group: 'g', role: 'primary' });

      expect(holderIn(log)).to.equal(holder);
    });

  it('stays with a holder that restarts if all other members have an open breaker', () => {
    const log = new WorkLog();
    log.join('b', { group: 'g', role: 'backup' });
    log.join('p', { group: 'g', role: 'primary' });
    for (let i = 0; i < 5; i++) log.failNew(`f${i}`, 'b');

    log.join('p', { group: 'g', role: 'primary' });

    expect(holderIn(log)).to.equal('p');
  });

  it('goes to the heir that the leader names, unless the same entry loses that one too', () => {
    const named = group();
    const lost = group();
    const heirs = [{ agent: agentId('b2') }];

    named.lose(['p'], { heirs });
    lost.lose(['p', 'b2'], { heirs });

    expect([holderIn(named), holderIn(lost)]).to.deep.equal(['b2', 'b1']);
    expect(lost.events.filter(({ kind, index }) => kind === 'seat' && index === lost.index)).to.have.length(1);
  });

  it('moves when its holder drains, leaves or joins another group, and is vacant only without members', () => {
    const log = group();
    const steps = [
      () => log.must({ op: 'DrainAgent', agent: agentId('p') }),
      () => log.must({ op: 'DeregisterAgent', agent: agentId('b1') }),
      () => log.join('b2', { group: 'other' }),
      () => log.join('new', { group: 'g' }),
    ];

    expect(steps.map((step) => (step(), holderIn(log)))).to.deep.equal(['b1', 'b2', undefined, 'new']);
  });

  it('is handed on by a holder whose breaker opens', () => {
    const log = group();

    for (let i = 0; i < 5; i++) log.failNew(`f${i}`, 'p');

    expect(holderIn(log)).to.equal('b1');
    expect(log.refusal({ op: 'MoveSeat', group: 'g', to: agentId('p'), fence: undefined })).to.equal('wrong_state');
  });

  it('moves by hand only to a member, and only from the fence that is named', () => {
    const log = group();
    const move = (to: string, fence: number) => ({ op: 'MoveSeat', group: 'g', to: agentId(to), fence }) as const;
    const fence = fenceIn(log);

    expect(log.refusal(move('a1', fence))).to.equal('wrong_state');
    log.must(move('b2', fence));
    expect([holderIn(log), log.refusal(move('b1', fence))]).to.deep.equal(['b2', 'stale_fence']);
  });

  it('keeps one checkpoint a second of its holder, also while it is vacant', () => {
    const log = group();
    const saved = (seq: number, fence = fenceIn(log)) => ({ op: 'CheckpointSeat', group: 'g', fence, seq, digest: 'd', ref: 'r' }) as const;
    log.must(saved(5));
    log.must(saved(5));

    expect([saved(6), saved(4), saved(6, 1)].map((each) => log.refusal(each))).to.deep.equal(['overloaded', 'wrong_state', 'stale_fence']);
    log.lose(['p', 'b1', 'b2']);
    log.restore();
    log.join('new', { group: 'g' });
    expect(log.state.seats.get('g')?.checkpoint).to.include({ seq: 5, ref: 'r' });
  });

  it('goes to the primary of a group from before state version 3', () => {
    const log = new WorkLog();
    log.state = new ClusterState({}, 2);
    log.join('b', { group: 'g', role: 'backup' });
    log.join('p', { group: 'g', role: 'primary' });
    expect(holderIn(log)).to.equal(undefined);

    log.must({ op: 'SetStateVersion', version: 3 });

    expect(holderIn(log)).to.equal('p');
  });
});
