import { expect } from 'chai';
import { agentId, nodeId } from '../../../src/core/ids.ts';
import { Demands } from '../../../src/replica/leader/demands.ts';

describe('leader: the types that agents have asked for', () => {
  it('outlast their claims only as far as there is room', () => {
    const demands = new Demands({ isReachable: () => true });
    const types = Array.from({ length: 64 }, (_, i) => String(i).padEnd(128, 'x'));
    for (let i = 0; i < 2000; i++) {
      const claim = { kind: 'claim', agent: agentId(`w${i}`), generation: 1, types, waitMs: 0, applied: 0 } as const;
      for (const slots of [1, 0]) demands.setOpen(nodeId('n1'), { ...claim, slots }, 0);
    }
    expect(['w0', 'w1000', 'w1999'].map((id) => demands.at(0).get(agentId(id))?.types?.size)).to.deep.equal([undefined, 64, 64]);
  });
});
