import { expect } from 'chai';
import { simulatedKeys } from '../../../sim/world/simulated-keys.ts';
import { openGuard } from '../../../sim/world/world.ts';
import { type NodeId, nodeId, type Term } from '../../../src/core/ids.ts';
import type { Clock } from '../../../src/core/time.ts';
import { encodeConfigurationChange, type MemberChange } from '../../../src/raft/configuration-change.ts';
import { configurationOf } from '../../../src/raft/configuration.ts';
import type { RaftMessage } from '../../../src/raft/messages.ts';
import { ElectionProofs, permitMessage } from '../../../src/replica/liars/election-proofs.ts';
import { MessageValidator } from '../../../src/replica/liars/message-validator.ts';
import type { Election } from '../../../src/wire/frames.ts';
import { contextOf } from '../support.ts';

const [n1, n2, n3, n4, n5] = ['n1', 'n2', 'n3', 'n4', 'n5'].map(nodeId) as [NodeId, NodeId, NodeId, NodeId, NodeId];
const voters = [n1, n2, n3];

const heartbeat = (term: Term): RaftMessage => ({ type: 'Heartbeat', term, leaderCommit: 0, context: 0 });

const request = (term: Term) =>
  ({
    type: 'RequestVote',
    term,
    preVote: false,
    transfer: false,
    lastLogIndex: 9,
    lastLogTerm: 1,
    commitIndex: 0,
    commitTerm: 0,
  }) as const satisfies RaftMessage;

const answer = (term: Term, preVote = false): RaftMessage => ({
  type: 'RequestVoteResponse',
  term,
  preVote,
  voteGranted: true,
  commitIndex: 0,
  commitTerm: 0,
});

/** The elections of one of these voters, with the leaders that it has asked for their votes. */
function member(
  id: NodeId,
  clock: Clock = { monotonicMs: () => 0, unixMs: () => 2e12 },
  { founders = voters, isVoter = () => false }: { readonly founders?: readonly NodeId[]; readonly isVoter?: () => boolean } = {},
) {
  const asked: NodeId[] = [];
  const epochsTold: number[] = [];
  const guard = openGuard(founders);
  const context = contextOf({ id, founding: configurationOf(founders), guard, keys: simulatedKeys(id), clock, isVoter });
  guard.restore([], context.raft.configuration);
  const ask = (leader: NodeId, epoch: number): void => {
    asked.push(leader);
    epochsTold.push(epoch);
  };
  const elections = new ElectionProofs({ ...context, ask });
  return { elections, asked, epochsTold, guard, raft: context.raft, validator: new MessageValidator({ ...context, elections }) };
}

/** A vote as its voter sends it. */
function voteOf(voter: NodeId, candidate: NodeId, term: Term): Election {
  const election = member(voter).elections.with(candidate, [answer(term)]);
  if (election === undefined) throw new Error('a granted vote is signed');
  return election;
}

const electionOf = (leader: NodeId, term: Term, by: readonly NodeId[]): Election => ({
  term,
  leader,
  votes: by.flatMap((voter) => voteOf(voter, leader, term).votes),
  epochs: [],
});

describe('replica: elections with proof', () => {
  it('follows a leader that shows the votes of a majority, for that term alone', () => {
    const { elections, asked } = member(n1);

    elections.hear(n2, electionOf(n2, 5, [n2, n3]));

    expect(elections.mayPass(n2, heartbeat(5))).to.equal(true);
    expect(elections.mayPass(n2, heartbeat(6))).to.equal(false);
    expect(elections.mayPass(n3, heartbeat(5))).to.equal(false);
    expect(asked).to.deep.equal([n2, n3]);
  });

  const votes = voteOf(n2, n2, 5).votes;
  const lies: Readonly<Record<string, Election>> = {
    'its own vote alone': electionOf(n2, 5, [n2]),
    'its own vote twice': { ...electionOf(n2, 5, [n2]), votes: [...votes, ...votes] },
    'the votes of another term': { ...electionOf(n2, 4, [n2, n3]), term: 5 },
    'the votes for another candidate': { ...electionOf(n3, 5, [n2, n3]), leader: n2 },
    'the vote of a learner': electionOf(n2, 5, [n2, n4]),
    'a forged vote': { ...electionOf(n2, 5, [n2]), votes: [...votes, { voter: n3, signature: new Uint8Array(64) }] },
  };
  for (const [name, lie] of Object.entries(lies)) {
    it(`ignores a leader that shows ${name}`, () => {
      const { elections } = member(n1);

      elections.hear(n2, lie);

      expect(elections.mayPass(n2, heartbeat(5))).to.equal(false);
    });
  }

  it('ignores a learner, even with votes of a majority', () => {
    const { elections } = member(n1);

    elections.hear(n4, electionOf(n4, 5, [n2, n3]));

    expect(elections.mayPass(n4, heartbeat(5))).to.equal(false);
  });

  it('counts a vote only with its signature, because it could prove nothing otherwise', () => {
    const { elections } = member(n1);
    elections.mayPass(n1, answer(5));

    const before = elections.mayPass(n2, answer(5));
    elections.hear(n2, voteOf(n2, n1, 5));

    expect(before).to.equal(false);
    expect(elections.mayPass(n2, answer(5))).to.equal(true);
  });

  it('lets a voter name every term that the other nodes accept too, and none above', () => {
    const { elections } = member(n1);
    const later = (term: Term): RaftMessage => ({ type: 'HeartbeatResponse', term, context: 0, rejoining: 0, leaseMs: 0 });

    expect(elections.mayPass(n2, later(2e12))).to.equal(true);
    expect(elections.mayPass(n2, later(2e12 + 1))).to.equal(false);
  });

  it('stands again above the term that a single node is stuck in, at once for nobody and last for learners', () => {
    const above: Term[] = [];
    let nowMs = 0;
    const four = configurationOf([n1, n2, n3, n4]);
    const guard = openGuard(four.voters);
    const clock = { monotonicMs: () => nowMs, unixMs: () => 2e12 };
    const context = contextOf({ id: n1, founding: four, guard, keys: simulatedKeys(n1), clock });
    guard.restore([], four);
    const led = { term: 5, role: 'leader', leader: n1, configuration: four, changesUpTo: () => [], resign() {}, campaign() {} } as const;
    const status = () => context.raft.status();
    const raft = { ...led, status, isLed: true, isBound: false, standAbove: (term: Term) => void above.push(term) };
    const elections = new ElectionProofs({ ...context, raft, ask: () => {} });
    const name = (node: NodeId, atMs: number, term = 9): boolean => {
      nowMs = atMs;
      return elections.mayPass(node, { type: 'HeartbeatResponse', term, context: 0, rejoining: 0, leaseMs: 0 });
    };

    expect([name(n2, 0), name(n5, 0)]).to.deep.equal([false, false]);
    expect(above).to.deep.equal([]);
    name(n5, 100_000);
    // A follower whose clock is a little behind would drop a request above this term.
    name(n2, 100_000, 2e12);
    name(n2, 100_000);
    expect(above).to.deep.equal([9]);
    name(n5, 600_000);
    expect(above).to.deep.equal([9, 9]);
    expect(elections.with(n3, [{ ...request(10), transfer: true }])).to.include({ term: 10, leader: n1 });
    // Only more voters than there may be liars with one whom they led astray end its term.
    expect([name(n2, 700_000), name(n3, 700_000), name(n4, 700_000)]).to.deep.equal([false, false, true]);
  });

  it('lets nodes of which one voter says that they vote end no term of a leader', () => {
    const { elections, raft } = member(n1, undefined, { founders: [n1, n2, n3, n4], isVoter: () => true });
    raft.step(n2, heartbeat(5));
    const later: RaftMessage = { type: 'HeartbeatResponse', term: 9, context: 0, rejoining: 0, leaseMs: 0 };

    const strangers = ['n5', 'n6', 'n7'].map((name) => elections.mayPass(nodeId(name), later));
    const members = [n2, n3, n4].map((node) => elections.mayPass(node, later));

    expect(strangers).to.deep.equal([false, false, false]);
    expect(members).to.deep.equal([false, false, true]);
  });

  it('lets only voters ask for votes, and refuse theirs', () => {
    const { elections } = member(n1);

    for (const preVote of [true, false]) {
      const refusal = { type: 'RequestVoteResponse', term: 0, preVote, voteGranted: false, commitIndex: 9, commitTerm: 1 } as const;
      for (const message of [{ ...request(5), preVote }, refusal]) {
        expect(elections.mayPass(n2, message)).to.equal(true);
        expect(elections.mayPass(n4, message)).to.equal(false);
      }
    }
  });

  /** A voter of four that follows n1 in term 5, and has seen n1's permit for itself in term 10. */
  function withPermit(clock?: Clock) {
    const voter = member(n3, clock, { founders: [n1, n2, n3, n4] });
    voter.raft.step(n1, heartbeat(5));
    voter.elections.maintain();
    const signature = simulatedKeys(n1).sign(permitMessage('c1', 10, n1, n1));
    voter.elections.hear(n1, { term: 10, leader: n1, votes: [{ voter: n1, signature }], epochs: [] });
    return voter;
  }

  it('waits only once for the election of a permit, however often a pre-vote repeats it', () => {
    let nowMs = 0;
    const { elections, raft } = withPermit({ monotonicMs: () => nowMs, unixMs: () => 2e12 });
    const replay = () => elections.asPermitted(n1, { ...request(10), preVote: true, transfer: true });
    replay();
    for (let tick = 0; tick < 1000; tick++) raft.tick();

    nowMs += 60_000;
    replay();

    expect(elections.mayPass(n2, request(6))).to.equal(true);
  });

  it('ignores a permit once another leader has followed the one that gave it', () => {
    const { elections, raft } = withPermit();

    raft.step(n2, heartbeat(6));

    expect(elections.asPermitted(n1, { ...request(10), transfer: true })).to.include({ transfer: false });
  });

  it('takes no later term from one voter in the election of a permit, even in its own turn', () => {
    const { validator, raft } = withPermit({ monotonicMs: () => 0, unixMs: () => 2e12 + 16_000 });
    validator.step(n1, { ...request(10), transfer: true });

    validator.step(n4, { type: 'HeartbeatResponse', term: 20, context: 0, rejoining: 0, leaseMs: 0 });

    expect(raft.term).to.equal(10);
  });

  it('lets no former leader replace the permit of a later one', () => {
    const { elections, raft } = member(n3);
    elections.hear(n1, electionOf(n1, 5, [n1, n2]));
    raft.step(n2, request(7));

    elections.hear(n1, voteOf(n1, n3, 8));

    expect(elections.with(n2, [{ ...request(8), transfer: true }])).to.equal(undefined);
  });

  it('shows no signatures of learners, of which a long term may have more than a frame holds', () => {
    const { elections } = member(n1);
    elections.mayPass(n1, answer(5));

    for (const signer of [n2, n5]) elections.hear(signer, voteOf(signer, n1, 5));

    expect(elections.with(n3, [heartbeat(5)])?.votes.map(({ voter }) => voter)).to.deep.equal([n1, n2]);
  });

  it("believes that a leader wants an election only with the leader's permit, for that node and the next term", () => {
    const leader = member(n1);
    const target = member(n2);
    const voter = member(n3);
    const proof = electionOf(n1, 5, [n1, n2]);
    for (const { elections, raft } of [target, voter]) {
      elections.hear(n1, proof);
      raft.step(n1, heartbeat(5));
    }
    const asked = { ...request(6), transfer: true };

    const permit = leader.elections.with(n2, [{ type: 'TimeoutNow', term: 5, leaderCommit: 0 }]);
    if (permit !== undefined) target.elections.hear(n1, permit);
    const shown = target.elections.with(n3, [asked]);
    const before = voter.elections.asPermitted(n2, asked);
    if (shown !== undefined) voter.elections.hear(n2, shown);

    expect(before).to.deep.equal({ ...asked, transfer: false });
    expect(voter.elections.asPermitted(n2, asked)).to.deep.equal(asked);
    expect(voter.elections.asPermitted(n2, { ...asked, term: 7 })).to.include({ transfer: false });
    expect(voter.elections.asPermitted(n4, asked)).to.include({ transfer: false });
  });

  it('votes at once for its leader that stands again, in whatever later term', () => {
    const voter = member(n3);
    voter.elections.hear(n1, electionOf(n1, 5, [n1, n2]));
    voter.raft.step(n1, heartbeat(5));
    voter.elections.maintain();
    const asked = { ...request(10), transfer: true };
    const signature = simulatedKeys(n1).sign(permitMessage('c1', 10, n1, n1));

    voter.elections.hear(n1, { term: 10, leader: n1, votes: [{ voter: n1, signature }], epochs: [] });

    expect(voter.elections.asPermitted(n1, asked)).to.deep.equal(asked);
  });

  it('signs no pre-vote', () => {
    expect(member(n2).elections.with(n1, [answer(5, true)])).to.equal(undefined);
  });

  it('shows the votes until the follower has signed, and again when it asks', () => {
    const leader = member(n1).elections;
    leader.mayPass(n1, answer(5));
    leader.hear(n2, voteOf(n2, n1, 5));
    const follower = member(n3).elections;

    const first = leader.with(n3, [heartbeat(5)]);
    const repeated = leader.with(n3, [heartbeat(5)]);
    if (first !== undefined) follower.hear(n1, first);
    const signed = follower.with(n1, []);
    if (signed !== undefined) leader.hear(n3, signed);
    const then = leader.with(n3, [heartbeat(5)]);
    leader.onAsked(n3, 0);

    expect(first?.votes.map(({ voter }) => voter)).to.deep.equal([n1, n2]);
    expect(repeated).to.deep.equal(first);
    expect(then).to.equal(undefined);
    expect(leader.with(n3, [heartbeat(5)])?.votes.map(({ voter }) => voter)).to.deep.equal([n1, n2, n3]);
  });

  it('follows a leader that became a voter after more changes than one frame shows', () => {
    const leader = member(n5);
    const churn = Array.from({ length: 70 }, (_, at): MemberChange => ({ type: at % 2 === 0 ? 'add-voter' : 'remove', node: n4 }));
    for (const [at, change] of [...churn, { type: 'add-voter', node: n5 } as const].entries()) {
      const data = encodeConfigurationChange({ transition: 'auto', changes: [change], context: '' });
      leader.guard.enter({ index: at + 1, term: 1, count: 1, kind: 'configuration', data });
    }
    leader.elections.mayPass(n5, answer(5));
    for (const voter of [n1, n2]) leader.elections.hear(voter, voteOf(voter, n5, 5));
    const { elections, epochsTold } = member(n3, undefined, { isVoter: () => true });

    for (let beat = 0; beat < 5; beat++) {
      const shown = leader.elections.with(n3, [heartbeat(5)]);
      if (shown !== undefined) elections.hear(n5, shown);
      if (!elections.mayPass(n5, heartbeat(5))) leader.elections.onAsked(n3, epochsTold.at(-1) ?? 0);
    }

    expect(leader.guard.current.epoch).to.equal(71);
    expect(epochsTold).to.deep.equal([0, 32, 64]);
    expect(elections.mayPass(n5, heartbeat(5))).to.equal(true);
  });
});

describe('replica: a voter whose turn it is to stand', () => {
  const naming = (term: Term): RaftMessage => ({ type: 'HeartbeatResponse', term, context: 0, rejoining: 0, leaseMs: 0 });

  function inTurn() {
    const candidate = member(n1, undefined, { founders: [n1, n2, n3, n4], isVoter: () => true });
    candidate.validator.step(n2, naming(10));
    return candidate;
  }

  it('takes no later term from a node of which only a voter says that it votes', () => {
    const { validator, raft } = inTurn();

    validator.step(n5, naming(20));

    expect(raft.term).to.equal(10);
  });

  it('stands again at once after a later term, so that liars cannot use up its turn', () => {
    const { validator, raft } = inTurn();
    expect(raft.role).to.equal('follower');

    validator.step(n3, naming(20));

    expect(raft.status()).to.include({ term: 20, role: 'precandidate' });
  });

  it('takes no term that a voter with a slower clock would drop, and loses no correction by that', () => {
    const { validator, raft } = inTurn();

    validator.step(n3, naming(2e12));
    validator.step(n3, naming(2e12 - 1000));

    expect(raft.term).to.equal(2e12 - 1000);
  });

  it('does not vote for itself while a lease may rest on its promise from before a restart', () => {
    const founders = [n1, n2, n3, n4];
    const guard = openGuard(founders);
    const clock = { monotonicMs: () => 0, unixMs: () => 2e12 };
    const context = contextOf({ id: n1, founding: configurationOf(founders), guard, clock, readMode: 'lease' });
    guard.restore([], context.raft.configuration);
    const validator = new MessageValidator(context);

    validator.step(n2, naming(10));
    validator.step(n2, naming(20));
    for (const voter of [n1, n2, n3]) validator.step(voter, answer(21, true));

    expect(context.raft.status()).to.include({ votedFor: undefined, term: 20 });
  });
});
