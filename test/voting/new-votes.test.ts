import { expect } from 'chai';
import { VoteNetwork } from './vote-network.ts';

const dayMs = 86_400_000;

describe('votes: how long a decision may be acted on', () => {
  const validMsOf = (request: { timeoutMs: number; validMs: number | undefined }): number => {
    const network = new VoteNetwork(4);
    return (network.view(1, network.begin(0, request))?.notAfterMs ?? 0) - network.unixMs;
  };

  it('is by default a day longer than the time to vote', () => {
    expect(validMsOf({ timeoutMs: 7 * dayMs, validMs: undefined })).to.equal(8 * dayMs);
  });

  it('is what the request says, even if the vote is open for longer', () => {
    expect(validMsOf({ timeoutMs: 7 * dayMs, validMs: 1000 })).to.equal(1000);
  });
});
