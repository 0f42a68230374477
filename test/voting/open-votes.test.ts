import { expect } from 'chai';
import { nodeHashes, verifySignature } from '../../src/crypto/node.ts';
import type { VoteContext } from '../../src/voting/context.ts';
import { OpenVotes } from '../../src/voting/open-votes.ts';
import { Flush, Pace } from '../../src/voting/turn.ts';
import { Electorate } from '../byzantine/electorate.ts';

describe('node: open votes @slow', () => {
  it('have a share for each member, also if there are so many that the liars could fill all places', () => {
    const electorate = new Electorate(49);
    const { configuration } = electorate;
    const context: Partial<VoteContext> = {
      configuration,
      trust: { hashes: nodeHashes, verify: verifySignature, configuration },
      // It only watches, so it needs no engines.
      boot: { mayVote: false } as VoteContext['boot'],
      flush: new Flush(),
      pace: new Pace(),
    };
    const open = new OpenVotes(context as VoteContext);

    for (let proposer = 0; proposer < 16; proposer++)
      for (let proposerSeq = 1; open.hasRoomFor(proposer, 0); proposerSeq++) open.begin(electorate.proposal({ proposer, proposerSeq }));

    expect(open.hasRoomFor(48, 0)).to.equal(true);
  });
});
