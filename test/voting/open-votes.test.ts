import { expect } from 'chai';
import { nodeHashes, verifySignature } from '../../src/crypto/node.ts';
import type { VoteContext } from '../../src/voting/context.ts';
import { OpenVotes } from '../../src/voting/open-votes.ts';
import { Flush, Pace } from '../../src/voting/turn.ts';
import { Electorate } from '../byzantine/electorate.ts';
import { VoteNetwork } from './vote-network.ts';

describe('node: open votes @slow', () => {
  it('have a share for each member, also if there are so many that the liars could fill all places', () => {
    const electorate = new Electorate(49);
    const { configuration } = electorate;
    const context: Partial<VoteContext> = {
      configuration,
      trust: { hashes: nodeHashes, verify: verifySignature, configuration },
      // It only watches, so it needs no engines.
      boot: { mayVote: false } as VoteContext['boot'],
      clock: { monotonicMs: () => 0, unixMs: () => 0 },
      flush: new Flush(),
      pace: new Pace(),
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
