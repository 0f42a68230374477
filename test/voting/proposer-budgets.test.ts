import { expect } from 'chai';
import { encodeSignedProposal } from '../../src/byzantine/encoding/encoding.ts';
import type { Proposal, SignedProposal } from '../../src/byzantine/proposal.ts';
import { VoteNetwork } from '../support/votes/vote-network.ts';
import { digestOfBytes, itemsFor, LoneMember, proposalWith, records } from './lone-member.ts';

const mebibyte = 1024 * 1024;
const times = <T>(length: number, make: (at: number) => T): T[] => Array.from({ length }, (_, at) => make(at));
const largeItems = times(1000, (at) => ({ subject: `${at}`.padEnd(256, 'x'), payloadDigest: digestOfBytes(new Uint8Array(0)) }));
/** Eight of these fill the room of their proposer. */
const large = (proposerSeq: number, changes: Partial<Proposal> = {}): SignedProposal =>
  proposalWith({ items: largeItems, proposerSeq, ...changes });
const isOpen = (member: LoneMember, { id }: SignedProposal): boolean => member.votes.view(id)?.state === 'open';

describe('votes: the bytes that a proposer makes a member store', () => {
  /** Member 1 has used up its budget with 16 MiB of payloads, which leaves a debt of 2 s. */
  function indebted(): LoneMember {
    const member = new LoneMember();
    const payloads = times(256, (at) => new Uint8Array(65_535).fill(at));
    member.propose({ items: itemsFor(...payloads) });
    for (const bytes of payloads) member.say(1, { type: 'blob', bytes });
    return member;
  }

  it('delay its next votes until they are paid for, and those of no other proposer', () => {
    const member = indebted();
    const next = [proposalWith({ proposerSeq: 100 }), proposalWith({ proposer: 2, proposerSeq: 100 })];

    member.say(2, ...next.map(records.proposal));
    const states = [0, 1900, 200].map((ms) => (member.pass(ms, 100), next.map((signed) => isOpen(member, signed))));

    expect(states).to.deep.equal([
      [false, true],
      [false, true],
      [true, true],
    ]);
  });

  it('are a mebibyte of proposals a second, which begin in their order, and are not asked for while they wait @slow', () => {
    const member = indebted();
    const sent = times(7, (at) => large(100 + at));
    for (const signed of sent) member.say(1, records.proposal(signed), records.statement(signed));
    member.sent = [];

    member.pass(3000, 100);
    const begun = sent.map((signed) => isOpen(member, signed));
    member.pass(1000, 100);

    expect(encodeSignedProposal(large(1)).length).to.be.within(mebibyte / 4, mebibyte / 3);
    expect(begun).to.deep.equal([true, true, true, true, false, false, false]);
    expect([sent.every((signed) => isOpen(member, signed)), member.take('get')]).to.deep.equal([true, []]);
  });

  it('take room while they wait', () => {
    const member = indebted();

    member.say(1, ...times(300, (at) => records.proposal(proposalWith({ proposerSeq: 100 + at }))));
    member.pass(3000, 1000);

    // The vote with the payloads takes two places.
    expect(member.votes.counters.open).to.equal(1 + 254);
  });
});

describe('votes: a proposal that has found no room', () => {
  it('is not asked for again until its proposer has room, however long another member talks about it', () => {
    const member = new LoneMember();
    const [first] = times(256, (at) => proposalWith({ proposerSeq: 1 + at })).map(
      (signed) => (member.say(1, records.proposal(signed)), signed),
    );
    const signed = proposalWith({ proposerSeq: 1000 });
    const askedIn = (seconds: number): number => {
      for (let second = 0; second < seconds; second++) {
        member.say(2, records.statement(signed));
        member.pass(1000, 200);
      }
      return member.take('get').length;
    };
    member.say(2, records.statement(signed), records.proposal(signed));

    const whileFull = askedIn(12);
    member.say(1, records.certificate(first ?? signed));

    expect([whileFull, askedIn(4) > 0]).to.deep.equal([0, true]);
  });
});

describe('votes: the votes of a proposer that expire', () => {
  /** Three honest members, to which a liar has sent 100 votes with the shortest time, each in another order. */
  function flooded(): VoteNetwork {
    const network = new VoteNetwork(4, { autoApprove: ['decision'] });
    const liar = network.corrupt(3);
    const proposals = times(100, (at) => network.electorate.proposal({ kind: 'other', proposer: 3, proposerSeq: 1 + at, timeoutMs: 100 }));
    for (const to of [0, 1, 2]) liar.say(to, ...[...proposals.slice(33 * to), ...proposals.slice(0, 33 * to)].map(records.proposal));
    network.settle();
    return network;
  }

  it('are 16 in 4 s, and all end @slow', () => {
    const network = flooded();

    network.pass(5000);
    const early = network.votes(0).counters.noConsensus;
    network.pass(30_000);

    expect(early).to.be.within(2 * 16, 3 * 16);
    expect([0, 1, 2].map((member) => network.votes(member).counters.noConsensus)).to.deep.equal([100, 100, 100]);
  });

  it('hold up no vote of another proposer, whether it is decided or expires @slow', () => {
    const network = flooded();
    network.pass(500);

    const ids = [network.begin(1), network.begin(1, { kind: 'other', timeoutMs: 100 })];
    network.pass(1500);

    expect(ids.map((id) => network.view(0, id)?.outcome)).to.deep.equal(['approve', 'expired']);
  });
});
