import { expect } from 'chai';
import { genesisConfiguration } from '../../src/byzantine/configuration.ts';
import { peerIdOf, publicKeyOf } from '../../src/byzantine/encoding/peer-id.ts';

const idsOf = (count: number): string[] => Array.from({ length: count }, (_, i) => peerIdOf(new Uint8Array(32).fill(i)));

describe('byzantine: the configuration of a new cluster', () => {
  it('has its members in the order of their ids, each with the key in its id', () => {
    const ids = idsOf(3).toSorted();

    const { members, ...rest } = genesisConfiguration('c', ids.toReversed());

    expect(members).to.deep.equal(ids.map((nodeId) => ({ nodeId, ed25519PublicKey: publicKeyOf(nodeId) })));
    expect(rest).to.deep.equal({ cluster: 'c', epoch: 0, previous: undefined, kindsVersion: 1 });
  });

  it('has an id of 1 to 128 bytes, and 1 to 128 members', () => {
    expect(
      [genesisConfiguration('é'.repeat(64), idsOf(1)), genesisConfiguration('c', idsOf(128))].map(({ members }) => members.length),
    ).to.deep.equal([1, 128]);
    for (const id of ['', `${'é'.repeat(64)}c`]) expect(() => genesisConfiguration(id, idsOf(1))).to.throw('the cluster id is');
    for (const count of [0, 129]) expect(() => genesisConfiguration('c', idsOf(count))).to.throw(`has ${count} members`);
  });

  it('has no member twice, and none without a key', () => {
    expect(() => genesisConfiguration('c', [...idsOf(2), ...idsOf(1)])).to.throw('duplicate member');
    expect(() => genesisConfiguration('c', ['n1'])).to.throw('member "n1" is not an Ed25519 peer id');
    expect(() => genesisConfiguration('c', ['x'.repeat(500)])).to.throw(`member "${'x'.repeat(140)}" is not`);
  });
});
