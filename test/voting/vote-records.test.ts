import { expect } from 'chai';
import { emptyMemory } from '../../src/byzantine/ready.ts';
import { nodeHashes } from '../../src/crypto/node.ts';
import type { VoteChange, VoteRecord } from '../../src/storage/store.ts';
import { memoryChanges, openVoteStore, payloadChange, proposalChange, savedOf } from '../../src/voting/vote-records.ts';
import { Electorate, someDigest } from '../byzantine/electorate.ts';

describe('node: the records of a vote', () => {
  it('have the latest expiry, which may name more items than the first: a restarted member must not contradict it', () => {
    const electorate = new Electorate(4);
    const signed = electorate.proposal({ items: ['web', 'api'].map((subject) => ({ subject, payloadDigest: someDigest(7) })) });
    const records: VoteRecord[] = [];
    const disk = {
      saveVotes: (changes: readonly VoteChange[]) => {
        for (const { key, value } of changes) if (value !== undefined) records.push({ key, value });
      },
    };
    const { store } = openVoteStore(nodeHashes, disk, []);
    const saved = savedOf(undefined);
    const expiries = [0b01, 0b11].map((items) => {
      const expiry = { proposal: signed.id, voter: 0, items: Uint8Array.of(items) };
      return { expiry, signature: electorate.sign(0, { type: 'expiry', expiry }) };
    });

    store.saveVotes([proposalChange(signed)], () => {});
    for (const expiry of expiries) store.saveVotes(memoryChanges(signed.id, { ...emptyMemory(1), expiry }, saved), () => {});
    const [found] = openVoteStore(nodeHashes, disk, records).held.instances;

    expect(found?.memory?.expiry).to.deep.equal(expiries[1]);
  });

  it('keep the payloads of many votes apart', () => {
    const electorate = new Electorate(4);
    const changes = Array.from({ length: 50 }, (_, i) => electorate.proposal({ proposerSeq: i + 1 })).flatMap((signed) => [
      proposalChange(signed),
      ...Array.from({ length: 20 }, (_, i) => payloadChange(signed.id, someDigest(i), Uint8Array.of(i))),
    ]);
    const records = changes.flatMap(({ key, value }) => (value === undefined ? [] : [{ key, value }]));

    const { instances } = openVoteStore(nodeHashes, { saveVotes: () => {} }, records).held;

    expect(instances.map(({ payloads }) => payloads.size)).to.deep.equal(Array(50).fill(20));
  });
});
