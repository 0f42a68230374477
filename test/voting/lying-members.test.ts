import { expect } from 'chai';
import { digest, digestOf } from '../../src/byzantine/digest.ts';
import { encodeSignedProposal } from '../../src/byzantine/encoding/encoding.ts';
import { nodeHashes } from '../../src/crypto/node.ts';
import { someDigest } from '../support/votes/electorate.ts';
import { VoteNetwork } from '../support/votes/vote-network.ts';

const someSignature = { signature: new Uint8Array(64), index: 0, path: [] };

describe('node: members that lie', () => {
  const doubleBallots = (network: VoteNetwork, id: string, member: number) => {
    const signed = { ...network.electorate.proposal(), id: digest(id) };
    return [0, 1].map((choice) => ({ type: 'ballot' as const, ballot: network.electorate.ballot(member, signed, [choice]) }));
  };

  it('leave evidence when they vote twice, which is kept over a restart; and the others decide', () => {
    const network = new VoteNetwork(4);
    const id = network.begin(0);
    const liar = network.corrupt(3);

    liar.sayToAll(...doubleBallots(network, id, 3));
    network.settle();
    network.kill(0);
    network.start(0);
    network.settle();
    network.castAll([0, 1, 2], id, 'approve');
    network.pass(3000);

    expect(network.votes(0).evidence()).to.have.length(1);
    expect(network.votes(0).evidence()[0]?.evidence).to.include({ kind: 'double_ballot', member: 3, proposal: id });
    expect([0, 1, 2].map((member) => network.view(member, id)?.outcome)).to.deep.equal(['approve', 'approve', 'approve']);
  });

  it('leave evidence that outlives their epoch, also over a restart', () => {
    const network = new VoteNetwork(5);
    const ids = [0, 1].map((i) => network.begin(0, { subject: `vote ${i}` }));
    const liar = network.corrupt(3);
    liar.sayToAll(...doubleBallots(network, ids[0] ?? '', 3));
    network.settle();

    network.enter([4]);
    const after = network.votes(0).evidence();
    network.kill(0);
    network.start(0);

    expect(after.map(({ epoch, evidence }) => [epoch, evidence.member])).to.deep.equal([[0, 3]]);
    expect(network.votes(0).evidence()).to.deep.equal(after);
  });

  it('do not fill a book with what they do again', () => {
    const network = new VoteNetwork(4);
    const ids = Array.from({ length: 40 }, (_, i) => network.begin(0, { subject: `vote ${i}` }));
    const liar = network.corrupt(3);

    for (const id of ids) liar.say(0, ...doubleBallots(network, id, 3));
    network.settle();

    expect(network.votes(0).evidence()).to.have.length(32);
  });

  it('fill no more than their own share of open votes', () => {
    const network = new VoteNetwork(4);
    const liar = network.corrupt(3);
    const proposals = Array.from({ length: 300 }, (_, i) => network.electorate.proposal({ proposer: 3, proposerSeq: i + 1 }));

    liar.say(0, ...proposals.map((signed) => ({ type: 'proposal' as const, bytes: encodeSignedProposal(signed) })));
    network.settle();

    expect(network.votes(0).counters.open).to.equal(256);
    expect(network.open(0).failure).to.equal(undefined);
  });

  const large = (network: VoteNetwork, proposerSeq: number) => {
    const payloadDigest = digestOf(nodeHashes.sha256(new Uint8Array(0)));
    const items = Array.from({ length: 1000 }, (_, i) => ({ subject: `${i}`.padEnd(256, 'x'), payloadDigest }));
    return network.electorate.proposal({ proposer: 3, proposerSeq, items });
  };

  it('fill that share with a few large proposals', () => {
    const network = new VoteNetwork(4);
    const liar = network.corrupt(3);

    for (let i = 1; i <= 10; i++) liar.say(0, { type: 'proposal', bytes: encodeSignedProposal(large(network, i)) });
    network.settle();

    expect(network.votes(0).counters.open).to.equal(8);
  });

  it('make honest members send each other a large proposal once, and not at each request', () => {
    const network = new VoteNetwork(4);
    const liar = network.corrupt(3);
    for (let i = 1; i <= 8; i++) liar.say(0, { type: 'proposal', bytes: encodeSignedProposal(large(network, i)) });
    const signed = network.electorate.proposal({ ...large(network, 9).proposal, timeoutMs: 100 });
    for (const to of [1, 2]) liar.say(to, { type: 'proposal', bytes: encodeSignedProposal(signed) });
    let sent = 0;
    network.onWay = (frame, from) => {
      if (from !== 3 && frame.length > 256_000) sent++;
      return frame;
    };

    network.pass(1000);

    expect(sent).to.equal(1);
  });

  it('fill no more than their own share of payloads, and can still be evicted', () => {
    const network = new VoteNetwork(4);
    const liar = network.corrupt(3);
    const payloads = Array.from({ length: 4 }, (_, i) => new Uint8Array(65_536).fill(i));
    const items = payloads.map((payload, i) => ({ subject: `${i}`, payloadDigest: digestOf(nodeHashes.sha256(payload)) }));
    const proposals = Array.from({ length: 256 }, (_, i) => network.electorate.proposal({ proposer: 3, proposerSeq: i + 1, items }));

    liar.sayToAll(...proposals.map((signed) => ({ type: 'proposal' as const, bytes: encodeSignedProposal(signed) })));
    network.settle();
    for (const bytes of payloads) liar.sayToAll({ type: 'blob', bytes });
    network.settle();
    const id = network.begin(0, { payload: new Uint8Array(1000) });
    network.castAll([0, 1, 2], id, 'approve');

    expect(network.view(0, id)?.outcome).to.equal('approve');
  });

  it('make no node ask for thousands of payloads that do not exist', () => {
    const network = new VoteNetwork(4);
    const liar = network.corrupt(3);
    const items = Array.from({ length: 1024 }, (_, i) => ({
      subject: `${i}`,
      payloadDigest: digestOf(nodeHashes.sha256(Buffer.from(`${i}`))),
    }));
    for (let proposerSeq = 1; proposerSeq <= 8; proposerSeq++)
      liar.say(0, { type: 'proposal', bytes: encodeSignedProposal(network.electorate.proposal({ proposer: 3, proposerSeq, items })) });
    network.settle();
    liar.heard.length = 0;

    network.pass(3000);

    expect(liar.heard.filter(({ type }) => type === 'get').length).to.be.within(1, 256);
  });

  it('pay for each record about a vote that does not exist, and are asked for it only a few times', () => {
    const network = new VoteNetwork(4);
    const liar = network.corrupt(3);
    const want = (i: number) => ({ type: 'want', proposal: digest(String(i).padStart(64, '0')), value: digest('0'.repeat(64)) }) as const;
    network.pass(1000);
    const before = network.votes(0).counters.framesRefused;

    for (let frame = 0; frame < 40; frame++) liar.say(0, ...Array.from({ length: 512 }, (_, i) => want(512 * frame + i)));
    network.pass(6000);

    expect(network.votes(0).counters.framesRefused - before).to.be.within(25, 35);
    expect(liar.heard.filter((record) => record.type === 'get' && record.digest === want(0).proposal)).to.have.length(5);
  });

  it('open no vote in the name of another', () => {
    const network = new VoteNetwork(4);
    const liar = network.corrupt(3);
    const signed = network.electorate.proposal({ proposer: 3 });
    const forged = { ...signed, proposal: { ...signed.proposal, proposer: 1 } };

    liar.say(0, { type: 'proposal', bytes: encodeSignedProposal(forged) });
    network.settle();

    expect(network.votes(0).counters).to.include({ open: 0, recordsRefused: 1 });
  });

  it('are not listened to any more in a second in which they said too much that is wrong', () => {
    const network = new VoteNetwork(4);
    const liar = network.corrupt(3);
    const forged = Array.from({ length: 100 }, (_, i) => network.electorate.proposal({ proposer: 3, proposerSeq: i + 1, kind: 'x' })).map(
      (signed) => ({ type: 'proposal' as const, bytes: encodeSignedProposal({ ...signed, signature: new Uint8Array(64) }) }),
    );
    const refused = () => network.votes(0).counters.recordsRefused;
    // It has paid for its key.
    network.pass(1000);

    liar.say(0, ...forged);
    network.settle();
    const first = refused();
    const id = network.begin(0);
    network.castAll([0, 1, 2], id, 'approve');
    network.pass(1000);
    liar.say(0, ...forged);
    network.settle();

    expect([first, refused()]).to.deep.equal([20, 40]);
    expect(network.view(0, id)?.outcome).to.equal('approve');
  });

  it('are not listened to any more in a second in which their words have cost two thousand checks, though all are rightly signed', () => {
    const network = new VoteNetwork(4);
    const liar = network.corrupt(3);
    const items = Array.from({ length: 12 }, () => ({ subject: 'x', payloadDigest: digest('0'.repeat(64)) }));
    const signed = network.electorate.proposal({ proposer: 3, items });
    const attestations = Array.from({ length: 2500 }, (_, i) => {
      const outcome = items.map((_item, bit) => (i >> bit) & 1);
      const attestation = network.electorate.attestation(signed, outcome);
      const signature = network.electorate.sign(3, { type: 'attestation', attestation });
      return { type: 'attestation' as const, attestation: { proposal: signed.id, member: 3, outcome: attestation.outcome, signature } };
    });
    const noticed = () => network.votes(0).counters.lies;
    // It has paid for its key.
    network.pass(1000);

    liar.say(0, { type: 'proposal', bytes: encodeSignedProposal(signed) }, ...attestations);
    network.settle();
    const first = noticed();
    network.pass(1000);
    liar.say(0, ...attestations.slice(0, 10));
    network.settle();

    expect(first).to.be.within(1900, 2016);
    expect(noticed()).to.be.above(first);
    expect(network.votes(0).evidence()).to.have.length(1);
  });

  it('push out nothing that others say of a vote whose proposal is late', () => {
    const network = new VoteNetwork(4);
    const liar = network.corrupt(3);
    let isHeld = true;
    network.onWay = (frame, from, to) => (isHeld && from === 0 && to === 2 ? undefined : frame);
    const id = network.begin(0);
    network.castAll([1], id, 'approve');

    for (let i = 0; i < 10; i++)
      liar.say(
        2,
        ...Array.from({ length: 512 }, (_, j) => ({ type: 'want' as const, proposal: someDigest(j % 256), value: someDigest(i) })),
      );
    network.settle();
    isHeld = false;
    network.pass(400);

    expect(network.view(2, id)?.ballots.map(({ node }) => node)).to.deep.equal([network.node(1).id]);
  });

  it('are not taken for others, whose proposals came after what they said of them', () => {
    const network = new VoteNetwork(4);
    const liar = network.corrupt(3);
    network.onWay = (frame, from, to) => (from === 0 && to === 1 ? undefined : frame);
    const ids = Array.from({ length: 30 }, (_, i) => network.begin(0, { subject: `vote ${i}`, timeoutMs: 60_000 }));
    // It has paid for its key.
    network.pass(1000);
    for (const id of ids) {
      const signed = { ...network.electorate.proposal(), id: digest(id) };
      liar.say(1, { type: 'ballot', ballot: { ...network.electorate.ballot(3, signed, [0]), signature: someSignature } });
    }
    network.settle();
    network.onWay = (frame) => frame;

    network.pass(200);

    expect(network.votes(1).counters).to.include({ open: 30, recordsRefused: 20 });
  });

  it('do not end a vote by a certificate that lacks signatures', () => {
    const network = new VoteNetwork(4);
    const id = network.begin(0);
    const liar = network.corrupt(3);
    const view = network.view(0, id);

    liar.say(0, {
      type: 'attestation',
      attestation: { proposal: digest(id), member: 1, outcome: Uint8Array.of(0), signature: someSignature },
    });
    network.pass(1000);

    expect(view?.state).to.equal('open');
    expect(network.view(0, id)?.state).to.equal('open');
  });
});
