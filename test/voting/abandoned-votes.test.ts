import { expect } from 'chai';
import { bootChange } from '../../src/voting/vote-records.ts';
import { VoteNetwork } from '../support/votes/vote-network.ts';

function passMinutes(network: VoteNetwork, minutes: number): void {
  for (let minute = 0; minute < minutes; minute++) {
    network.skip(60_000);
    network.pass(100);
  }
}

/** Leaves a member as 10,000 later votes of member 0 would: without the certificates of the earlier ones. */
function forgetAll(network: VoteNetwork, member: number): void {
  const { boot, certificates } = network.votes(member).end();
  if (boot === undefined || certificates.length === 0) throw new Error('there is nothing to forget');
  network.kill(member);
  network.node(member).disk.restore([]);
  const forgotten = boot.forgotten.with(0, Number.MAX_SAFE_INTEGER);
  network.node(member).disk.save(
    [bootChange({ ...boot, forgotten })],
    (write) => write(),
    () => {},
  );
  network.start(member);
}

describe('votes that are open at a member that was away', () => {
  it('end there, and for good, if the others have forgotten their certificates', () => {
    const network = new VoteNetwork(4);
    const id = network.begin(0);
    network.kill(3);
    network.castAll([0, 1, 2], id, 'approve');
    for (const member of [0, 1, 2]) forgetAll(network, member);

    network.start(3);
    passMinutes(network, 12);
    network.kill(3);
    network.start(3);

    expect(network.votes(3).counters.open).to.equal(0);
    expect(network.votes(3).end().boot?.forgotten[0], 'it never votes on it again').to.be.above(0);
  });

  it('wait for any time while too few members run, also if a liar among those is silent', () => {
    const network = new VoteNetwork(4);
    const id = network.begin(0);
    network.corrupt(3);
    network.kill(2);

    passMinutes(network, 30);
    network.start(2);
    network.pass(30_000);

    expect(network.outcomes(id)).to.deep.equal(['expired', 'expired', 'expired']);
  });

  it('wait for ballots as long as they were opened for', () => {
    const network = new VoteNetwork(4);
    const id = network.begin(0, { timeoutMs: 3_600_000 });

    passMinutes(network, 30);
    network.castAll([0, 1, 2], id, 'approve');

    expect(network.outcomes(id)).to.deep.equal(['approve', 'approve', 'approve', 'approve']);
  });
});
