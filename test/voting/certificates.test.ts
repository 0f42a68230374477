import { expect } from 'chai';
import { encodeCertificate } from '../../src/byzantine/certificates/certificate.ts';
import type { ProposalId } from '../../src/byzantine/proposal.ts';
import { defined } from '../../src/core/assert.ts';
import { nodeHashes } from '../../src/crypto/node.ts';
import { Boot } from '../../src/voting/boot.ts';
import { Certificates } from '../../src/voting/certificates.ts';
import { Flush } from '../../src/voting/turn.ts';
import { bootChange } from '../../src/voting/vote-records.ts';
import { Electorate, someDigest } from '../byzantine/electorate.ts';
import { VoteNetwork } from './vote-network.ts';

describe('votes: the certificates that a node keeps @slow', () => {
  it("leave a liar's highest number to no member that has its index in a later epoch", () => {
    const electorate = new Electorate(4);
    const proposal = electorate.proposal({ proposer: 3, proposerSeq: Number.MAX_SAFE_INTEGER });
    const stored = [encodeCertificate(electorate.certificate({ proposal }))];

    const numbers = [0, 1].map((epoch) => {
      const flush = new Flush();
      const boot = new Boot(undefined, { configuration: { ...electorate.configuration, epoch }, from: 0, hasLostStore: false }, 0, flush);
      return new Certificates(nodeHashes, stored, boot, flush, () => {}).lastSeqOf(3);
    });

    expect(numbers).to.deep.equal([Number.MAX_SAFE_INTEGER, 0]);
  });

  it('are bounded by their bytes, and a flood of large ones displaces none of other members', () => {
    const electorate = new Electorate(4);
    const flush = new Flush();
    const boot = new Boot(undefined, { configuration: electorate.configuration, from: 0, hasLostStore: false }, 0, flush);
    const certificates = new Certificates(nodeHashes, [], boot, flush, () => {});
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
    const bytes = certificates.all().reduce((sum, each) => sum + each.length, 0);
    expect(bytes).to.be.within(60 * 1024 * 1024, 64 * 1024 * 1024);
  });

  it('are not crowded out by approved changes of past epochs, which former members can make up', () => {
    const electorate = new Electorate(4);
    const flush = new Flush();
    const later = new Electorate(4, { epoch: 1 });
    const boot = new Boot(undefined, { configuration: later.configuration, from: 0, hasLostStore: false }, 0, flush);
    const certificates = new Certificates(nodeHashes, [], boot, flush, () => {});
    const madeUp = electorate.certificate({ proposal: electorate.proposal({ kind: 'membership', proposer: 3 }) });
    const honest = later.certificate();

    certificates.add({ certificate: madeUp, bytes: new Uint8Array(64 * 1024 * 1024) });
    certificates.add({ certificate: honest, bytes: encodeCertificate(honest) });

    expect([madeUp, honest].map(({ proposal }) => certificates.has(proposal.id))).to.deep.equal([false, true]);
  });
});

describe('votes: a certificate that a liar sends after a record of its vote @slow', () => {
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
