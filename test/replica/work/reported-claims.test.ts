import { expect } from 'chai';
import { agentId, nodeId } from '../../../src/core/ids.ts';
import { ReportedClaims } from '../../../src/replica/work/reported-claims.ts';

describe('leader: the types that agents have asked for @slow', () => {
  it('outlast their claims only as far as there is room', () => {
    const reportedClaims = new ReportedClaims({ isReachable: () => true });
    const types = Array.from({ length: 64 }, (_, i) => String(i).padEnd(128, 'x'));
    for (let i = 0; i < 2000; i++) {
      const claim = { kind: 'claim', agent: agentId(`w${i}`), generation: 1, types, waitMs: 0, applied: 0 } as const;
      for (const slots of [1, 0]) reportedClaims.setOpen(nodeId('n1'), { ...claim, slots }, 0);
    }
    expect(['w0', 'w1000', 'w1999'].map((id) => reportedClaims.at(0).get(agentId(id))?.types?.size)).to.deep.equal([undefined, 64, 64]);
  });

  it('leave room for the agents of other tokens at the same node', () => {
    const reportedClaims = new ReportedClaims({ isReachable: () => true });
    const long = Array.from({ length: 64 }, (_, i) => String(i).padEnd(128, 'x'));
    const claim = { kind: 'claim', generation: 1, slots: 1, waitMs: 30_000, applied: 0 } as const;
    const opens = (token: string, agent: string, types: readonly string[]): boolean =>
      reportedClaims.setOpen(nodeId('n1'), { ...claim, types, agent: agentId(agent) }, 0, token) !== undefined;

    for (let i = 0; i < 7000; i++) opens('flood', `w${i}`, i < 6600 ? long : ['t']);

    expect(opens('shop', 'a', ['mail'])).to.equal(true);
  });

  it('fill only the room of the node that reports them', () => {
    const reportedClaims = new ReportedClaims({ isReachable: () => true });
    const types = Array.from({ length: 64 }, (_, i) => String(i).padEnd(128, 'x'));
    const claim = { kind: 'claim', generation: 1, slots: 1, types, waitMs: 1, applied: 0 } as const;
    const opens = (node: string, agent: string): boolean =>
      reportedClaims.setOpen(nodeId(node), { ...claim, agent: agentId(agent) }, 0) !== undefined;
    for (let i = 0; i < 7000; i++) opens('n1', `w${i}`);

    expect([opens('n1', 'a'), opens('n1', 'w0'), opens('n2', 'a')]).to.deep.equal([false, true, true]);
    reportedClaims.forget(agentId('w0'));
    expect(opens('n1', 'a')).to.equal(true);
  });
});
