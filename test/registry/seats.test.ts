import { expect } from 'chai';
import { agentId } from '../../src/core/ids.ts';
import { type Seat, Seats } from '../../src/registry/seats.ts';

const vacant = (group: string): Seat => ({ group, holder: undefined, generation: 0, fence: 1, checkpoint: undefined });
const held = (group: string): Seat => ({ ...vacant(group), holder: agentId('a') });

describe('registry: seats', () => {
  it('has one seat for a group, held or vacant', () => {
    const seats = new Seats();

    for (const seat of [held('g'), vacant('g'), vacant('h'), held('h')]) seats.put(seat);

    expect([seats.get('g'), seats.get('h'), seats.get('other')]).to.deep.equal([vacant('g'), held('h'), undefined]);
    expect([seats.size, seats.all()]).to.deep.equal([2, [held('h'), vacant('g')]]);
  });

  it('forgets the oldest of more than 10,000 vacant seats, but no held one', () => {
    const seats = new Seats();
    seats.put(held('held'));

    for (let i = 0; i <= 10_000; i++) seats.put(vacant(`g${i}`));

    expect(['held', 'g0', 'g1'].map((group) => seats.get(group)?.group)).to.deep.equal(['held', undefined, 'g1']);
  });
});
