import { expect } from 'chai';
import { decodeVoteFrame } from '../../src/byzantine/channel/frame.ts';
import { unpackRecords } from '../../src/byzantine/channel/records.ts';
import { digest } from '../../src/byzantine/digest.ts';
import { someDigest } from '../support/votes/electorate.ts';
import { ordinaryRequest, VoteNetwork } from '../support/votes/vote-network.ts';
import { itemsFor, LoneMember, nodeOf, proposalWith, records } from './lone-member.ts';

const everyone = [0, 1, 2, 3];

describe('node: a Byzantine vote from proposal to certificate', () => {
  it('ends with a certificate at every member, with the ballots, and without waiting for any timer', () => {
    const network = new VoteNetwork(4);
    const id = network.begin(0);

    network.castAll(everyone, id, 'approve');

    expect(network.outcomes(id)).to.deep.equal(['approve', 'approve', 'approve', 'approve']);
    expect(network.view(2, id)).to.include({ state: 'decided', n: 4, f: 1, quorum: 3 });
    expect(network.view(2, id)?.ballots.map(({ choice }) => choice)).to.include.members(['approve', 'approve', 'approve']);
    expect(network.view(2, id)?.certificate?.attesters).to.have.length.at.least(3);
  });

  for (const n of [4, 5, 6, 7, 10])
    it(`costs no view change and no timer when one of ${n} members has failed`, () => {
      const network = new VoteNetwork(n);
      let highestView = 0;
      network.onWay = (frame) => {
        for (const record of unpackRecords(decodeVoteFrame(frame, n)?.payload ?? new Uint8Array(0)) ?? [])
          if (record.type === 'statement') highestView = Math.max(highestView, record.statement.view);
        return frame;
      };
      network.kill(n - 1);

      const id = network.begin(0);
      network.castAll([...Array(n - 1).keys()], id, 'approve');

      expect(network.outcomes(id)).to.deep.equal(Array.from({ length: n - 1 }, () => 'approve'));
      expect(highestView).to.equal(0);
    });

  it('tells a member that was cut off that its ballot came too late, and no member that took part', () => {
    const network = new VoteNetwork(4);
    const id = network.begin(0);
    network.cutOff(3);
    network.cast(3, id, 'reject');
    network.castAll([0, 1, 2], id, 'approve');

    network.heal();
    network.pass(3000);

    expect(everyone.map((member) => network.view(member, id)?.lateBallot)).to.deep.equal([undefined, undefined, undefined, 'reject']);
  });

  it('agrees that no option won when the ballots are divided', () => {
    const network = new VoteNetwork(4);
    const id = network.begin(0);

    network.castAll([0, 1], id, 'approve');
    network.castAll([2, 3], id, 'reject');

    expect(network.outcomes(id)).to.deep.equal(['split', 'split', 'split', 'split']);
    expect(network.view(0, id)?.state).to.equal('no_consensus');
  });

  it('agrees that time is up when too few ballots were cast', () => {
    const network = new VoteNetwork(4);
    const id = network.begin(0, { timeoutMs: 1000 });
    network.castAll([0, 1], id, 'approve');

    network.pass(900);
    const early = network.outcomes(id);
    network.pass(3000);

    expect(early).to.deep.equal([undefined, undefined, undefined, undefined]);
    expect(network.outcomes(id)).to.deep.equal(['expired', 'expired', 'expired', 'expired']);
  });

  it('stays open, with no false result, while fewer than a quorum live', () => {
    const network = new VoteNetwork(4);
    const id = network.begin(0, { timeoutMs: 1000 });
    network.kill(2);
    network.kill(3);

    network.castAll([0, 1], id, 'approve');
    network.pass(20_000);

    expect(network.view(0, id)).to.include({ state: 'open', outcome: undefined });
  });

  it('decides with a third of the frames lost', () => {
    const network = new VoteNetwork(4);
    let count = 0;
    network.onWay = (frame) => (count++ % 3 === 0 ? undefined : frame);

    const id = network.begin(0);
    network.pass(3000);
    network.castAll(everyone, id, 'reject');
    network.pass(10_000);

    expect(network.outcomes(id)).to.deep.equal(['reject', 'reject', 'reject', 'reject']);
  });

  it('approves by itself the kinds that the policy names, and no others', () => {
    const network = new VoteNetwork(4, { autoApprove: ['deploy'] });

    const deploy = network.begin(0, { kind: 'deploy' });
    const other = network.begin(0, { kind: 'release' });
    const without = network.begin(0, { kind: 'deploy', options: ['blue', 'green'] });
    network.settle();

    expect(network.outcomes(deploy)).to.deep.equal(['approve', 'approve', 'approve', 'approve']);
    expect(network.view(0, other)?.ballots).to.deep.equal([]);
    expect(network.view(0, without)?.ballots).to.deep.equal([]);
  });
});

describe('node: what others are told of votes', () => {
  it('is that each begins and ends, once, at each member', () => {
    const network = new VoteNetwork(4);
    const id = network.begin(0, { kind: 'deploy' });
    network.castAll(everyone, id, 'approve');

    const told = network.events.filter(({ member }) => member === 2);

    expect(told.map(({ vote, type, state, outcome }) => ({ vote, type, state, outcome }))).to.deep.equal([
      { vote: id, type: 'deploy', state: 'open', outcome: undefined },
      { vote: id, type: 'deploy', state: 'decided', outcome: 'approve' },
    ]);
  });

  it('is how many are open, ended, refused and lied about', () => {
    const network = new VoteNetwork(4);
    const decided = network.begin(0);
    const divided = network.begin(0);
    network.begin(0);
    network.castAll(everyone, decided, 'approve');
    network.castAll([0, 1], divided, 'approve');
    network.castAll([2, 3], divided, 'reject');

    expect(network.votes(1).counters).to.deep.equal({ open: 1, decided: 1, noConsensus: 1, framesRefused: 0, recordsRefused: 0, lies: 0 });
  });
});

describe("node: an agent's opinion", () => {
  it('is asked for where it judges the kind and no ballot was given, until there is one', () => {
    const network = new VoteNetwork(4, { autoApprove: ['deploy'] });
    const id = network.begin(0, { kind: 'review', subject: 'patch 7' });
    network.begin(0, { kind: 'release' });
    network.begin(0, { kind: 'deploy' });
    const questions = () => network.votes(1).questionsFor(['gpu', 'opinion:review', 'opinion:deploy']);

    const before = questions();
    network.castAll([1], id, 'approve');

    expect(before).to.have.length(1);
    expect(before[0]).to.deep.include({ type: 'vote', id, kind: 'review', subject: 'patch 7', options: ['approve', 'reject'] });
    expect(questions()).to.deep.equal([]);
    expect(network.votes(2).questionsFor(['gpu'])).to.deep.equal([]);
  });

  it('is not asked for before what the vote is about is there, nor at a node that must not vote', () => {
    const network = new VoteNetwork(4);
    network.onWay = () => undefined;
    network.begin(0, { kind: 'review', payload: new Uint8Array(9000), timeoutMs: 60_000 });
    network.onWay = (frame) => (frame.length > 9000 ? undefined : frame);
    network.pass(1000);
    const withheld = network.votes(1).questionsFor(['opinion:review']);
    network.onWay = (frame) => frame;
    network.pass(10_000);
    const arrived = network.votes(1).questionsFor(['opinion:review']);

    network.kill(1);
    network.node(1).disk.lose();
    network.start(1, { hasLostStore: true });
    network.pass(10_000);

    expect([withheld.length, arrived.length, network.votes(1).counters.open]).to.deep.equal([0, 1, 1]);
    expect(network.votes(1).questionsFor(['opinion:review'])).to.deep.equal([]);
  });

  it('is asked for at most sixteen times a heartbeat, and on all votes in turn: a judge may have no opinion on some', () => {
    const network = new VoteNetwork(4);
    for (let i = 0; i < 20; i++) network.begin(0, { kind: 'review', subject: `${i}` });
    const asked = () =>
      network
        .votes(1)
        .questionsFor(['opinion:review'])
        .map(({ subject }) => Number(subject));

    expect(asked()).to.deep.equal(Array.from({ length: 16 }, (_, i) => i));
    expect(asked().slice(0, 5)).to.deep.equal([16, 17, 18, 19, 0]);
  });
});

describe('node: what a member asks of its node', () => {
  it('says no_quorum at once, and sends nothing, when fewer than a quorum can be reached', () => {
    const network = new VoteNetwork(4);
    network.cutOff(2, 3);
    const before = network.framesFrom[0];

    const asked = network.open(0);

    expect(asked.failure).to.deep.include({ code: 'no_quorum', data: { reachable: 2, needed: 3 } });
    network.settle();
    expect(network.framesFrom[0]).to.equal(before);
  });

  it('refuses votes among fewer than four members', () => {
    expect(new VoteNetwork(3).open(0).failure?.code).to.equal('byzantine_unavailable');
  });

  it('refuses what is no proposal, and names the field', () => {
    const network = new VoteNetwork(4);
    const fieldOf = (request: Parameters<VoteNetwork['open']>[1]) => network.open(0, request).failure?.data?.['path'];

    expect(fieldOf({ minSupport: 2 })).to.equal('minSupport');
    expect(fieldOf({ minSupport: 5 })).to.equal('minSupport');
    expect(fieldOf({ options: ['a', 'a'] })).to.equal('options');
    expect(network.open(0, { payload: new Uint8Array(64 * 1024 + 1) }).failure?.code).to.equal('too_large');
  });

  it('opens one vote for a request that is sent again under the same key, and refuses another under it', () => {
    const network = new VoteNetwork(4);

    const first = network.open(0, { subject: 'web' }, 'key');
    const atOnce = network.open(0, { subject: 'web' }, 'key');
    const other = network.open(0, { subject: 'other' }, 'other key');
    network.settle();
    const repeated = network.open(0, { subject: 'web' }, 'key');
    const conflict = network.open(0, { subject: 'db' }, 'key');
    network.settle();

    expect([atOnce.value, repeated.value]).to.deep.equal([first.value, first.value]);
    expect(other.value).to.be.a('string').and.not.equal(first.value);
    expect(conflict.failure?.code).to.equal('idempotency_conflict');
    expect(network.votes(0).counters.open).to.equal(2);
  });

  it('numbers its proposals on after a restart, although its clock was set back', () => {
    const network = new VoteNetwork(4, { autoApprove: ['*'] });
    const numberOf = (subject: string): number => {
      const opened = network.open(0, { subject });
      network.settle();
      return network.votes(0).view(opened.value ?? '')?.certificate?.proposal.proposal.proposerSeq ?? 0;
    };
    const before = numberOf('web');

    network.kill(0);
    network.beganUnixMs -= 60_000;
    network.start(0);
    network.settle();

    expect(numberOf('db')).to.equal(before + 1);
  });

  it('remembers the key over a restart, and in the next epoch', () => {
    const network = new VoteNetwork(5);
    const first = network.open(0, { subject: 'web' }, 'key');
    network.settle();

    network.kill(0);
    network.start(0);
    network.settle();
    const restarted = network.open(0, { subject: 'web' }, 'key');
    network.enter([4]);
    const later = network.open(0, { subject: 'web' }, 'key');
    const conflict = network.open(0, { subject: 'db' }, 'key');
    network.settle();

    expect([restarted.value, later.value]).to.deep.equal([first.value, first.value]);
    expect(conflict.failure?.code).to.equal('idempotency_conflict');
    expect(network.votes(0).counters.open).to.equal(1);
  });

  it('rejects a second, different ballot permanently, and answers a repeated one in the same way', () => {
    const network = new VoteNetwork(4);
    const id = network.begin(0);
    network.castAll([1], id, 'approve');

    expect(network.cast(1, id, 'reject').failure).to.deep.include({ code: 'already_voted', detail: 'this node has voted approve' });
    expect(network.cast(1, id, 'other').failure).to.have.deep.property('data', { path: 'choice', in: 'body' });
    const again = network.cast(1, id, 'approve');
    network.settle();

    expect(again.value).to.equal(true);
    expect(network.view(0, id)?.ballots).to.have.length(1);
  });

  it('refuses ballots of votes that are over or unknown, and choices that are no option', () => {
    const network = new VoteNetwork(4);
    const id = network.begin(0);

    expect(network.cast(1, id, 'maybe').failure?.code).to.equal('invalid_argument');
    expect(network.cast(1, '0'.repeat(64), 'approve').failure?.code).to.equal('not_found');
    expect(network.cast(1, 'nonsense', 'approve').failure?.code).to.equal('not_found');
    network.castAll(everyone, id, 'approve');

    expect(network.cast(1, id, 'approve').failure?.code).to.equal('wrong_state');
  });

  it('is overloaded by its own 257th open vote, while others may still open theirs', () => {
    const network = new VoteNetwork(4);
    for (let i = 0; i < 256; i++) network.begin(0, { subject: `vote ${i}` });

    expect(network.open(0).failure?.code).to.equal('overloaded');
    expect(network.open(1).failure).to.equal(undefined);
  });

  it('leaves room for others when one token has opened as many votes as it may', () => {
    const network = new VoteNetwork(4);
    const openedBy = (by: string | undefined) => network.open(0, { by, timeoutMs: 604_800_000 }).failure?.code;

    const greedy = Array.from({ length: 300 }, () => openedBy('greedy'));

    expect(greedy.filter((code) => code === undefined)).to.have.length(128);
    expect(greedy.at(-1)).to.equal('overloaded');
    expect([openedBy('modest'), openedBy(undefined)], 'another token, and the leader itself').to.deep.equal([undefined, undefined]);
  });

  it('calls back once a certificate is durable, unless the caller has stopped waiting', () => {
    const network = new VoteNetwork(4);
    const id = network.begin(0);
    const called: string[] = [];
    network.votes(1).onCertified(id, () => called.push('waits'));
    const giveUp = network.votes(1).onCertified(id, () => called.push('has stopped waiting'));

    giveUp();
    network.castAll(everyone, id, 'approve');
    network.votes(1).onCertified(id, () => called.push('comes late'));
    network.settle();

    expect(called).to.deep.equal(['waits', 'comes late']);
  });
});

describe('node: payloads of votes, by their digest', () => {
  const payload = (bytes: number) => new Uint8Array(bytes).fill(7);

  for (const bytes of [1, 4096, 4097, 64 * 1024])
    it(`brings one of ${bytes} bytes to every member before it may vote`, () => {
      const network = new VoteNetwork(4, { autoApprove: ['deploy'] });

      const id = network.begin(0, { kind: 'deploy', payload: payload(bytes) });
      network.pass(2000);

      expect(network.outcomes(id)).to.deep.equal(['approve', 'approve', 'approve', 'approve']);
    });

  it('allows no vote on a missing payload, and gets the payload from any member that has it', () => {
    const network = new VoteNetwork(4);
    const holds = new Set([0]);
    let isWithheld = true;
    network.onWay = (frame, from, to) => {
      const isBlob = (unpackRecords(decodeVoteFrame(frame, 4)?.payload ?? frame) ?? []).some(({ type }) => type === 'blob');
      // The proposer gives the payload to member 1 alone.
      if (isBlob && (isWithheld || (from === 0 && to !== 1))) return undefined;
      if (isBlob) holds.add(to);
      return frame;
    };
    const id = network.begin(0, { payload: payload(10_000), timeoutMs: 60_000 });
    network.pass(500);

    expect(network.cast(1, id, 'approve').failure?.code).to.equal('unavailable');
    isWithheld = false;
    network.pass(20_000);

    expect([...holds]).to.have.members(everyone);
    expect(network.cast(3, id, 'approve').failure).to.equal(undefined);
    expect(network.view(3, id)?.payload).to.deep.equal(payload(10_000));
  });

  it('still gives a payload to others when one of two votes that share it is over', () => {
    const network = new VoteNetwork(4);
    const shared = { payload: payload(10_000) };
    const first = network.begin(0, shared);
    network.pass(2000);
    network.cutOff(3);
    const second = network.begin(0, shared);
    network.castAll([0, 1, 2], first, 'approve');
    network.heal();
    network.pass(5000);

    expect(network.view(0, first)?.state).to.equal('decided');
    expect(network.view(3, second)?.payload).to.deep.equal(shared.payload);
  });
});

describe('node: votes and the disk', () => {
  it('sends and answers nothing before it is durable', () => {
    const network = new VoteNetwork(4);
    const before = network.framesFrom[0];
    network.node(0).disk.isSlow = true;

    const asked = network.open(0);
    network.settle();
    const meanwhile = { value: asked.value, frames: network.framesFrom[0] };
    network.node(0).disk.release();
    network.settle();

    expect(meanwhile).to.deep.equal({ value: undefined, frames: before });
    expect(asked.value).to.be.a('string');
    expect(network.framesFrom[0]).to.be.greaterThan(before ?? 0);
  });

  it('keeps a ballot over kill -9 once it has left, and is free while it has not', () => {
    const network = new VoteNetwork(4);
    const id = network.begin(0);
    network.castAll([1], id, 'approve');
    network.node(2).disk.isSlow = true;
    network.cast(2, id, 'approve');
    network.settle();

    for (const member of [1, 2]) {
      network.kill(member);
      network.start(member);
    }
    network.settle();

    expect(network.cast(1, id, 'reject').failure?.code).to.equal('already_voted');
    expect(network.cast(2, id, 'reject').failure).to.equal(undefined);
    network.settle();
    expect(network.view(0, id)?.ballots.map(({ choice }) => choice)).to.deep.equal(['approve', 'reject']);
  });

  it('goes on with open votes when all members were killed', () => {
    const network = new VoteNetwork(4);
    const id = network.begin(0, { payload: new Uint8Array(9000).fill(1), timeoutMs: 60_000 });
    network.pass(2000);
    network.castAll([0, 1], id, 'approve');

    for (const member of everyone) network.kill(member);
    for (const member of everyone) network.start(member);
    network.settle();
    network.castAll([2], id, 'approve');
    network.pass(2000);

    expect(network.outcomes(id)).to.deep.equal(['approve', 'approve', 'approve', 'approve']);
  });

  it('keeps certificates over a restart', () => {
    const network = new VoteNetwork(4);
    const id = network.begin(0);
    network.castAll(everyone, id, 'approve');
    const before = network.view(1, id);

    network.kill(1);
    network.start(1);

    expect(network.view(1, id)).to.deep.equal(before);
    expect(network.votes(1).counters.open).to.equal(0);
  });

  it('never votes again in the epoch after its store was lost, also after the next restart, and still learns what is decided', () => {
    const network = new VoteNetwork(4);
    const id = network.begin(0);
    network.castAll([3], id, 'approve');

    network.kill(3);
    network.node(3).disk.lose();
    network.start(3, { hasLostStore: true, autoApprove: ['*'] });
    network.settle();
    network.kill(3);
    network.start(3, { autoApprove: ['*'] });
    network.pass(1000);
    const refused = network.cast(3, id, 'reject');
    network.castAll([0, 1, 2], id, 'approve');
    network.pass(5000);

    expect(refused.failure?.code).to.equal('unavailable');
    expect(network.outcomes(id)).to.deep.equal(['approve', 'approve', 'approve', 'approve']);
    expect(network.votes(0).evidence()).to.deep.equal([]);
  });

  it('signs no second ballot when its files were put back from a copy, once others have told it of the first', () => {
    const network = new VoteNetwork(4);
    const id = network.begin(0);
    const copy = network.node(3).disk.records();
    network.castAll([3], id, 'reject');

    network.kill(3);
    network.node(3).disk.restore(copy);
    network.start(3);
    network.pass(3000);
    const again = network.cast(3, id, 'approve');
    network.settle();

    expect(again.failure?.code).to.equal('already_voted');
    expect(network.votes(0).evidence()).to.deep.equal([]);
  });

  it('casts no ballot after a start before it has heard a quorum, because its files may be an older copy', () => {
    const network = new VoteNetwork(4, { policies: { 3: ['decision'] } });
    network.cutOff(3);
    const id = network.begin(0);
    network.heal();
    network.kill(3);
    network.cutOff(0, 1);
    network.start(3);
    network.pass(1000);

    const early = network.cast(3, id, 'reject');
    network.settle();
    const before = network.view(2, id)?.ballots;
    network.heal();
    network.pass(1000);

    expect(early.failure?.code).to.equal('unavailable');
    expect(before).to.deep.equal([]);
    expect(network.view(2, id)?.ballots).to.have.length(1);
  });

  it('announces no key before its start is counted: if it is killed before that, it has another key of the same number', () => {
    const network = new VoteNetwork(4);
    network.kill(2);
    network.kill(3);
    network.node(3).disk.isSlow = true;
    network.start(3);
    network.pass(100);
    network.kill(3);

    network.start(3);
    network.pass(1000);
    const id = network.begin(0);
    network.castAll([0, 1, 3], id, 'approve');

    expect(network.outcomes(id)).to.deep.equal(['approve', 'approve', 'approve']);
  });

  it('stops the node when a write fails', () => {
    const network = new VoteNetwork(4);
    network.node(0).disk.fails = new Error('the disk is gone');

    const asked = network.open(0);
    network.settle();

    expect(network.fatal.map(({ message }) => message)).to.deep.equal(['the disk is gone']);
    expect(asked).to.deep.equal({});
  });
});

describe('node: members that were away', () => {
  it('get the certificate of a vote that they knew', () => {
    const network = new VoteNetwork(4);
    const id = network.begin(0);
    network.cutOff(3);
    network.castAll([0, 1, 2], id, 'approve');

    network.heal();
    network.pass(3000);

    expect(network.view(3, id)?.outcome).to.equal('approve');
  });

  it('get the certificate of a vote that they know to be decided when they want what shows it', () => {
    const network = new VoteNetwork(4);
    const id = network.begin(0);
    const late = network.corrupt(3);
    network.castAll([0, 1, 2], id, 'approve');
    const answers: string[] = [];
    network.onWay = (frame, from) => {
      if (from === 0) answers.push(...(unpackRecords(decodeVoteFrame(frame, 4)?.payload ?? frame) ?? []).map(({ type }) => type));
      return frame;
    };

    late.say(0, { type: 'want', proposal: digest(id), value: someDigest(1) });
    network.settle();

    expect(answers).to.deep.equal(['certificate']);
  });

  it('get the certificate of a vote in which all other messages were lost, once a view has timed out', () => {
    const network = new VoteNetwork(4);
    const id = network.begin(0, { timeoutMs: 60_000 });
    // Member 3 hears all the others, which hear only member 3.
    network.onWay = (frame, from, to) => (from === 3 || to === 3 ? frame : undefined);
    network.castAll(everyone, id, 'approve');
    network.pass(5000);
    network.onWay = (frame, _from, to) => (to === 3 ? undefined : frame);
    network.pass(3000);
    const before = network.outcomes(id);

    network.onWay = (frame) => frame;
    network.pass(3000);

    expect(before).to.deep.equal(['approve', 'approve', 'approve', undefined]);
    expect(network.view(3, id)?.outcome).to.equal('approve');
  });

  it('find a vote that began and ended without them when somebody asks for it', () => {
    const network = new VoteNetwork(4);
    network.cutOff(3);
    const id = network.begin(0);
    network.castAll([0, 1, 2], id, 'approve');
    network.heal();
    network.pass(3000);
    const before = network.view(3, id);

    network.votes(3).seek(id);
    network.settle();

    expect(before).to.equal(undefined);
    expect(network.view(3, id)?.outcome).to.equal('approve');
  });

  it('hear of a vote that began without them and is open', () => {
    const network = new VoteNetwork(4);
    network.cutOff(3);
    const id = network.begin(0);
    network.heal();
    network.settle();

    network.castAll([0, 1, 3], id, 'reject');
    network.pass(1000);

    expect(network.outcomes(id)).to.deep.equal(['reject', 'reject', 'reject', 'reject']);
  });

  it('learn of a vote of which all first messages were lost, even before any ballot is cast', () => {
    const network = new VoteNetwork(4);
    network.onWay = () => undefined;
    const id = network.begin(0);
    network.onWay = (frame) => frame;

    network.pass(200);

    expect([1, 2, 3].map((member) => network.view(member, id)?.state)).to.deep.equal(['open', 'open', 'open']);
  });
});

describe('node: frames of votes', () => {
  it('go on under new keys after a day', () => {
    const network = new VoteNetwork(4);
    const first = network.begin(0);
    network.castAll(everyone, first, 'approve');

    network.skip(24 * 3_600_000);
    network.pass(40);
    const refusedAtChange = network.votes(0).counters.framesRefused;
    network.pass(3000);
    const second = network.begin(0);
    network.castAll(everyone, second, 'reject');

    expect(network.outcomes(second)).to.deep.equal(['reject', 'reject', 'reject', 'reject']);
    expect(network.votes(0).counters.framesRefused).to.equal(refusedAtChange);
  });

  it('are refused and counted when a bit is not right, wherever it is', () => {
    const network = new VoteNetwork(4);
    let count = 0;
    network.onWay = (frame, from, to) => {
      if (from !== 3 || to !== 0) return frame;
      const spoilt = frame.slice();
      const at = (count++ * 7) % spoilt.length;
      spoilt[at] = (spoilt[at] ?? 0) ^ 1;
      return spoilt;
    };

    const id = network.begin(1);
    network.castAll(everyone, id, 'approve');
    network.pass(500);

    expect(network.votes(0).counters.framesRefused).to.equal(count);
    expect(count).to.be.greaterThan(3);
    expect(network.outcomes(id)).to.deep.equal(['approve', 'approve', 'approve', 'approve']);
  });

  it('of another epoch are dropped', () => {
    const network = new VoteNetwork(4, {
      configurationOf: (member, configuration) => (member === 3 ? { ...configuration, epoch: 1 } : configuration),
    });

    const id = network.begin(0);
    network.castAll([0, 1, 2], id, 'approve');
    network.pass(3000);

    expect(network.outcomes(id)).to.deep.equal(['approve', 'approve', 'approve', undefined]);
    expect(network.votes(3).counters.framesRefused).to.be.greaterThan(0);
  });

  it('that repeat are refused', () => {
    const network = new VoteNetwork(4);
    const frames: (() => void)[] = [];
    network.onWay = (frame, from, to) => {
      if (to === 0) frames.push(() => network.votes(0).onFrame(network.node(from).id, frame));
      return frame;
    };
    const id = network.begin(1);
    network.castAll(everyone, id, 'approve');
    const before = network.votes(0).counters.framesRefused;

    for (const again of frames) again();
    network.settle();

    expect(network.votes(0).counters.framesRefused - before).to.equal(frames.length);
  });
});

describe('votes: the list of a node', () => {
  /** Two votes that have ended and two that are open; the second of each has two items. */
  function listed() {
    const member = new LoneMember();
    const two = itemsFor(new Uint8Array(0), new Uint8Array(0));
    const votes = [1, 2, 3, 4].map((proposerSeq) => member.propose({ proposerSeq, ...(proposerSeq % 2 === 0 ? { items: two } : {}) }));
    for (const signed of votes.slice(0, 2)) member.say(1, records.certificate(signed));
    const [a, b, c, d] = votes.map(({ id }) => id);
    return {
      list: (limit: number, after?: string) => member.votes.list(limit, after).map(({ id }) => id),
      all: [`${d}.0`, `${d}.1`, c, `${b}.0`, `${b}.1`, a],
    };
  }

  it('has the open votes first, the newest first, and each item', () => {
    const { list, all } = listed();

    expect([list(10), list(3)]).to.deep.equal([all, all.slice(0, 3)]);
  });

  it('goes on after any of its votes, and is empty after an unknown one', () => {
    const { list, all } = listed();

    for (const [at, after] of all.entries()) expect(list(3, after)).to.deep.equal(all.slice(at + 1, at + 4));
    expect([list(3, 'f'.repeat(64)), list(3, 'no id')]).to.deep.equal([[], []]);
  });
});

describe('votes: a text that names no vote', () => {
  it('is not found, not void, not sought, and calls no listener', () => {
    const member = new LoneMember();
    let calls = 0;

    member.votes.seek('nonsense');
    member.votes.onCertified('nonsense', () => calls++);
    member.settle();

    expect([member.votes.view('nonsense'), member.votes.isVoid('nonsense'), member.sent, calls]).to.deep.equal([undefined, false, [], 0]);
    expect(member.cast('nonsense')).to.equal('not_found: there is no vote nonsense');
  });
});

describe('votes: the search for a vote', () => {
  it('asks all members, but only if the vote is unknown', () => {
    const member = new LoneMember();
    const [open, ended] = [1, 2].map((proposerSeq) => member.propose({ proposerSeq }));
    if (ended !== undefined) member.say(1, records.certificate(ended));

    const asked = [open, ended, proposalWith()].map((signed) => (member.votes.seek(signed?.id ?? ''), member.settle(), member.take('get')));

    expect(asked).to.deep.equal([[], [], ['1@0', '2@0', '3@0']]);
  });
});

describe('votes: the turns of a node', () => {
  it('are one for all that has arrived together', () => {
    const member = new LoneMember();
    member.delays.length = 0;

    for (const frame of [1, 2, 3].flatMap(() => member.framesOf(1, { type: 'policy', kinds: [], asks: false })))
      member.votes.onFrame(nodeOf(1), frame);

    expect(member.delays).to.have.length(1);
  });

  it('go on until all frames are read, if one turn has too little time for them', () => {
    const member = new LoneMember();
    const frames = [1, 2, 3].flatMap(() => member.framesOf(1, { type: 'policy', kinds: [], asks: true }));
    member.readingMs = 10;

    member.receive(1, ...frames);

    expect(member.told(1)).to.deep.equal(['policy', 'policy', 'policy']);
  });

  it('come every 90 ms at most while no vote is open, and with each tick otherwise', () => {
    const member = new LoneMember();
    const turnsIn = (ms: number): number => ((member.delays.length = 0), member.pass(ms), member.delays.length);

    const calm = turnsIn(900);
    member.propose();

    expect([calm, turnsIn(100)]).to.deep.equal([10, 10]);
  });

  it('wait for more messages after a turn for many votes', () => {
    const member = new LoneMember();
    member.delays.length = 0;

    member.say(1, ...Array.from({ length: 20 }, (_, at) => records.proposal(proposalWith({ proposerSeq: at + 1 }))));

    expect(member.delays).to.deep.equal([0, 4]);
  });

  it('give a view more time after a slow write', () => {
    const member = new LoneMember();
    member.nowMs = 1000;
    member.disk.isSlow = true;
    member.propose();
    member.nowMs += 100;
    member.disk.release();
    member.settle();

    member.propose({ proposerSeq: 10, items: itemsFor(Uint8Array.of(1)) });
    member.pass(1000);

    expect(Number(member.take('get')[0]?.split('@')[1])).to.be.within(1950, 2000);
  });

  for (const end of ['stop', 'end'] as const)
    it(`take no frame and no tick after ${end === 'stop' ? 'a stop' : 'the end of the epoch'}`, () => {
      const member = new LoneMember();
      const frames = member.framesOf(1, records.proposal(proposalWith()));
      member.votes.onFrame(nodeOf(1), member.framesOf(1, { type: 'policy', kinds: [], asks: true })[0] ?? new Uint8Array(0));

      member.votes[end]();
      member.delays.length = 0;
      member.receive(1, ...frames);
      member.pass(1000, 100);

      expect([member.delays, member.sent, member.votes.counters.open]).to.deep.equal([[], [], 0]);
    });

  it('send and answer nothing if the node stops during a write', () => {
    const member = new LoneMember();
    member.disk.isSlow = true;
    const asked = member.open();

    member.votes.stop();
    member.disk.release();

    expect([asked, member.sent]).to.deep.equal([{}, []]);
  });

  it('end for good with an exception, which is reported once', () => {
    const member = new LoneMember();
    const broken = new Error('broken');

    member.votes.open(ordinaryRequest, undefined, () => {
      throw broken;
    });
    member.settle();
    member.propose();

    expect([member.fatal, member.votes.counters.open]).to.deep.equal([[broken], 1]);
    expect(member.fatal[0]).to.equal(broken);
  });

  it('warn at the start if the node may not vote', () => {
    expect([true, false].map((hasLostStore) => new LoneMember({ hasLostStore }).logs.length)).to.deep.equal([1, 0]);
  });

  it('ask for missing payloads after a restart', () => {
    const member = new LoneMember();
    member.propose({ items: itemsFor(Uint8Array.of(1)) });

    member.start([1]);
    member.pass(1100);

    expect(member.take('get')).to.deep.equal(['1@1050']);
  });
});

describe('votes: the counters of a node', () => {
  it('count each item as decided, or as without consensus if it is split or expired', () => {
    const member = new LoneMember();

    for (const [at, outcome] of [0, 1, 1, 254, 255].entries())
      member.say(1, records.certificate(member.propose({ proposerSeq: at + 1 }), outcome));

    expect(member.votes.counters).to.include({ decided: 3, noConsensus: 2, open: 0 });
  });
});

describe('votes: a restart', () => {
  it('makes a member ask the others about an open vote, which it does not for a new one', () => {
    const member = new LoneMember();
    member.propose();
    member.pass(1000, 100);
    const before = member.told(2);

    member.start();
    member.pass(200);

    expect([before, member.told(2).includes('statement')]).to.deep.equal([[], true]);
  });

  it('is refused for a node that is no member of the epoch', () => {
    expect(() => new LoneMember({ self: 'stranger' as never })).to.throw('only a member of the epoch votes');
  });
});
