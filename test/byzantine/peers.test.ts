import { expect } from 'chai';
import { Peer, VotePeers } from '../../src/byzantine/peers.ts';

describe('byzantine: the other members of a vote', () => {
  it('are found by their index, without this member', () => {
    const peers = new VotePeers(4, 2, () => 100);

    expect([...peers].map(([member, peer]) => peers.get(member) === peer && member)).to.deep.equal([0, 1, 3]);
    expect([peers.get(2), peers.get(4)]).to.deep.equal([undefined, undefined]);
  });

  it('wake the engine for the first reminder, which comes after two seconds at most', () => {
    const peers = new VotePeers(4, 0, () => 5000);
    expect(peers.wakeAtMs).to.equal(Infinity);

    for (const member of [1, 2]) peers.get(member)?.arm(10 * member);

    expect(peers.wakeAtMs).to.equal(2010);
  });
});

describe('byzantine: another member of a vote', () => {
  it('is reminded at the earliest time that was set, and ever more rarely until there is news or a new link', () => {
    const peer = new Peer(() => 100);
    const events = [
      () => peer.armIfIdle(0),
      () => peer.arm(50),
      () => peer.reminded(100),
      () => peer.armIfIdle(100),
      () => peer.reminded(200),
      () => peer.hurry(250),
      () => peer.reminded(250),
    ];

    expect(events.map((event) => (event(), peer.remindAtMs))).to.deep.equal([100, 100, 200, 200, 400, 250, 350]);
  });

  it('gets four answers in 100 ms', () => {
    const peer = new Peer(() => 100);

    const answers = [0, 99, 100, 199].map((nowMs) => [1, 2, 3, 4, 5].filter(() => peer.mayAnswer(nowMs)).length);

    expect(answers).to.deep.equal([4, 0, 4, 0]);
  });
});
