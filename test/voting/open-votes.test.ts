import { expect } from 'chai';
import { nodeHashes, verifySignature } from '../../src/crypto/node.ts';
import type { VoteContext } from '../../src/voting/context.ts';
import { Journal } from '../../src/voting/journal.ts';
import { OpenVotes } from '../../src/voting/open-votes.ts';
import { TurnChanges, AdaptiveTimeouts } from '../../src/voting/turn.ts';
import { forgetInstance } from '../../src/voting/vote-records.ts';
import { Electorate, someDigest } from '../support/votes/electorate.ts';
import { VoteNetwork } from '../support/votes/vote-network.ts';
import { digestOfBytes, electorate as four, itemsFor, LoneMember, proposalWith, records } from './lone-member.ts';

describe('node: open votes', () => {
  it('have a share for each member, also if there are so many that the liars could fill all places', () => {
    const electorate = new Electorate(49);
    const { configuration } = electorate;
    const context: Partial<VoteContext> = {
      configuration,
      trust: { hashes: nodeHashes, verify: verifySignature, configuration },
      // It only watches, so it needs no engines.
      boot: { mayVote: false } as VoteContext['boot'],
      clock: { monotonicMs: () => 0, unixMs: () => 0 },
      turnChanges: new TurnChanges(),
      timeouts: new AdaptiveTimeouts(),
    };
    const open = new OpenVotes(context as VoteContext);

    for (let proposer = 0; proposer < 16; proposer++)
      for (let proposerSeq = 1; open.hasRoomFor(proposer, 0); proposerSeq++) open.begin(electorate.proposal({ proposer, proposerSeq }));

    expect(open.hasRoomFor(48, 0)).to.equal(true);
  });
});

describe('votes: the time to vote over a restart', () => {
  const all = [0, 1, 2, 3];

  /** A vote for 25 s, of which 5 s have passed when all nodes go down. */
  function stopped() {
    const network = new VoteNetwork(4);
    const id = network.begin(0, { timeoutMs: 25_000 });
    network.skip(5000);
    for (const member of all) network.kill(member);
    const start = (): void => {
      for (const member of all) network.start(member);
      network.settle();
    };
    return { network, id, start };
  }

  it('goes on while the nodes are down', () => {
    const { network, id, start } = stopped();

    network.skip(8000);
    start();

    expect(all.map((member) => network.view(member, id)?.leftMs)).to.deep.equal([12_000, 12_000, 12_000, 12_000]);
  });

  it('ends while the nodes are down, and then the vote expires', () => {
    const { network, id, start } = stopped();

    network.skip(25_000);
    start();
    const refused = all.map((member) => network.cast(member, id, 'approve').failure?.code);
    network.pass(200);

    expect(refused).to.deep.equal(['wrong_state', 'wrong_state', 'wrong_state', 'wrong_state']);
    expect(network.outcomes(id)).to.deep.equal(['expired', 'expired', 'expired', 'expired']);
  });

  it('is at most the full time if the clock was set back, and only once', () => {
    const { network, id, start } = stopped();

    network.beganUnixMs -= 3_600_000;
    start();
    const first = network.view(0, id)?.leftMs;
    network.kill(0);
    network.skip(10_000);
    network.start(0);

    expect([first, network.view(0, id)?.leftMs]).to.deep.equal([25_000, 15_000]);
  });
});

describe('votes: the room of open votes', () => {
  const mebibyte = 1024 * 1024;

  /** The open votes of a member that only watches. A payload's digest is that of its length, which saves time. */
  function room(members = 4) {
    const configuration = { ...four.configuration, members: Array.from({ length: members }, () => four.configuration.members[0]) };
    const hashes = { sha256: ({ length }: Uint8Array) => nodeHashes.sha256(Buffer.from(`${length}`)) };
    const turnChanges = new TurnChanges();
    const clock = { monotonicMs: () => 0, unixMs: () => 0 };
    const context = {
      self: 1,
      configuration,
      trust: { hashes, configuration: four.configuration },
      boot: { mayVote: false },
      clock,
      turnChanges,
      timeouts: new AdaptiveTimeouts(),
    };
    const open = new OpenVotes(context as never);
    const signed = proposalWith();
    let made = 0;
    const begin = (sizes: readonly number[], { proposer = 1, by = 'a' } = {}) => {
      const items = sizes.map((bytes) => ({ subject: 'x'.repeat(200), payloadDigest: digestOfBytes(Buffer.from(`${bytes}`)) }));
      const instance = open.begin({
        ...signed,
        id: someDigest(0).slice(0, 56).concat(`${made++}`.padStart(8, '0')) as never,
        proposal: { ...signed.proposal, proposer, items },
      });
      instance.by = by;
      return instance;
    };
    const hold = (bytes: number) => open.hold({ length: bytes } as Uint8Array);
    return { open, turnChanges, begin, hold };
  }

  it('has 256 votes for each proposer, and 4,096 for all', () => {
    const counts = [4, 32].map((members) => {
      const { open, begin } = room(members);
      while (open.hasRoomFor(1, 0)) begin([0]);
      return [open.size, open.hasRoomFor(2, 0)];
    });

    expect(counts).to.deep.equal([
      [256, true],
      [128, true],
    ]);
  });

  it('counts a proposal once for each 8 KiB, until it ends', () => {
    const { open, begin } = room();
    const small = begin([0]);
    const large = begin(Array.from({ length: 100 }, () => 0));
    const parts = [open.partOf(small), open.partOf(large)];

    open.end(large);
    open.end(large);

    expect([...parts, open.partOf(small), open.takeTouched()]).to.deep.equal([1 / 4, 3 / 4, 1, [small]]);
  });

  it('has 16 MiB of payloads for each of four proposers, and gets them back at the end of a vote', () => {
    const { open, begin, hold } = room();
    const first = begin([10 * mebibyte, 5 * mebibyte]);
    const second = begin([2 * mebibyte]);
    const ofAnother = begin([2 * mebibyte], { proposer: 2 });

    const held = [10, 5, 2].map((size) => hold(size * mebibyte));
    const fits = [mebibyte, mebibyte + 1].map((bytes) => open.hasRoomFor(1, bytes));
    open.end(first);

    expect([held, fits, hold(2 * mebibyte)]).to.deep.equal([[[first], [first], [ofAnother]], [true, false], [second]]);
  });

  it('leaves one token half of the bytes, and counts no votes of other nodes for it', () => {
    const { open, begin, hold } = room();
    begin([4 * mebibyte, 2 * mebibyte]);
    begin([3 * mebibyte], { proposer: 2 });
    for (const size of [4, 2, 3]) hold(size * mebibyte);

    const fits = (token: string, bytes: number) => [open.hasShareFor(token, bytes), open.hasShareFor(token, bytes + 1)];
    expect([fits('a', 4 * mebibyte), fits('b', 10 * mebibyte)]).to.deep.equal([
      [true, false],
      [true, false],
    ]);
  });

  it('keeps no payload that no open vote needs, and deletes the stored ones with their vote', () => {
    const { open, turnChanges, begin, hold } = room();
    const vote = begin([0, 7]);
    hold(7);
    const unneeded = hold(8);
    turnChanges.take();

    open.end(vote);

    expect([unneeded, hold(7), open.payload(digestOfBytes(Buffer.from('7')))]).to.deep.equal([[], [], undefined]);
    expect(turnChanges.take().changes).to.deep.equal(forgetInstance(vote.proposal.id, vote.saved, [digestOfBytes(Buffer.from('7'))]));
  });

  it('gives a payload out from any vote that has it', () => {
    const { open, begin, hold } = room();
    const full = begin([16 * mebibyte]);
    hold(16 * mebibyte);
    begin([7]);
    begin([7], { proposer: 2 });

    hold(7);

    expect([full.hasAllPayloads, open.payload(digestOfBytes(Buffer.from('7')))?.length]).to.deep.equal([true, 7]);
  });
});

describe('votes: the disk of a node', () => {
  it('keeps nothing of a vote but its certificate', () => {
    const member = new LoneMember();
    const payload = Uint8Array.of(1);
    const signed = member.propose({ items: itemsFor(payload) });
    member.say(1, { type: 'blob', bytes: payload });
    member.cast(signed.id);
    member.decide(signed);

    member.say(1, records.certificate(signed));

    const stored = member.disk.records();
    expect([...new Journal(stored, () => true).records()]).to.deep.equal([]);
    expect(stored.map(({ key }) => String.fromCodePoint(key[0] ?? 0)).toSorted()).to.deep.equal(['b', 'c', 'j']);
  });
});
