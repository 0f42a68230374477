import { expect } from 'chai';
import * as fc from 'fast-check';
import type { VoteChange, VoteRecord } from '../../src/storage/store.ts';
import { Journal } from '../../src/voting/journal.ts';

const lettersOf = (text: string): Uint8Array => new TextEncoder().encode(text);
const isShortLived = (key: Uint8Array): boolean => key[0] === 's'.charCodeAt(0);

/** The contents of a store after these changes. */
class Records {
  readonly #records = new Map<string, VoteRecord>();

  apply(changes: readonly VoteChange[]): void {
    for (const { key, value } of changes) {
      if (value === undefined) this.#records.delete(key.toHex());
      else this.#records.set(key.toHex(), { key, value });
    }
  }

  get all(): readonly VoteRecord[] {
    return [...this.#records.values()];
  }

  get bytes(): number {
    return this.all.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
  }
}

const sorted = (records: Iterable<VoteRecord>): readonly string[] =>
  [...records].map(({ key, value }) => `${key.toHex()} ${value.toHex()}`).toSorted();

const keys = fc.constantFrom('s1', 's2', 's3', 's4', 'l1', 'l2').map(lettersOf);
const changes: fc.Arbitrary<VoteChange> = fc.record({ key: keys, value: fc.option(fc.uint8Array({ maxLength: 20 }), { nil: undefined }) });

describe("node: the votes' journal", () => {
  it('holds after every write and every restart what the changes say', async () => {
    const write = fc.record({ changes: fc.array(changes, { maxLength: 6 }), restarts: fc.boolean() });
    await fc.assert(
      fc.property(fc.array(write, { maxLength: 30 }), (writes) => {
        const expected = new Records();
        const store = new Records();
        let journal = new Journal([], isShortLived);

        for (const each of writes) {
          expected.apply(each.changes);
          store.apply(journal.pack(each.changes));
          if (each.restarts) journal = new Journal(store.all, isShortLived);
          const longLived = store.all.filter(({ key }) => key[0] === 'l'.charCodeAt(0));

          expect(sorted([...longLived, ...journal.records()])).to.deep.equal(sorted(expected.all));
        }
      }),
      { numRuns: 500 },
    );
  });

  it('makes one operation of all short-lived changes of a write, and none of what comes and goes in it', () => {
    const journal = new Journal([], isShortLived);

    const first = journal.pack([
      { key: lettersOf('s1'), value: lettersOf('a') },
      { key: lettersOf('s2'), value: lettersOf('b') },
    ]);
    const second = journal.pack([
      { key: lettersOf('s3'), value: lettersOf('c') },
      { key: lettersOf('s3'), value: undefined },
    ]);

    expect(first).to.have.length(1);
    expect(second).to.deep.equal([]);
  });

  it('leaves nothing behind but its last page when all is deleted', () => {
    const journal = new Journal([], isShortLived);
    const store = new Records();
    for (let i = 0; i < 100; i++) store.apply(journal.pack([{ key: lettersOf(`s${i}`), value: lettersOf('a') }]));

    for (let i = 0; i < 100; i++) store.apply(journal.pack([{ key: lettersOf(`s${i}`), value: undefined }]));

    expect(store.all).to.have.length.at.most(1);
    expect([...journal.records()]).to.deep.equal([]);
  });

  it('does not grow without limit behind a record that stays', () => {
    const journal = new Journal([], isShortLived);
    const store = new Records();
    store.apply(journal.pack([{ key: lettersOf('s0'), value: lettersOf('stays') }]));

    for (let i = 0; i < 1000; i++) store.apply(journal.pack([{ key: lettersOf('s1'), value: new Uint8Array(10_000).fill(i) }]));

    expect(store.bytes).to.be.lessThan(1_200_000);
    expect(sorted(new Journal(store.all, isShortLived).records())).to.deep.equal(sorted(journal.records()));
  });
});

describe("votes: the journal's pages", () => {
  const put = (name: string, bytes = 1): VoteChange => ({ key: lettersOf(name), value: new Uint8Array(bytes) });
  const pageKey = (...number: number[]): Uint8Array => Uint8Array.of(106, ...number);
  const pageOf = (change: VoteChange): Uint8Array => new Journal([], isShortLived).pack([change])[0]?.value ?? new Uint8Array(0);

  it('are numbered in six bytes, and read in that order', () => {
    const stored = [
      { key: pageKey(0, 3, 0, 0, 0, 1), value: pageOf(put('s1', 3)) },
      { key: pageKey(0, 2, 0, 0, 0, 9), value: pageOf(put('s1', 2)) },
      { key: pageKey(0, 3, 0, 0, 0, 0), value: pageOf(put('s1', 1)) },
      { key: pageKey(1), value: Uint8Array.of(9) },
      { key: Uint8Array.of(107, 0, 0, 0, 0, 0, 0), value: Uint8Array.of(9) },
    ];
    const journal = new Journal(stored, isShortLived);

    expect([...journal.records()]).to.deep.equal([put('s1', 3)]);
    expect(journal.pack([put('s2')])[0]?.key).to.deep.equal(pageKey(0, 3, 0, 0, 0, 2));
  });

  it('begin with number 0, and hold a key of 254 bytes', () => {
    const change = put('s'.repeat(254));

    const [page] = new Journal([], isShortLived).pack([change]) as VoteRecord[];

    expect([page?.key, [...new Journal(page === undefined ? [] : [page], isShortLived).records()]]).to.deep.equal([
      pageKey(0, 0, 0, 0, 0, 0),
      [change],
    ]);
  });

  it('are refused if one is cut', () => {
    const stored = [{ key: pageKey(0, 0, 0, 0, 0, 0), value: pageOf(put('s1', 9)).subarray(0, -1) }];

    expect(() => new Journal(stored, isShortLived)).to.throw('malformed page');
  });

  /** The size of all pages when a record that stays is copied for the first time, behind writes of 10 KiB. */
  function bytesAtCopy(stayingBytes: number): number {
    const journal = new Journal([], isShortLived);
    const store = new Records();
    store.apply(journal.pack([put('s-stays', stayingBytes), put('s-busy', 10_240)]));
    for (let writes = 0; writes < 1000; writes++) {
      const before = store.bytes;
      store.apply(journal.pack([put('s-busy', 10_240)]));
      if (store.bytes < before) return before;
    }
    return Infinity;
  }

  it('grow to 1 MiB before a small record is copied, and to four times a large one', () => {
    expect(bytesAtCopy(100)).to.be.within(1024 * 1024, 1024 * 1024 + 11_500);
    expect(bytesAtCopy(500_000)).to.be.within(4 * 510_240, 4 * 510_240 + 12_000);
  });

  it('keep a change of a record in the write that would have copied it', () => {
    const journal = new Journal([], isShortLived);
    journal.pack([put('s-stays'), put('s-gone', 2_000_000)]);
    journal.pack([{ key: lettersOf('s-gone'), value: undefined }]);

    journal.pack([put('s-stays', 5)]);

    expect([...journal.records()]).to.deep.equal([put('s-stays', 5)]);
  });
});
