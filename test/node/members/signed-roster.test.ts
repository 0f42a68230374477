import { expect } from 'chai';
import { peerIdOf } from '../../../src/byzantine/encoding/peer-id.ts';
import { nodeId } from '../../../src/core/ids.ts';
import { signingKey } from '../../../src/crypto/node.ts';
import type { Roster } from '../../../src/node/members/genesis.ts';
import { isAnswerTo, signRoster } from '../../../src/node/members/signed-roster.ts';

describe('node: a signed roster', () => {
  const { publicKey, sign } = signingKey(new Uint8Array(32).fill(1));
  const by = nodeId(peerIdOf(publicKey));
  const roster: Roster = { index: 7, members: [{ nodeId: by, name: 'a', http: 'http://h:1', peer: 'h:2', voter: true }] };
  const signed = signRoster(sign, by, 'cluster', 'nonce', roster);

  it('is the answer of this node to this question in this cluster', () => {
    expect(isAnswerTo('cluster', 'nonce', signed)).to.equal(true);
    expect(isAnswerTo('other', 'nonce', signed)).to.equal(false);
    expect(isAnswerTo('cluster', 'older', signed)).to.equal(false);
    expect(isAnswerTo('cluster', 'nonce', { ...signed, by: nodeId(peerIdOf(new Uint8Array(32))) })).to.equal(false);
  });

  it('can be changed by nobody else', () => {
    const { members } = roster;
    const changed: Roster[] = [
      { index: 8, members },
      { index: 7, members: [] },
      { index: 7, members: members.map((member) => ({ ...member, http: 'http://h:3' })) },
      { index: 7, members: members.map((member) => ({ ...member, voter: false })) },
    ];

    for (const other of changed) expect(isAnswerTo('cluster', 'nonce', { ...signed, roster: other })).to.equal(false);
  });
});
