import { setImmediate } from 'node:timers/promises';
import { expect } from 'chai';
import { untilCertified } from '../../../src/node/votes/vote-wait.ts';
import { VoteNetwork } from '../../support/votes/vote-network.ts';

/** Waits at member 1. `retry` ends the pause after which it asks the others again. */
function waitAt(network: VoteNetwork, id: string) {
  let retry = (): void => {};
  const after = (_ms: number, job: () => void) => {
    retry = job;
    return () => {};
  };
  const parts = { clock: { monotonicMs: () => 0 }, timers: { after }, voting: () => network.votes(1) };
  return { outcome: untilCertified(parts, id, 30_000).then(() => network.view(1, id)?.outcome), retry: () => retry() };
}

describe('node: a wait for a vote whose epoch ends @slow', () => {
  it('goes on while the proposal of the next epoch has not arrived', async () => {
    const network = new VoteNetwork(5);
    const id = network.begin(0);
    const { outcome } = waitAt(network, id);

    network.cutOff(1);
    network.enter([]);
    await setImmediate();
    network.heal();
    network.pass(1000);
    network.castAll([0, 1, 2, 3], id, 'approve');

    expect(await outcome).to.equal('approve');
  });

  it('finds the certificate that the others got just before', async () => {
    const network = new VoteNetwork(5);
    const id = network.begin(0);
    const { outcome, retry } = waitAt(network, id);

    network.cutOff(1);
    network.castAll([0, 2, 3, 4], id, 'approve');
    network.enter([]);
    await setImmediate();
    network.settle();
    network.heal();
    network.pass(1000);
    retry();
    await setImmediate();
    network.settle();
    retry();

    expect(await outcome).to.equal('approve');
  });

  it('ends if the vote is void', async () => {
    const network = new VoteNetwork(5);
    const { outcome } = waitAt(network, network.begin(4));

    network.enter([4]);

    expect(await outcome).to.equal(undefined);
  });
});
