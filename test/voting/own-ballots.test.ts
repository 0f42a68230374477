import { expect } from 'chai';
import type { GuardedAction } from '../../src/byzantine/certificates/guard.ts';
import type { Proposal, ProposalId, SignedProposal } from '../../src/byzantine/proposal.ts';
import type { NodeId } from '../../src/core/ids.ts';
import { adding, asked, changeTo, newcomers } from '../support/votes/changes.ts';
import { Electorate } from '../support/votes/electorate.ts';
import { ordinaryRequest, VoteNetwork } from '../support/votes/vote-network.ts';
import { digestOfBytes, electorate, itemsFor, LoneMember, nodeOf, records } from './lone-member.ts';

describe('votes: a policy that names the expected voters', () => {
  const { configuration } = new Electorate(4);
  const founders = configuration.members.map(({ nodeId }) => nodeId);
  const expected = newcomers.slice(0, 1);
  const others = newcomers.slice(1);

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

describe('votes on the members at one member', () => {
  const { configuration } = electorate;
  const founders = [0, 1, 2, 3].map(nodeOf);
  const [newcomer, second] = newcomers as [NodeId, NodeId];
  const renewal = changeTo(configuration, founders);
  const exchange = changeTo(configuration, [...founders.slice(0, 3), newcomer]);
  const eviction = changeTo(configuration, founders.slice(0, 3));
  const lostOne = { awaitingRenewal: () => [nodeOf(3)] };
  let numbered = 0;

  /** Member 1 proposes the change, with its payload. */
  function put(member: LoneMember, { kind, subject, payload }: GuardedAction, changes: Partial<Proposal> = {}): SignedProposal {
    const bytes = new TextEncoder().encode(payload);
    const signed = member.propose({ kind, items: [{ subject, payloadDigest: digestOfBytes(bytes) }], proposerSeq: ++numbered, ...changes });
    member.say(1, { type: 'blob', bytes });
    return signed;
  }
  const end = (member: LoneMember, signed: SignedProposal, outcome: number): void => member.say(1, records.certificate(signed, outcome));

  describe('the state of a change', () => {
    it('is open, and then counts the failures, until the change is rejected or approved', () => {
      const member = new LoneMember();
      const states = [member.votes.succession(adding(5))];

      for (const outcome of [255, 1, 0]) {
        const signed = put(member, adding(5));
        states.push(member.votes.succession(adding(5)));
        end(member, signed, outcome);
        states.push(member.votes.succession(adding(5)));
      }

      expect(states.map((found) => (found.state === 'none' ? found.failed : found.state))).to.deep.equal([
        0,
        'open',
        1,
        'open',
        'rejected',
        'open',
        'approved',
      ]);
    });

    it('is not open for a vote on another change, or one that no honest member would approve', () => {
      const member = new LoneMember();

      put(member, adding(6));
      for (const changes of [{ options: ['no', 'yes'] }, { minSupport: 4 }]) put(member, adding(5), changes);

      expect(member.votes.succession(adding(5)).state).to.equal('none');
    });

    it('is rejected once a renewal has made its approval void', () => {
      const member = new LoneMember();

      for (const action of [adding(5), renewal]) end(member, put(member, action), 0);

      expect([adding(5), renewal, adding(6)].map((action) => member.votes.succession(action).state)).to.deep.equal([
        'rejected',
        'approved',
        'none',
      ]);
    });
  });

  describe("a person's ballot", () => {
    it('may reject any change, and approve another after that', () => {
      const member = new LoneMember();
      const [rejected, approved, barred, invalid] = [adding(5), adding(6), eviction, { ...eviction, payload: '{}' }].map(
        (action) => put(member, action).id,
      ) as string[];

      const answers = [
        member.cast(rejected ?? '', 'reject'),
        member.cast(approved ?? ''),
        member.cast(barred ?? '', 'reject'),
        member.cast(invalid ?? '', 'reject'),
      ];

      expect(answers).to.deep.equal(['cast', 'cast', 'cast', 'cast']);
    });

    it('neither binds nor is bound in an ordinary vote', () => {
      const member = new LoneMember();

      const answers = [member.propose({ proposerSeq: 500 }), put(member, adding(5)), member.propose({ proposerSeq: 501 })].map(({ id }) =>
        member.cast(id),
      );

      expect(answers).to.deep.equal(['cast', 'cast', 'cast']);
    });

    it('may be repeated even if the change could no longer be approved', () => {
      const member = new LoneMember();
      const { id } = put(member, adding(5));
      member.cast(id);

      member.unreachable.add(newcomer);
      end(member, put(member, adding(6)), 0);

      expect(member.cast(id)).to.equal('cast');
    });

    it('approves 16 open votes on one change, and no more', () => {
      const member = new LoneMember();

      const answers = Array.from({ length: 17 }, () => member.cast(put(member, adding(5)).id).split(':')[0]);

      expect(answers).to.deep.equal([...Array.from({ length: 16 }, () => 'cast'), 'overloaded']);
    });

    it('is refused in a bundle, with the number of the other items', () => {
      const member = new LoneMember();
      const { id } = member.propose({ items: itemsFor(new Uint8Array(0), new Uint8Array(0), new Uint8Array(0)) });

      expect(member.cast(id)).to.match(/^wrong_state: .* bundle with 2 others/);
    });
  });

  describe('the policy autopilot', () => {
    const choiceWith = (autoApprove: readonly string[], action: GuardedAction, isDue?: boolean) => {
      const approvesExchange =
        isDue === undefined
          ? undefined
          : (wanted: object) => isDue && JSON.stringify(wanted) === JSON.stringify({ old: nodeOf(3), new: newcomer });
      const member = new LoneMember({ autoApprove, approvesExchange });
      return member.choiceIn(put(member, action));
    };

    it('approves an exchange of one voter that this node finds due', () => {
      expect([true, false, undefined].map((isDue) => choiceWith(['deploy', 'autopilot'], exchange, isDue))).to.deep.equal([
        'approve',
        undefined,
        undefined,
      ]);
    });

    it('approves no other change, and no other policy approves that exchange', () => {
      const larger = changeTo(configuration, [...founders.slice(0, 3), newcomer, second]);

      for (const action of [adding(5), eviction, larger, renewal]) expect(choiceWith(['autopilot'], action, true)).to.equal(undefined);
      expect(choiceWith([`voter:${newcomer}`], exchange, true)).to.equal(undefined);
    });
  });

  describe('a policy', () => {
    it('looks again each second whether the newcomer has caught up', () => {
      let hasCaughtUp = false;
      const member = new LoneMember({ autoApprove: ['membership'], mayBecomeVoter: () => hasCaughtUp });
      const signed = put(member, adding(5));
      member.pass(100, 100);

      hasCaughtUp = true;
      const choices = [900, 100].map((ms) => (member.pass(ms, 100), member.choiceIn(signed)));

      expect(choices).to.deep.equal([undefined, 'approve']);
    });

    it('approves the next change at once when the vote on the first has failed', () => {
      const member = new LoneMember({ autoApprove: ['membership'] });
      const first = put(member, adding(5));
      const next = put(member, adding(6));
      const before = member.choiceIn(next);

      end(member, first, 255);

      expect([before, member.choiceIn(next)]).to.deep.equal([undefined, 'approve']);
    });

    it('approves no bundle of changes', () => {
      const member = new LoneMember({ autoApprove: ['membership'] });
      const { subject, payload } = adding(5);
      const item = { subject, payloadDigest: digestOfBytes(new TextEncoder().encode(payload)) };

      expect(member.choiceIn(put(member, adding(5), { items: [item, item] }))).to.equal(undefined);
    });
  });

  describe('a renewal that is due', () => {
    const waitsFor = (prepare: (member: LoneMember) => void): boolean => {
      const member = new LoneMember(lostOne);
      prepare(member);
      return member.choiceIn(put(member, renewal)) === undefined;
    };

    it('waits for a valid eviction whose time is not up', () => {
      const cases = [
        (member: LoneMember) => put(member, eviction),
        (member: LoneMember) => put(member, eviction, { options: ['no', 'yes'] }),
        (member: LoneMember) => put(member, { ...eviction, payload: '{}' }),
        (member: LoneMember) => (put(member, eviction, { timeoutMs: 100 }), member.pass(100)),
        (member: LoneMember) => put(member, adding(5)),
      ];

      expect(cases.map(waitsFor)).to.deep.equal([true, false, false, false, false]);
    });

    it('waits if a member that it needs has approved another change', () => {
      const ballotOn = (action: GuardedAction, voter: number, choice: number) => (member: LoneMember) =>
        member.say(voter, records.ballot(voter, put(member, action), choice));
      const ordinary = { ...adding(5), kind: 'deploy' };

      const cases = [
        ballotOn(adding(5), 1, 0),
        ballotOn(adding(5), 1, 1),
        ballotOn(adding(5), 3, 0),
        ballotOn(renewal, 1, 0),
        ballotOn(ordinary, 1, 0),
      ];

      expect(cases.map(waitsFor)).to.deep.equal([true, false, false, false, false]);
    });
  });
});

describe('votes: the policy of one member', () => {
  it('approves once it has heard the policies of a quorum', () => {
    const member = new LoneMember({ autoApprove: ['decision'] }, [1]);
    const signed = member.propose();
    const before = member.choiceIn(signed);

    member.meet(2);

    expect([before, member.choiceIn(signed)]).to.deep.equal([undefined, 'approve']);
  });

  it('approves only once the payload is there', () => {
    const member = new LoneMember({ autoApprove: ['decision'] });
    const signed = member.propose({ items: itemsFor(Uint8Array.of(1)) });
    const before = member.choiceIn(signed);

    member.say(1, { type: 'blob', bytes: Uint8Array.of(1) });

    expect([before, member.choiceIn(signed)]).to.deep.equal([undefined, 'approve']);
  });

  it('chooses the approval in whichever place it stands, and nothing in a vote without that option', () => {
    const member = new LoneMember({ autoApprove: ['*'] });

    const choices = [
      ['abort', 'approve'],
      ['no', 'yes'],
    ].map((options) => member.choiceIn(member.propose({ options })));

    expect(choices).to.deep.equal(['approve', undefined]);
  });

  it('bundles requests only if all policies approve them, and never changes of the members', () => {
    const kinds = ['release', 'membership'];
    const isBundled = (own: readonly string[], theirs: readonly string[], request: object): boolean => {
      const member = new LoneMember({ autoApprove: own });
      for (const other of [1, 2, 3]) member.meet(other, theirs);
      for (let times = 0; times < 2; times++)
        member.votes.open({ ...ordinaryRequest, kind: 'release', mayBundle: true, ...request }, undefined, () => {});
      member.settle();
      return member.votes.counters.open === 1;
    };

    const results = [
      isBundled(kinds, kinds, {}),
      isBundled([], kinds, {}),
      isBundled(kinds, kinds, { options: ['no', 'yes'] }),
      isBundled(kinds, kinds, asked(adding(5))),
    ];

    expect(results).to.deep.equal([true, false, false, false]);
  });

  it('asks a judge about no bundle, and about no kind that it lacks', () => {
    const member = new LoneMember();
    const single = member.propose();
    member.propose({ items: itemsFor(new Uint8Array(0), new Uint8Array(0)) });

    const questions = [['opinion:decision'], ['opinion:other'], ['decision', 'unknown:decision']].map((names) =>
      member.votes.questionsFor(names).map(({ id }) => id),
    );

    expect(questions).to.deep.equal([[single.id], [], []]);
  });
});
