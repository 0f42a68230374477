import { expect } from 'chai';
import { KnownMembers } from '../../src/gossip/known-members.ts';
import { n1, n2, n3, n4 } from './support.ts';

/** n4 has left at index 5. */
function afterLeaving(): KnownMembers {
  const members = new KnownMembers();
  members.set([n1, n2, n3, n4], 1);
  members.set([n1, n2, n3], 5);
  return members;
}

describe('gossip: a former member', () => {
  it('is known until every other member has reported the configuration without it', () => {
    const members = afterLeaving();
    members.hear(n2, 5);
    expect(members.forgetFormer(n1)).to.equal(false);
    members.hear(n3, 4);
    expect([members.forgetFormer(n1), members.isKnown(n4), members.has(n4)]).to.deep.equal([false, true, false]);

    members.hear(n3, 5);
    members.hear(n2, 1);

    expect([members.forgetFormer(n1), members.isKnown(n4), members.isKnown(n3)]).to.deep.equal([true, false, true]);
    expect(members.forgetFormer(n1), 'a second time').to.equal(false);
  });

  it('is none any more if it joins again', () => {
    const members = afterLeaving();

    members.set([n1, n2, n3, n4], 6);
    for (const member of [n2, n3, n4]) members.hear(member, 6);

    expect(members.forgetFormer(n1)).to.equal(false);
  });

  it('has to report again after its return, while the reports of others count on', () => {
    const members = afterLeaving();
    for (const member of [n2, n3]) members.hear(member, 9);
    members.set([n1, n2], 6);
    members.set([n1, n2, n3], 7);
    expect(members.forgetFormer(n1)).to.equal(false);

    members.hear(n3, 7);

    expect(members.forgetFormer(n1)).to.equal(true);
  });

  it('is known while a member has reported nothing, even in the first configuration', () => {
    const members = new KnownMembers();
    for (const set of [
      [n1, n2, n3],
      [n1, n2],
    ])
      members.set(set, 0);

    expect(members.forgetFormer(n1)).to.equal(false);
  });
});
