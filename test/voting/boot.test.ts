import { expect } from 'chai';
import { Boot } from '../../src/voting/boot.ts';
import { Flush } from '../../src/voting/turn.ts';
import type { BootRecord } from '../../src/voting/vote-records.ts';
import { Electorate } from '../byzantine/electorate.ts';

describe('votes: forgotten proposals', () => {
  it('include votes on the members only as far as release 0.1.0 has forgotten them, also after a restart', () => {
    const electorate = new Electorate(4);
    const { configuration } = electorate;
    const start = (before: BootRecord) => new Boot(before, { configuration, from: 0, hasLostStore: false }, 0, new Flush());
    const proposal = (kind: string, proposerSeq: number) => electorate.proposal({ proposer: 3, kind, proposerSeq }).proposal;
    const upgraded = start({ boot: 1, generation: 1, epoch: configuration.epoch, mayVote: true, forgotten: [0, 0, 0, 5] });

    upgraded.forget(proposal('deploy', 9));
    const boot = start(upgraded.record);

    const asked = [proposal('evict', 5), proposal('evict', 6), proposal('deploy', 6)];
    expect(asked.map((each) => boot.mayHaveForgotten(each))).to.deep.equal([true, false, true]);
  });
});
