import { expect } from 'chai';
import type { ProposalId } from '../../src/byzantine/proposal.ts';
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

describe('votes: the time to vote', () => {
  const all = [0, 1, 2, 3];

  /** A vote for 8 s whose time has been up for 5 s, in a split of 2 and 2. */
  function overdue(network: VoteNetwork, request = {}): string {
    const id = network.begin(0, { timeoutMs: 8000, ...request });
    network.onWay = (frame, from, to) => (from >> 1 === to >> 1 ? frame : undefined);
    network.skip(12_900);
    network.pass(100);
    return id;
  }

  function heal(network: VoteNetwork): void {
    network.onWay = (frame) => frame;
    network.cutOff(...all);
    network.heal();
    network.pass(500);
  }

  it('binds people in a split, so that the vote expires at the heal', () => {
    const network = new VoteNetwork(4);
    const id = overdue(network);

    const shown = all.map((member) => network.view(member, id)?.leftMs);
    const refused = all.map((member) => network.cast(member, id, 'approve').failure);
    heal(network);

    expect(shown).to.deep.equal([0, 0, 0, 0]);
    for (const failure of refused) expect(`${failure?.code}: ${failure?.detail}`).to.match(/^wrong_state: the time to vote is up/);
    expect(network.outcomes(id)).to.deep.equal(['expired', 'expired', 'expired', 'expired']);
  });

  it('binds judges, who are no longer asked', () => {
    const network = new VoteNetwork(4);
    overdue(network);

    expect(network.votes(0).questionsFor(['opinion:decision'])).to.deep.equal([]);
  });

  it('binds a policy that a node gets too late', () => {
    const network = new VoteNetwork(4);
    const id = overdue(network);

    for (const member of all) network.kill(member);
    for (const member of all) network.start(member, { autoApprove: ['decision'] });
    heal(network);

    expect(network.view(0, id)).to.deep.include({ outcome: 'expired', ballots: [] });
  });

  it('leaves a node the repeat of a ballot that it has cast in time', () => {
    const network = new VoteNetwork(4);
    const id = network.begin(0, { timeoutMs: 8000 });
    network.castAll([0], id, 'approve');
    network.skip(9000);

    const answers = ['approve', 'reject'].map((option) => network.cast(0, id, option));
    network.cutOff(...all);
    network.settle();

    expect(answers.map(({ value, failure }) => value ?? failure?.code)).to.deep.equal([true, 'already_voted']);
  });

  it('does not begin anew for a node that learns of the vote after its end', () => {
    const network = new VoteNetwork(4);
    network.kill(3);
    const id = network.begin(0, { timeoutMs: 8000 });
    network.castAll([0, 1], id, 'approve');
    network.kill(2);
    network.skip(9000);
    network.pass(100);

    network.start(3);
    network.pass(500);

    expect([network.cast(3, id, 'approve').failure?.code, network.view(3, id)?.outcome]).to.deep.equal(['wrong_state', 'expired']);
  });
});

describe('votes: the class of a certificate', () => {
  const isByPolicy = (policies: Readonly<Record<number, readonly string[]>>, request = {}): readonly boolean[] => {
    const network = new VoteNetwork(4, { policies });
    const id = network.begin(0, { kind: 'release', ...request });
    network.castAll([0, 1, 2, 3], id, 'reject');
    network.pass(100);
    network.kill(3);
    network.start(3, { autoApprove: ['*'] });
    return [0, 3].map((member) => [...network.votes(member).end().byPolicy].includes(id as ProposalId));
  };
  const release = ['release'];

  it('is "by policy" if enough policies approve, also at a node without that policy, and after its restart', () => {
    expect(isByPolicy({ 0: release, 1: release, 2: release })).to.deep.equal([true, true]);
  });

  it('is "of people" if the vote needs a person, also after the policy has changed', () => {
    expect(isByPolicy({ 0: release, 1: release })).to.deep.equal([false, false]);
    expect(isByPolicy({ 0: release, 1: release, 2: release }, { minSupport: 4 })).to.deep.equal([false, false]);
    expect(isByPolicy({ 0: release, 1: release, 2: release }, { options: ['accept', 'reject'] })).to.deep.equal([false, false]);
  });
});
