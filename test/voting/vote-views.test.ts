import { expect } from 'chai';
import { eventsOf, newsOf, parseVoteName } from '../../src/voting/vote-views.ts';
import { digestOfBytes, electorate, itemsFor, LoneMember, nodeOf, proposalWith, records } from './lone-member.ts';

describe("votes: a vote's name", () => {
  const id = 'ab'.repeat(32);

  it('is its id, with the number of an item after a dot', () => {
    expect([id, `${id}.1023`].map(parseVoteName)).to.deep.equal([
      { proposal: id, item: 0 },
      { proposal: id, item: 1023 },
    ]);
  });

  it('is nothing else', () => {
    for (const text of [id.slice(1), `${id}0`, ` ${id}`, `${id}.`, `${id}.12345`, `${id}.x`, id.toUpperCase()])
      expect(parseVoteName(text), text).to.equal(undefined);
  });
});

describe('votes: the view of one item', () => {
  const payloads = [Uint8Array.of(1), Uint8Array.of(2)];

  it('has its own subject, payload and choices, and the terms of the vote', () => {
    const member = new LoneMember();
    const signed = member.propose({ items: itemsFor(...payloads) });
    member.say(2, { type: 'blob', bytes: Uint8Array.of(2) }, { type: 'ballot', ballot: electorate.ballot(2, signed, [254, 1]) });
    member.nowMs += 0.5;

    const [first, second] = [0, 1].map((item) => member.votes.view(`${signed.id}.${item}`));

    expect(first).to.deep.include({ payload: undefined, ballots: [{ node: nodeOf(2), choice: null }] });
    expect(second).to.deep.include({
      subject: 'item 1',
      payloadDigest: digestOfBytes(Uint8Array.of(2)),
      ballots: [{ node: nodeOf(2), choice: 'reject' }],
    });
    expect(second).to.include({ state: 'open', leftMs: 60_000, proposer: nodeOf(1), n: 4, f: 1, quorum: 3, items: 2 });
    expect([...(second?.payload ?? [])]).to.deep.equal([2]);
  });

  it('has no time to vote at a member that may not vote', () => {
    const member = new LoneMember({ hasLostStore: true });

    expect(member.votes.view(member.propose().id)).to.deep.include({ leftMs: undefined, ballots: [] });
  });

  it('is missing for an item that the vote does not have', () => {
    const member = new LoneMember();
    const signed = member.propose();
    const whileOpen = member.votes.view(`${signed.id}.1`);

    member.say(1, records.certificate(signed));

    expect([whileOpen, member.votes.view(`${signed.id}.1`)]).to.deep.equal([undefined, undefined]);
  });
});

describe('votes: the events of a bundle', () => {
  it('are one for each item, with its own outcome', () => {
    const signed = proposalWith({ items: itemsFor(Uint8Array.of(1), Uint8Array.of(2), Uint8Array.of(3)) });

    const events = eventsOf(newsOf(signed, Uint8Array.of(1, 254, 255)));

    expect(events.map(({ vote, subject, state, outcome }) => `${vote.slice(64)} ${subject} ${state} ${outcome}`)).to.deep.equal([
      '.0 item 0 decided reject',
      '.1 item 1 no_consensus split',
      '.2 item 2 no_consensus expired',
    ]);
  });
});
