import { expect } from 'chai';
import { encodeCertificate } from '../../src/byzantine/certificates/certificate.ts';
import { digest, digestOf } from '../../src/byzantine/digest.ts';
import { decodeSignedProposal, encodeSignedProposal } from '../../src/byzantine/encoding/encoding.ts';
import type { SignedProposal } from '../../src/byzantine/proposal.ts';
import { defined } from '../../src/core/assert.ts';
import { nodeHashes } from '../../src/crypto/node.ts';
import { renewed } from '../../src/voting/vote-epochs.ts';
import { Renewals } from '../../src/voting/vote-records.ts';
import { bootChange, proposalChange } from '../../src/voting/vote-records.ts';
import { asked, changeTo } from '../support/votes/changes.ts';
import { Electorate, fixedSeeds, someDigest } from '../support/votes/electorate.ts';
import { VoteNetwork } from '../support/votes/vote-network.ts';
import { LoneEpochs } from './lone-epochs.ts';
import { electorate as four } from './lone-member.ts';

/** Lets a liar open as many votes at member 0 as it has room for. */
function fillRoom(network: VoteNetwork, proposer: number): void {
  const liar = network.corrupt(proposer);
  network.skip(1000);
  const proposals = Array.from({ length: 256 }, (_, i) => network.electorate.proposal({ proposer, proposerSeq: i + 1 }));
  liar.say(0, ...proposals.map((each) => ({ type: 'proposal', bytes: encodeSignedProposal(each) }) as const));
  network.settle();
}

describe('node: votes that their epoch left undecided', () => {
  it('go on in the next under an id that everybody knows, with ballots of their own', () => {
    const network = new VoteNetwork(5);
    const id = network.begin(0);
    network.castAll([0, 1], id, 'reject');

    network.enter([4]);
    network.pass(1000);
    const views = [0, 1, 2, 3].map((member) => network.view(member, id));
    network.castAll([0, 1, 2], id, 'approve');

    expect(new Set(views.map((view) => view?.id)).size).to.equal(1);
    expect(views[0]?.id).to.be.a('string').and.not.equal(id);
    for (const view of views) expect(view).to.deep.include({ state: 'open', n: 4, minSupport: 3, ballots: [] });
    for (const member of [0, 1, 2, 3]) expect(network.view(member, id)).to.include({ outcome: 'approve', id: views[0]?.id });
    expect(network.view(3, id)?.certificate?.attestation.epoch).to.equal(1);
  });

  it('are found by a member that missed their decision just before the end, although no vote continues them', () => {
    const network = new VoteNetwork(5);
    const id = network.begin(0);
    network.cutOff(3);
    network.castAll([0, 1, 2, 4], id, 'approve');
    network.enter([4]);
    network.heal();
    network.pass(1000);

    network.votes(3).seek(id);
    network.pass(1000);

    expect(network.view(3, id)).to.include({ id, outcome: 'approve' });
  });

  it('count by the later vote, if the first got a certificate of which its proposer had not heard', () => {
    const network = new VoteNetwork(5);
    const { heard } = network.corrupt(4);
    const id = network.begin(0);
    const [proposal] = heard.flatMap((record) => (record.type === 'proposal' && decodeSignedProposal(nodeHashes, record.bytes)) || []);
    const kept = encodeCertificate(network.electorate.certificate({ proposal: defined(proposal, 'it was sent'), outcome: [0] }));
    network.cutOff(1);
    network.enter([]);
    network.votes(1).seek(id);
    network.heal();
    network.pass(1000);

    network.corrupt(4).say(1, { type: 'certificate', bytes: kept });
    network.settle();
    const meanwhile = network.view(1, id)?.state;
    network.castAll([0, 1, 2, 3], id, 'reject');

    expect(meanwhile).to.equal('open');
    expect(network.outcomes(id)).to.deep.equal(['reject', 'reject', 'reject', 'reject']);
  });

  it('are approved again by the policies, with their payloads', () => {
    const network = new VoteNetwork(5);
    const payload = new Uint8Array(10_000).fill(7);
    const id = network.begin(0, { kind: 'deploy', payload });
    for (const member of [1, 2, 3]) {
      network.kill(member);
      network.start(member, { autoApprove: ['deploy'] });
    }

    network.enter([4]);
    network.pass(3000);

    expect(network.view(2, id)).to.include({ outcome: 'approve' });
  });

  for (const [when, kill] of [
    ['before its end', (network: VoteNetwork) => network.kill(0)],
    ['while its end is being written', (network: VoteNetwork) => (network.node(0).disk.isSlow = true)],
  ] as const)
    it(`are proposed again by a node that was killed ${when}`, () => {
      const network = new VoteNetwork(5);
      const id = network.begin(0);

      kill(network);
      network.enter([4]);
      network.kill(0);
      network.start(0);
      network.pass(1000);
      network.castAll([0, 1, 2], id, 'approve');

      for (const member of [0, 1, 2, 3]) expect(network.view(member, id)?.outcome, `member ${member}`).to.equal('approve');
      expect(network.view(1, id)?.certificate?.attestation.epoch).to.equal(1);
    });

  it('are known by their first id after several epochs, to who missed some of them too, and after a restart', () => {
    const network = new VoteNetwork(6);
    const id = network.begin(0);

    network.enter([5], [0, 1, 2, 4, 5]);
    network.pass(1000);
    network.enter([4]);
    network.pass(1000);
    network.kill(1);
    network.start(1);
    network.pass(1000);

    const ids = new Set([0, 1, 2, 3].map((member) => network.view(member, id)?.id));
    expect(ids.size).to.equal(1);
    expect([...ids][0])
      .to.be.a('string')
      .and.not.equal(id);
    expect([0, 1, 2, 3].map((member) => network.votes(member).counters.open)).to.deep.equal([1, 1, 1, 1]);
  });

  for (const [what, missed, first] of [
    ['that went through both at once', [3], [0, 1, 2, 3, 4]],
    ['whose proposer missed both', [0], [1, 2, 3, 4]],
  ] as const)
    it(`keep their first id through two epochs at a member ${what}`, () => {
      const network = new VoteNetwork(5);
      const id = network.begin(0);

      network.cutOff(...missed);
      network.enter([], first);
      network.enter([]);
      network.heal();
      network.pass(1000);
      network.castAll([0, 1, 2, 3], id, 'approve');

      expect(network.outcomes(id)).to.deep.equal(['approve', 'approve', 'approve', 'approve', 'approve']);
    });

  it('are found by a member that missed the whole epoch in which they were decided', () => {
    const network = new VoteNetwork(5);
    const id = network.begin(0);
    network.kill(3);
    network.enter([]);
    network.pass(1000);
    network.castAll([0, 1, 2, 4], id, 'approve');
    network.enter([]);
    network.start(3);
    network.pass(1000);

    network.votes(3).seek(id);
    network.settle();

    expect(network.view(3, id)).to.include({ outcome: 'approve' });
  });

  it('keep their first id at a member that missed many epochs, whatever a liar has left open', () => {
    const network = new VoteNetwork(4);
    const id = network.begin(0);
    fillRoom(network, 3);
    for (let epoch = 1; epoch < 100; epoch++) network.enter([], []);
    network.hashed = 0;

    network.enter([], [0]);

    expect(network.view(0, id)).to.include({ state: 'open' });
    expect(network.hashed).to.be.below(2000);
  });

  it('keep their first id while their proposer is away, whatever a liar has left open', () => {
    const network = new VoteNetwork(4);
    const id = network.begin(1);
    fillRoom(network, 3);

    network.enter([], [0]);
    network.enter([], [0, 1, 2]);
    network.pass(1000);

    expect(network.view(0, id)).to.include({ state: 'open' });
  });

  it('are void if their proposer leaves an epoch later, without having proposed them again', () => {
    const network = new VoteNetwork(5);
    const id = network.begin(4);
    network.kill(4);

    network.enter([]);
    network.enter([4]);

    expect(network.votes(1).isVoid(id)).to.equal(true);
  });

  it('end no node, even if liars have filled their room with tiny payloads @slow @soak', function () {
    this.timeout(60_000);
    const network = new VoteNetwork(10);
    for (const member of [1, 2, 3, 4, 5, 6]) network.kill(member);
    const payloads = Array.from({ length: 900 }, (_, i) => Uint8Array.of(i >> 8, i));
    const items = payloads.map((payload) => ({ subject: 's', payloadDigest: digestOf(nodeHashes.sha256(payload)) }));
    for (const proposer of [7, 8, 9]) {
      const liar = network.corrupt(proposer);
      network.skip(1000);
      const proposals = Array.from({ length: 55 }, (_, i) => network.electorate.proposal({ proposer, proposerSeq: i + 1, items }));
      liar.say(0, ...proposals.map((each) => ({ type: 'proposal', bytes: encodeSignedProposal(each) }) as const));
      liar.say(0, ...payloads.map((bytes) => ({ type: 'blob', bytes }) as const));
      network.settle();
    }

    network.enter([7], [0]);

    expect(network.votes(0).configuration.epoch).to.equal(1);
    expect(network.fatal).to.deep.equal([]);
  });

  it('wake who waits for them', () => {
    const network = new VoteNetwork(5);
    const id = network.begin(0);
    const woken: string[] = [];
    network.votes(1).onCertified(id, () => woken.push('by the end of the epoch'));

    network.enter([4]);
    network.votes(1).onCertified(id, () => woken.push('by the certificate'));
    network.pass(1000);
    const before = [...woken];
    network.castAll([0, 1, 2], id, 'approve');

    expect(before).to.deep.equal(['by the end of the epoch']);
    expect(woken).to.deep.equal(['by the end of the epoch', 'by the certificate']);
  });

  it('are void, and said to be, when they cannot go on', () => {
    const network = new VoteNetwork(6);
    const ofLeaver = network.begin(5);
    const { configuration } = network.electorate;
    const eviction = changeTo(
      configuration,
      configuration.members.slice(1).map(({ nodeId }) => nodeId),
    );
    const change = network.begin(0, asked(eviction));
    const other = network.begin(0);

    network.enter([5]);
    network.pass(1000);

    for (const id of [ofLeaver, change]) {
      expect(network.view(1, id)).to.equal(undefined);
      expect(network.votes(1).isVoid(id)).to.equal(true);
      expect(network.cast(1, id, 'approve').failure?.code).to.equal('not_found');
    }
    expect(network.votes(1).isVoid(other)).to.equal(false);
  });

  it('are forgotten from the oldest epoch on when they are ten thousand', () => {
    const idOf = (number: number) => digest(number.toString(16).padStart(64, '0'));
    const stored = Array.from({ length: 10_000 }, (_, i) => ({ id: idOf(i), epoch: 10_000 - i, next: undefined }));
    const renewals = new Renewals(stored);

    const forgotten = renewals.add({ id: someDigest(255), epoch: 10_001, next: undefined });

    expect(forgotten).to.equal(idOf(9999));
    expect(renewals.latest(idOf(9999))).to.equal(idOf(9999));
    expect([idOf(0), someDigest(255)].map((id) => renewals.latest(id))).to.deep.equal(['void', 'void']);
  });
});

/** The first of `n` members with keys of their own, in an epoch. */
function among(n: number, epoch: number) {
  const { configuration } = new Electorate(7, { seeds: fixedSeeds(7), epoch });
  return { ...configuration, members: configuration.members.slice(0, n) };
}

const open = (n: number, minSupport: number, proposer = 1) => {
  const configuration = among(n, 0);
  return new Electorate(n, { seeds: fixedSeeds(7), configuration }).proposal({ minSupport, proposer }).proposal;
};

describe('byzantine: what an epoch left undecided', () => {
  it('is put to the next members by the same node on the same terms', () => {
    const before = among(4, 0);
    const after = { ...among(5, 1), members: among(5, 1).members.toReversed() };

    const next = renewed(open(4, 3), before, after);

    expect(next).to.deep.equal({ ...open(4, 3), epoch: 1, proposer: 3, minSupport: 4 });
    expect(after.members[next?.proposer ?? 0]).to.deep.equal(before.members[1]);
  });

  for (const [was, minSupport, n, expected] of [
    [4, 3, 7, 5],
    [4, 4, 5, 5],
    [7, 5, 4, 3],
    [7, 7, 5, 5],
    [7, 6, 5, 5],
    [6, 5, 7, 5],
    [5, 4, 6, 4],
  ] as const)
    it(`asks ${n} members for ${expected} ballots where it asked ${was} for ${minSupport}`, () => {
      expect(renewed(open(was, minSupport), among(was, 0), among(n, 1))?.minSupport).to.equal(expected);
    });

  it('is void when its proposer has left, when too few are left, and when it was about the successor of its epoch', () => {
    const about = { ...open(4, 3), kind: 'membership' };

    expect(renewed(open(5, 4, 4), among(5, 0), among(4, 1))).to.equal(undefined);
    expect(renewed(open(4, 3), among(4, 0), among(3, 1))).to.equal(undefined);
    expect(renewed(about, among(4, 0), among(5, 1))).to.equal(undefined);
  });
});

describe('votes: the ids that a member follows into later epochs', () => {
  const boot = bootChange({ boot: 1, generation: 1, epoch: 0, mayVote: true, forgotten: [] });
  const openVotes = (count: number, changes = {}) =>
    Array.from({ length: count }, (_, at) => four.proposal({ proposerSeq: at + 1, ...changes }));
  /** The number of ids that each vote has had, once the member has entered these epochs. */
  function idsAfter(votes: readonly SignedProposal[], ...epochs: readonly number[]): number[] {
    const member = new LoneEpochs([boot, ...votes.map(proposalChange)]);
    for (const epoch of epochs) member.enter(epoch);
    const { renewals } = member.votes.end();
    return votes.map(({ id }) => renewals.chain(id).length);
  }

  it('are those of the first four epochs that it has missed, and of the newest', () => {
    expect([1, 4, 5, 6, 9].map((epoch) => idsAfter(openVotes(1), epoch)[0])).to.deep.equal([2, 5, 6, 6, 6]);
  });

  it('are the newest of each proposer within its share of 1,024, in which 32 items count once', () => {
    const items = Array.from({ length: 1024 }, () => ({ subject: 'x', payloadDigest: four.proposal().id }));
    const votes = [...openVotes(1), ...openVotes(1, { proposer: 2 }), ...openVotes(8, { items })];

    expect(idsAfter(votes, 1, 2)).to.deep.equal([2, 3, 3, 3, 3, 3, 3, 3, 3, 3]);
  });

  it('end with the epoch that a vote on the members does not outlast', () => {
    const votes = openVotes(1, { kind: 'evict' });
    const member = new LoneEpochs([boot, ...votes.map(proposalChange)]);

    member.enter(9);

    expect([votes.map(({ id }) => member.votes.isVoid(id)), member.fatal]).to.deep.equal([[true], []]);
  });
});
