import { expect } from 'chai';
import type { NodeId } from '../../src/core/ids.ts';
import { Electorate } from '../byzantine/electorate.ts';
import { asked, changeTo, newcomers } from './changes.ts';
import { VoteNetwork } from './vote-network.ts';

describe('votes: a policy that names the expected voters', () => {
  const { configuration } = new Electorate(4);
  const founders = configuration.members.map(({ nodeId }) => nodeId);
  const [expected, others] = [newcomers.slice(0, 1), newcomers.slice(1)];

  function voteOn(voters: readonly NodeId[]) {
    const network = new VoteNetwork(4, { autoApprove: expected.map((node) => `voter:${node}`) });
    const id = network.begin(0, asked(changeTo(configuration, voters)));
    network.pass(2000);
    return network.view(1, id);
  }

  it('approves their addition', () => {
    expect(voteOn([...founders, ...expected])?.outcome).to.equal('approve');
  });

  it('approves no other change, so that a liar can not grow a majority', () => {
    const changes = [[...founders, ...others], [...founders, ...newcomers], [...founders.slice(1), ...expected], founders];

    for (const voters of changes) expect(voteOn(voters)?.ballots).to.deep.equal([]);
  });
});
