import { expect } from 'chai';
import { KnownMembers } from '../../src/gossip/gossip.ts';
import { n1, n2, n3, n4 } from './support.ts';

describe('gossip: the known members', () => {
  it('are those of the newest configuration', () => {
    const members = new KnownMembers();
    members.set([n1, n2, n3, n4], 1);

    members.set([n1, n2, n3], 5);

    expect([members.has(n3), members.has(n4), members.without(n1), members.epoch]).to.deep.equal([true, false, [n2, n3], 5]);
  });
});
