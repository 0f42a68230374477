import { expect } from 'chai';
import { foundingConfiguration, type Genesis, guardOf } from '../../../src/node/members/genesis.ts';
import { foundingOf } from '../../../src/verify/chain.ts';
import { createIdentity } from '../../../src/transport/identity.ts';

describe('node: genesis', () => {
  it('a founder that is no voter begins as a learner, and has no part in votes', async () => {
    const ids = await Promise.all([1, 2, 3, 4, 5].map(async () => (await createIdentity()).nodeId));
    const members = ids.map((nodeId, i) => ({
      nodeId,
      name: `node-${i}`,
      http: 'http://h:1',
      peer: 'h:2',
      ...(i === 4 ? { voter: false } : {}),
    }));
    const genesis: Genesis = { version: 1, clusterId: 'c', members };

    const { voters, learners } = foundingConfiguration(genesis);

    expect(learners).to.deep.equal(ids.slice(4));
    expect(voters).to.have.members(ids.slice(0, 4));
    expect(guardOf(genesis).founding.members.map(({ nodeId }) => nodeId)).to.deep.equal(voters);
    expect(foundingOf(JSON.stringify(genesis)).configuration).to.deep.equal(guardOf(genesis).founding);
  });
});
