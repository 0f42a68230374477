import { expect } from 'chai';
import { defined } from '../../../src/core/assert.ts';
import type { Genesis } from '../../../src/node/members/genesis.ts';
import { createJoinToken, isProvedJoin, joinRequest, readJoinToken } from '../../../src/node/members/join-token.ts';
import { createIdentity, loadIdentity } from '../../../src/transport/identity.ts';

const where = { name: 'node-1', http: 'http://127.0.0.1:1', peer: '127.0.0.1:2', role: 'voter' };
const newIdentity = async () => loadIdentity((await createIdentity()).privateKeyBytes);

async function cluster() {
  const { nodeId: founder } = await newIdentity();
  const genesis: Genesis = { version: 1, clusterId: 'c', members: [{ nodeId: founder, ...where }] };
  const token = defined(readJoinToken(createJoinToken(genesis, [founder]).token), 'a new token can be read');
  const isProved = (request: ReturnType<typeof joinRequest>): boolean => isProvedJoin(genesis, request, request);
  return { founder, token, isProved };
}

describe('node: a request to join', () => {
  it("needs the key of its node, also if the token has signed for a member's id", async () => {
    const { founder, token, isProved } = await cluster();
    const attacker = await newIdentity();

    const requests = [attacker, { ...attacker, nodeId: founder }].map((identity) => joinRequest(token, identity, where));

    expect(requests.map(isProved)).to.deep.equal([true, false]);
  });

  it("doesn't contain the token's secret, and is of no use for another node or address", async () => {
    const { token, isProved } = await cluster();
    const overheard = joinRequest(token, await newIdentity(), where);

    // A listener can make every field but the token's signature.
    const stolen = { ...joinRequest(token, await newIdentity(), where), tokenSignature: overheard.tokenSignature };

    expect(JSON.stringify(overheard)).not.to.contain(Buffer.from(token.seed).toString('base64url'));
    expect([overheard, stolen, { ...overheard, peer: '127.0.0.1:3' }].map(isProved)).to.deep.equal([true, false, false]);
  });
});
