import { expect } from 'chai';
import { nodeId } from '../../../src/core/ids.ts';
import { isKnownSpare } from '../../../src/node/votes/replica-votes.ts';

describe('node: the spares that it votes in by itself', () => {
  const spares = ['founder', 'former-voter', 'joined', 'of-a-liar'].map(nodeId);
  const guard = { hasVoted: (node: string) => node === 'former-voter' };
  const known = (...autoApprove: string[]): readonly string[] =>
    spares.filter((spare) => isKnownSpare({ guard, autoApprove, founders: [nodeId('founder')] }, spare));

  it('are none that only the log names, because one voter can write that', () => {
    expect(known('autopilot', '*')).to.deep.equal(['founder', 'former-voter']);
  });

  it('are also those that its operator names', () => {
    expect(known('autopilot', 'spare:joined')).to.deep.equal(['founder', 'former-voter', 'joined']);
    expect(known('autopilot', 'spare:*')).to.deep.equal(spares);
  });
});
