import { expect } from 'chai';
import { nodeId } from '../../src/core/ids.ts';
import { nodeHashes } from '../../src/crypto/node.ts';
import type { HandedShare, Holder, SealedValue, SplitShare } from '../../src/crypto/sealed-records.ts';
import { handShare, openValue, sealValue, splitShare, takeShare, textOfBytes } from '../../src/crypto/sealed-value.ts';
import { createSealKey, seal, type SealKey, unseal } from '../../src/crypto/sealing.ts';

const place = { cluster: 'c1', name: 'db', after: 0 };
const hex = (text: string): Uint8Array => new Uint8Array(Buffer.from(text, 'hex'));

interface Member {
  readonly holder: Holder;
  readonly key: SealKey;
}

const members = (count: number): Promise<Member[]> =>
  Promise.all(
    Array.from({ length: count }, async (_, i) => {
      const key = await createSealKey();
      return { key, holder: { node: nodeId(`n${i}`), generation: 1, key: textOfBytes(key.publicKey) } };
    }),
  );

const dealTo = (all: readonly Member[], threshold: number, value = 'hush'): Promise<SealedValue> =>
  sealValue(
    value,
    place,
    all.map(({ holder }) => holder),
    threshold,
  );

/** The shares of these members, for the owner of a key. */
async function handed(value: SealedValue, all: readonly Member[], to: SealKey): Promise<HandedShare[]> {
  const shares: HandedShare[] = [];
  for (const { holder, key } of all) {
    const sealed = await handShare(value, place, holder.node, key, textOfBytes(to.publicKey));
    if (sealed !== undefined) shares.push({ node: holder.node, sealed });
  }
  return shares;
}

const failureOf = (work: Promise<unknown>): Promise<string> =>
  work.then(
    () => 'nothing',
    (error: unknown) => (error instanceof Error ? error.message : ''),
  );

describe('crypto: sealed values', () => {
  it('opens what was sealed to a key pair of RFC 9180 (A.1.1), in the same context only', async () => {
    const key = {
      privateKey: hex('4612c550263fc8ad58375df3f557aac531d26850903e55a9f23f21d8534e8ac8'),
      publicKey: hex('3948cfe0ad1ddb695d780e59077195da6c56506b027329794ab02bca80815c4d'),
    };

    const sealed = await seal(key.publicKey, hex('010203'), hex('aa'));

    expect(sealed && (await unseal(key, sealed, hex('aa')))).to.deep.equal(hex('010203'));
    expect(sealed && (await unseal(key, sealed, hex('ab')))).to.equal(undefined);
    expect(sealed && (await unseal(await createSealKey(), sealed, hex('aa')))).to.equal(undefined);
  });

  for (const [count, liars] of [
    [4, 1],
    [5, 1],
    [7, 2],
    [10, 3],
  ] as const)
    it(`any ${liars + 1} of ${count} members open a value; ${liars} don't @slow`, async () => {
      const all = await members(count);
      const value = await dealTo(all, liars + 1, 'hüsh');
      const reader = await createSealKey();

      expect(await openValue(value, place, reader, await handed(value, all.slice(0, liars), reader))).to.equal(undefined);
      expect(await openValue(value, place, reader, await handed(value, all.slice(0, liars + 1), reader))).to.equal('hüsh');
      expect(await openValue(value, place, reader, await handed(value, all.slice(-liars - 1), reader))).to.equal('hüsh');
    });

  it('counts the shares of two liars as one, if their ids have the same place @slow', async () => {
    // Stands in for a search among 2^32 ids.
    const sha256 = nodeHashes.sha256.bind(nodeHashes);
    Object.assign(nodeHashes, { sha256: (bytes: Uint8Array) => sha256(Buffer.from('n1').equals(bytes) ? Buffer.from('n0') : bytes) });
    try {
      const all = await members(7);
      const value = await dealTo(all, 3);
      const reader = await createSealKey();

      expect(await openValue(value, place, reader, await handed(value, all, reader))).to.equal('hush');
    } finally {
      Object.assign(nodeHashes, { sha256 });
    }
  });

  it('ignores wrong shares, repeated ones and those of others', async () => {
    const all = await members(4);
    const value = await dealTo(all, 2);
    const other = await dealTo(all, 2, 'other');
    const reader = await createSealKey();
    const [first = { node: nodeId('none'), sealed: '' }, ...rest] = await handed(value, all, reader);
    const wrong = [
      first,
      first,
      { node: nodeId('n1'), sealed: first.sealed },
      { node: nodeId('n2'), sealed: 'AAAA' },
      ...(await handed(other, all, reader)),
    ];

    expect(await openValue(value, place, reader, wrong)).to.equal(undefined);
    expect(await openValue(value, place, reader, [...wrong, ...rest])).to.equal('hush');
  });

  it('only the approved recipient opens the shares', async () => {
    const all = await members(4);
    const value = await dealTo(all, 2);

    expect(await openValue(value, place, await createSealKey(), await handed(value, all, await createSealKey()))).to.equal(undefined);
  });

  it('opens in no other place: under another name, after another version, or in another cluster', async () => {
    const all = await members(4);
    const value = await dealTo(all, 2);
    const [member] = all;
    const key = member?.key ?? (await createSealKey());

    for (const other of [{ name: 'test' }, { after: 7 }, { cluster: 'c2' }])
      expect(await handShare(value, { ...place, ...other }, nodeId('n0'), key, textOfBytes(key.publicKey))).to.equal(undefined);
    const { commits } = await dealTo(all, 2);
    expect(await handShare({ ...value, commits }, place, nodeId('n0'), key, textOfBytes(key.publicKey))).to.equal(undefined);
  });

  it('deals no share to a member whose public key is unusable', async () => {
    const all = await members(4);
    const [first] = all;
    const bad = all.map((one) => (one === first ? { ...one, holder: { ...one.holder, key: textOfBytes(new Uint8Array(32)) } } : one));

    const value = await dealTo(bad, 2);

    expect(value.shares.map(({ sealed }) => sealed !== '')).to.deep.equal([false, true, true, true]);
  });

  it('says when the value was changed', async () => {
    const all = await members(4);
    const value = await dealTo(all, 2);
    const reader = await createSealKey();
    const shares = await handed(value, all, reader);

    const failure = await failureOf(openValue({ ...value, ciphertext: `A${value.ciphertext.slice(1)}B` }, place, reader, shares));

    expect(failure).to.match(/changed/);
  });

  it('hides the length of the value up to a power of two', async () => {
    const all = await members(4);

    const lengths = await Promise.all(
      ['', 'x'.repeat(252), 'x'.repeat(253)].map(async (text) => (await dealTo(all, 2, text)).ciphertext.length),
    );

    expect(lengths).to.deep.equal([363, 363, 704]);
  });
});

describe('crypto: shares that follow the members @slow', () => {
  /** The value with the shares that these members make from the splits. */
  async function follow(value: SealedValue, all: readonly Member[], splits: readonly SplitShare[]): Promise<SealedValue> {
    const taken = await Promise.all(all.map(({ holder, key }) => takeShare(value, place, holder.node, key, splits)));
    const shares = all.map(({ holder: { node, generation } }, i) => ({ node, generation, sealed: taken[i]?.sealed ?? '' }));
    return { ...value, commits: taken.find((one) => one !== undefined)?.commits ?? [], shares };
  }

  const splitBy = async (value: SealedValue, from: readonly Member[], to: readonly Member[], threshold: number): Promise<SplitShare[]> => {
    const holders = to.map(({ holder }) => holder);
    const splits = await Promise.all(from.map(({ holder, key }) => splitShare(value, place, holder.node, key, holders, threshold)));
    return splits.filter((split) => split !== undefined);
  };

  it('F + 1 old holders give all new members shares, also when F grows', async () => {
    const old = await members(4);
    const members7 = await members(7);
    const reader = await createSealKey();
    const value = await dealTo(old, 2);

    const moved = await follow(value, members7, await splitBy(value, old.slice(2), members7, 3));

    expect(moved.commits[0]).to.equal(value.commits[0]);
    expect(moved.commits).to.have.length(3);
    expect(await openValue(moved, place, reader, await handed(moved, members7.slice(4), reader))).to.equal('hush');
    expect(await openValue(moved, place, reader, await handed(moved, members7.slice(5), reader))).to.equal(undefined);
  });

  it("a former member's share is of no use beside a new one", async () => {
    const old = await members(4);
    const reader = await createSealKey();
    const value = await dealTo(old, 2);

    const moved = await follow(value, old, await splitBy(value, old.slice(0, 2), old, 2));
    const mixed = [...(await handed(value, old.slice(0, 1), reader)), ...(await handed(moved, old.slice(1, 2), reader))];

    expect(mixed).to.have.length(2);
    expect(await openValue(moved, place, reader, mixed)).to.equal(undefined);
    expect(await openValue(value, place, reader, mixed)).to.equal(undefined);
  });

  it('a member takes no share from a split with a wrong part, of another key, or of too few', async () => {
    const old = await members(4);
    const value = await dealTo(old, 2);
    const other = await dealTo(old, 2);
    const [first, second] = (await splitBy(value, old.slice(0, 2), old, 2)) as [SplitShare, SplitShare];
    const [foreign] = (await splitBy(other, old.slice(1, 2), old, 2)) as [SplitShare];
    const [longer] = (await splitBy(value, old.slice(1, 2), old, 3)) as [SplitShare];
    const node = nodeId('n3');
    const key = old[3]?.key ?? (await createSealKey());

    const take = async (...splits: readonly SplitShare[]): Promise<boolean> =>
      (await takeShare(value, place, node, key, splits)) !== undefined;

    expect(await take(first, second)).to.equal(true);
    expect(await take(first, { ...second, commits: foreign.commits })).to.equal(false);
    expect(await take(first, { ...second, shares: first.shares })).to.equal(false);
    expect(await take(first, foreign)).to.equal(false);
    expect(await take(first, longer)).to.equal(false);
    expect(await take(first)).to.equal(false);
  });
});
