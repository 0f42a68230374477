import { expect } from 'chai';
import { encodeCertificate } from '../../src/byzantine/certificates/certificate.ts';
import type { ProposalId } from '../../src/byzantine/proposal.ts';
import { defined } from '../../src/core/assert.ts';
import { nodeHashes } from '../../src/crypto/node.ts';
import { BootCounters } from '../../src/voting/boot-counters.ts';
import { Certificates } from '../../src/voting/certificates.ts';
import { TurnChanges } from '../../src/voting/turn.ts';
import { bootChange, forgetByPolicy, forgetCertificate } from '../../src/voting/vote-records.ts';
import { Electorate, someDigest } from '../support/votes/electorate.ts';
import { VoteNetwork } from '../support/votes/vote-network.ts';
import { LoneMember, proposalWith, records } from './lone-member.ts';

const certificatesOf = (
  boot: BootCounters,
  turnChanges: TurnChanges,
  certificates: readonly Uint8Array[] = [],
  byPolicy: readonly ProposalId[] = [],
) =>
  new Certificates(
    { certificates, byPolicy: new Set(byPolicy) },
    { hashes: nodeHashes, boot, turnChanges, isByPolicy: ({ kind }) => kind === 'release', onAdded() {} },
  );

describe('votes: certificates by policy and of people', () => {
  const electorate = new Electorate(4);

  function shelf(stored: readonly Uint8Array[] = [], byPolicy: readonly ProposalId[] = []) {
    const turnChanges = new TurnChanges();
    const boot = new BootCounters(undefined, { configuration: electorate.configuration, from: 0, hasLostStore: false }, 0, turnChanges);
    turnChanges.take();
    const certificates = certificatesOf(boot, turnChanges, stored, byPolicy);
    /** A certificate that counts a third of a quota. */
    const addLarge = (kind: string, proposerSeq: number): ProposalId => {
      const certificate = electorate.certificate({ proposal: electorate.proposal({ kind, proposer: 0, proposerSeq }) });
      certificates.add({ certificate, bytes: new Uint8Array(21 * 1024 * 1024) });
      return certificate.proposal.id;
    };
    return { turnChanges, boot, certificates, addLarge };
  }

  it('displace only their own class', () => {
    const { certificates, addLarge } = shelf();

    const ids = ['deploy', 'release', 'release', 'release', 'release', 'deploy', 'deploy'].map((kind, at) => addLarge(kind, at + 1));

    expect(ids.map((id) => certificates.has(id))).to.deep.equal([true, false, true, true, true, true, true]);
  });

  it('are deleted from the disk with their class, and their votes are never held again', () => {
    const certificate = electorate.certificate({ proposal: electorate.proposal({ kind: 'deploy', proposer: 0, proposerSeq: 7 }) });
    const { id, proposal } = certificate.proposal;
    const { turnChanges, boot, certificates } = shelf([encodeCertificate(certificate)], [id]);
    const next = electorate.certificate({ proposal: electorate.proposal({ kind: 'release', proposer: 0, proposerSeq: 8 }) });

    certificates.add({ certificate: next, bytes: new Uint8Array(64 * 1024 * 1024) });

    expect(turnChanges.take().changes).to.deep.include.members([forgetCertificate(id), forgetByPolicy(id)]);
    expect([boot.mayHaveForgotten(proposal), [...certificates.held().byPolicy]]).to.deep.equal([true, [next.proposal.id]]);
  });

  it('both count for the number of the next proposal', () => {
    const [older, newer] = [5, 9].map((proposerSeq) =>
      electorate.certificate({ proposal: electorate.proposal({ proposer: 2, proposerSeq }) }),
    );
    const stored = [newer, older].map((certificate) => encodeCertificate(defined(certificate, 'there are two')));

    const numbers = [[], [older], [newer]].map((some) =>
      shelf(
        stored,
        some.flatMap((one) => one?.proposal.id ?? []),
      ).certificates.lastSeqOf(2),
    );

    expect(numbers).to.deep.equal([9, 9, 9]);
  });

  it('leave no class behind if an earlier release has deleted them', () => {
    const kept = electorate.certificate();
    const gone = someDigest(1);

    expect(shelf([encodeCertificate(kept)], [kept.proposal.id, gone]).turnChanges.take().changes).to.deep.equal([forgetByPolicy(gone)]);
  });
});

describe('votes: the certificates that a node keeps', () => {
  it("leave a liar's highest number to no member that has its index in a later epoch", () => {
    const electorate = new Electorate(4);
    const proposal = electorate.proposal({ proposer: 3, proposerSeq: Number.MAX_SAFE_INTEGER });
    const stored = [encodeCertificate(electorate.certificate({ proposal }))];

    const numbers = [0, 1].map((epoch) => {
      const turnChanges = new TurnChanges();
      const boot = new BootCounters(
        undefined,
        { configuration: { ...electorate.configuration, epoch }, from: 0, hasLostStore: false },
        0,
        turnChanges,
      );
      return certificatesOf(boot, turnChanges, stored).lastSeqOf(3);
    });

    expect(numbers).to.deep.equal([Number.MAX_SAFE_INTEGER, 0]);
  });

  it('are bounded by their bytes, and a flood of large ones displaces none of other members @slow @soak', () => {
    const electorate = new Electorate(4);
    const turnChanges = new TurnChanges();
    const boot = new BootCounters(undefined, { configuration: electorate.configuration, from: 0, hasLostStore: false }, 0, turnChanges);
    const certificates = certificatesOf(boot, turnChanges);
    const items = Array.from({ length: 1024 }, () => ({ subject: 'x'.repeat(256), payloadDigest: someDigest(1) }));
    const outcome = items.map(() => 0);
    const add = (proposer: number, proposerSeq: number, isLarge: boolean): ProposalId => {
      const proposal = electorate.proposal({ proposer, proposerSeq, ...(isLarge ? { items } : {}) });
      const certificate = electorate.certificate({ proposal, outcome: isLarge ? outcome : [0] });
      certificates.add({ certificate, bytes: encodeCertificate(certificate) });
      return proposal.id;
    };

    const honest = add(0, 1, false);
    const flood = Array.from({ length: 300 }, (_, i) => add(3, i + 1, true));

    expect(certificates.has(honest)).to.equal(true);
    expect(flood.map((id) => certificates.has(id)).lastIndexOf(false), 'the oldest go first').to.equal(
      flood.filter((id) => !certificates.has(id)).length - 1,
    );
    const bytes = certificates.held().certificates.reduce((sum, each) => sum + each.length, 0);
    expect(bytes).to.be.within(60 * 1024 * 1024, 64 * 1024 * 1024);
  });

  it('are not crowded out by approved changes of past epochs, which former members can make up', () => {
    const electorate = new Electorate(4);
    const turnChanges = new TurnChanges();
    const later = new Electorate(4, { epoch: 1 });
    const boot = new BootCounters(undefined, { configuration: later.configuration, from: 0, hasLostStore: false }, 0, turnChanges);
    const certificates = certificatesOf(boot, turnChanges);
    const madeUp = electorate.certificate({ proposal: electorate.proposal({ kind: 'membership', proposer: 3 }) });
    const honest = later.certificate();

    certificates.add({ certificate: madeUp, bytes: new Uint8Array(64 * 1024 * 1024) });
    certificates.add({ certificate: honest, bytes: encodeCertificate(honest) });

    expect([madeUp, honest].map(({ proposal }) => certificates.has(proposal.id))).to.deep.equal([false, true]);
  });
});

describe('votes: a certificate that a liar sends after a record of its vote', () => {
  /** Returns whether member 0 took it: first unasked, then for a client. */
  function offer(network: VoteNetwork): readonly boolean[] {
    const certificate = network.electorate.certificate();
    const { id } = certificate.proposal;
    const liar = network.corrupt(3);
    return [false, true].map((isSought) => {
      if (isSought) network.votes(0).seek(id);
      liar.say(0, { type: 'want', proposal: id, value: someDigest(1) }, { type: 'certificate', bytes: encodeCertificate(certificate) });
      network.settle();
      return network.view(0, id) !== undefined;
    });
  }

  it('is taken if it is of this epoch', () => {
    expect(offer(new VoteNetwork(4))).to.deep.equal([true, true]);
  });

  it('is taken only for a client if it is of an earlier epoch, in which the liars may be a quorum', () => {
    const network = new VoteNetwork(4);
    network.enter([]);

    expect(offer(network)).to.deep.equal([false, true]);
  });

  it('is taken only for a client if it was forgotten, because it would displace a newer one', () => {
    const network = new VoteNetwork(4);
    const boot = defined(network.votes(0).end().boot, 'it has started');
    network.kill(0);
    network.node(0).disk.save(
      [bootChange({ ...boot, forgotten: [0, 9, 0, 0] })],
      (write) => write(),
      () => {},
    );
    network.start(0);

    expect(offer(network)).to.deep.equal([false, true]);
  });
});

describe('votes: the certificates of a node', () => {
  const electorate = new Electorate(4);
  const shelfIn = (epoch: number, stored: readonly Uint8Array[] = []) => {
    const turnChanges = new TurnChanges();
    const boot = new BootCounters(
      undefined,
      { configuration: { ...electorate.configuration, epoch }, from: 0, hasLostStore: false },
      0,
      turnChanges,
    );
    return certificatesOf(boot, turnChanges, stored);
  };

  it('are in the order of their numbers after a restart', () => {
    const stored = [5, 9, 2].map((proposerSeq) =>
      encodeCertificate(electorate.certificate({ proposal: electorate.proposal({ proposerSeq }) })),
    );

    expect([...shelfIn(0, stored).newestFirst()].map(({ proposal }) => proposal.proposal.proposerSeq)).to.deep.equal([9, 5, 2]);
  });

  it('are refused at the start if one is malformed', () => {
    expect(() => shelfIn(0, [Uint8Array.of(1)])).to.throw('the store has a malformed certificate');
  });

  it('of votes on the members are never displaced in their epoch, and bind only in it', () => {
    const certificate = electorate.certificate({ proposal: electorate.proposal({ kind: 'evict' }) });
    const large = electorate.certificate();

    const kept = [0, 1].map((epoch) => {
      const certificates = shelfIn(epoch, [encodeCertificate(certificate)]);
      certificates.add({ certificate: large, bytes: new Uint8Array(64 * 1024 * 1024) });
      return [
        certificates.has(certificate.proposal.id),
        certificates.has(large.proposal.id),
        certificates.membershipDecisions.approvedIn(0).size,
      ];
    });

    expect(kept).to.deep.equal([
      [true, true, 1],
      [false, true, 0],
    ]);
  });

  it('are decoded once for the callers of the last 16', () => {
    const all = Array.from({ length: 17 }, (_, at) =>
      electorate.certificate({ signers: 1, proposal: electorate.proposal({ proposerSeq: at + 1 }) }),
    );
    const certificates = shelfIn(0, all.map(encodeCertificate));

    const first = all.map(({ proposal }) => certificates.get(proposal.id));
    certificates.get(someDigest(1));

    expect([1, 0].map((at) => certificates.get(defined(all[at], 'there are 17').proposal.id) === first[at])).to.deep.equal([true, false]);
  });

  it('are sought for the last 256 unknown votes, until they come', () => {
    const certificates = shelfIn(0);
    const certificate = electorate.certificate();
    const ids = [...Array.from({ length: 256 }, (_, at) => someDigest(at)), certificate.proposal.id];

    for (const id of ids) certificates.seek(id);
    const sought = ids.filter((id) => certificates.isSought(id));
    certificates.add({ certificate, bytes: encodeCertificate(certificate) });

    expect([sought, certificates.isSought(certificate.proposal.id)]).to.deep.equal([ids.slice(1), false]);
  });

  it('call each listener once that has not cancelled, and none again at the end of the epoch', () => {
    const member = new LoneMember();
    const signed = member.propose();
    const calls: string[] = [];
    const listen = (name: string, id: string = signed.id) => member.votes.onCertified(id, () => calls.push(name));
    const cancelFirst = listen('first');
    cancelFirst();
    listen('second');
    cancelFirst();
    listen('third')();
    listen('unknown', proposalWith({ proposerSeq: 1 }).id);

    member.say(1, records.certificate(signed));
    listen('late');
    const atOnce = [...calls];
    member.settle();
    for (let times = 0; times < 2; times++) member.votes.end();
    member.settle();

    expect([atOnce, calls]).to.deep.equal([['second'], ['second', 'late', 'unknown']]);
  });
});
