import { expect } from 'chai';
import * as fc from 'fast-check';
import { nodeId } from '../../src/core/ids.ts';
import { covers, heldOf, vectorOf } from '../../src/gossip/dot.ts';
import {
  compareSiblings,
  type GossipEntry,
  isTombstone,
  merge,
  removerOf,
  resolve,
  type Sibling,
  trimFormer,
  write,
} from '../../src/gossip/entry.ts';
import { dot, entry as entryAt, n1, n2, n3, n4, sibling, text } from './support.ts';

const nodes = [n1, n2, n3, n4];

type Step = { readonly kind: 'write' | 'merge'; readonly to: number; readonly from: number };

const steps: fc.Arbitrary<Step[]> = fc.array(
  fc.record({ kind: fc.constantFrom('write' as const, 'merge' as const), to: fc.nat(3), from: fc.nat(3) }),
  { minLength: 1, maxLength: 40 },
);

/**
 * Four replicas of one key that write and merge. Returns the values that each held at any time, and those that it must
 * hold by the causal history.
 */
function live(history: readonly Step[]) {
  const held: (GossipEntry | undefined)[] = [undefined, undefined, undefined, undefined];
  const seen = nodes.map(() => new Set<number>());
  const all: GossipEntry[] = [];
  const written: { readonly builtOn: ReadonlySet<number>; readonly value: Sibling }[] = [];
  for (const { kind, to, from } of history) {
    const own = held[to];
    const other = held[from];
    const node = nodes[to];
    if (kind === 'write' && node !== undefined) {
      const value = sibling(dot(node, written.length + 1), { stamp: 1 + (written.length % 3) });
      held[to] = write(own, value);
      written.push({ builtOn: new Set(seen[to]), value });
      seen[to]?.add(written.length - 1);
    } else if (other !== undefined) {
      held[to] = own === undefined ? other : merge(own, other);
      for (const one of seen[from] ?? []) seen[to]?.add(one);
    }
    const now = held[to];
    if (now !== undefined) all.push(now);
  }
  /** The writes that a replica has seen and that no other write it has seen replaced. */
  const expected = (replica: number): string[] => {
    const known = [...(seen[replica] ?? [])];
    return known
      .filter((one) => !known.some((other) => written[other]?.builtOn.has(one)))
      .map((one) => String(written[one]?.value.dot.counter))
      .toSorted();
  };
  return { held, all, expected };
}

const counters = (entry: GossipEntry | undefined): string[] => (entry?.siblings ?? []).map((s) => String(s.dot.counter)).toSorted();

describe('gossip: dotted version vectors', () => {
  it('merge is commutative, associative and idempotent @slow', async () => {
    await fc.assert(
      fc.property(steps, fc.nat(), fc.nat(), fc.nat(), (history, i, j, k) => {
        const { all } = live([{ kind: 'write', to: 0, from: 0 }, ...history]);
        const pick = (at: number): GossipEntry => all[at % all.length] as GossipEntry;
        const a = pick(i);
        const b = pick(j);
        const c = pick(k);

        expect(merge(a, b)).to.deep.equal(merge(b, a));
        expect(merge(a, merge(b, c))).to.deep.equal(merge(merge(a, b), c));
        expect(merge(a, a)).to.equal(a);
        expect(merge(merge(a, b), b)).to.deep.equal(merge(a, b));
      }),
      { numRuns: 1000 },
    );
  });

  it('keeps exactly the writes that no known write replaced: none is lost, and none is kept too long', async () => {
    await fc.assert(
      fc.property(steps, (history) => {
        const { held, expected } = live(history);

        for (const [replica, entry] of held.entries()) expect(counters(entry)).to.deep.equal(expected(replica));
      }),
      { numRuns: 1000 },
    );
  });

  it('has one value of a node at most, however often it writes without having seen the others', async () => {
    await fc.assert(
      fc.property(steps, (history) => {
        for (const { siblings } of live(history).all) {
          expect(new Set(siblings.map((s) => s.dot.node)).size).to.equal(siblings.length);
        }
      }),
    );
  });

  it('gives back the same object when there is nothing new', () => {
    const old = write(undefined, sibling(dot(n1, 1)));
    const next = write(old, sibling(dot(n1, 2)));

    expect(merge(next, old)).to.equal(next);
  });

  it('bounds the values of a key to four, those that rank highest', () => {
    const entries = Array.from({ length: 7 }, (_, i) =>
      write(undefined, sibling({ ...dot(n1, 1), node: `m${i}` as typeof n1 }, { stamp: i })),
    );

    const merged = entries.reduce((a, b) => merge(a, b));

    expect(merged.siblings.map(({ stamp }) => stamp)).to.deep.equal([6, 5, 4, 3]);
    expect(merged.vector).to.have.length(7);
  });

  it('keeps both when each side says that it replaced the other, which only a liar can', () => {
    const vector = [dot(n1, 1), dot(n2, 1)];
    const a = { vector, siblings: [sibling(dot(n1, 1))] };
    const b = { vector, siblings: [sibling(dot(n2, 1))] };

    expect(merge(a, b).siblings).to.have.length(2);
    expect(merge(a, b)).to.deep.equal(merge(b, a));
  });

  it('stays an entry that others can read, whatever liars have made of it', async () => {
    const places = fc.uniqueArray(fc.record({ node: fc.constantFrom(...nodes), held: fc.integer({ min: 1, max: 4 }), value: fc.nat(4) }), {
      selector: ({ node }) => node,
      minLength: 1,
    });
    const entries = places
      .map(
        (of): GossipEntry => ({
          vector: vectorOf(of.map(({ node, held }) => dot(node, held))),
          siblings: of.filter(({ held, value }) => value > 0 && value <= held).map(({ node, value }) => sibling(dot(node, value))),
        }),
      )
      .filter(({ siblings }) => siblings.length > 0);

    await fc.assert(
      fc.property(fc.array(entries, { minLength: 2, maxLength: 4 }), (said) => {
        const { vector, siblings } = said.reduce((a, b) => merge(a, b));

        expect(new Set(siblings.map((s) => s.dot.node)).size, 'one value of a node').to.equal(siblings.length);
        expect(siblings).to.satisfy((all: Sibling[]) => all.length > 0 && all.every((s) => covers(vector, s.dot)));
      }),
      { numRuns: 1000 },
    );
  });

  const twins: [string, Partial<Sibling>, Partial<Sibling>][] = [
    ['the later one', { stamp: 2, value: text('a') }, { value: text('b') }],
    ['the higher bytes', { value: text('ba') }, { value: text('abc') }],
    ['the higher bytes after equal ones', { value: text('ab') }, { value: text('aa') }],
    ['the longer one', { value: text('a\0') }, { value: text('a') }],
    ['a tombstone', { value: undefined }, { value: text('a') }],
  ];
  for (const [what, winner, loser] of twins)
    it(`takes ${what} of two values of one dot, on all nodes`, () => {
      const a = entryAt(dot(n1, 1), winner);
      const b = entryAt(dot(n1, 1), loser);

      expect([merge(a, b), merge(b, a)]).to.deep.equal([a, a]);
    });

  it('gives back the same object for an equal copy, and for a part of itself', () => {
    const both = merge(entryAt(dot(n1, 1)), entryAt(dot(n2, 1), { value: undefined }));

    for (const other of [structuredClone(both), entryAt(dot(n1, 1))]) expect(merge(both, other)).to.equal(both);
  });

  it('takes any one change: a longer vector, a value that was replaced, or a better value of a dot', () => {
    const both = merge(entryAt(dot(n1, 1)), entryAt(dot(n2, 1)));
    const longer = { ...both, vector: [...both.vector, dot(n3, 1)] };
    const fewer = { ...both, siblings: both.siblings.slice(0, 1) };

    expect([merge(both, longer), merge(both, fewer)]).to.deep.equal([longer, fewer]);
    expect(merge(both, entryAt(dot(n1, 1), { stamp: 2 })).siblings.map(({ stamp }) => stamp)).to.deep.equal([2, 1]);
  });

  it('takes a write that has seen everything as it is, and puts several new values in order', () => {
    const old = entryAt(dot(n1, 1));
    const next = entryAt(dot(n1, 2));
    const unsorted = { vector: [dot(n1, 2), dot(n2, 1)], siblings: [sibling(dot(n1, 2)), sibling(dot(n2, 1))] };

    expect(merge(old, next)).to.equal(next);
    expect(merge(old, unsorted).siblings).to.deep.equal(unsorted.siblings.toReversed());
  });

  it('keeps the newest value of each node when liars say that each side replaced the other', () => {
    const vector = [dot(n1, 2), dot(n2, 5)];

    const merged = merge({ vector, siblings: [sibling(dot(n1, 1)), sibling(dot(n2, 5))] }, { vector, siblings: [sibling(dot(n1, 2))] });

    expect(merged.siblings).to.deep.equal([sibling(dot(n2, 5)), sibling(dot(n1, 2))]);
  });

  it('holds nothing of a node that it does not name', () => {
    expect(heldOf([dot(n1, 1)], n2)).to.equal(0);
  });

  it('is a tombstone only if no value stands beside the removal', () => {
    const removal = entryAt(dot(n1, 1), { value: undefined });

    expect([removal, merge(removal, entryAt(dot(n2, 1)))].map(isTombstone)).to.deep.equal([true, false]);
  });

  it('remembers the replaced writes of the eight former members that started last, and all values', () => {
    const former = Array.from({ length: 11 }, (_, number) => dot(nodeId(`former-${number}`), number + 1));
    const standing = {
      vector: vectorOf([dot(n1, 1), dot(n2, 1), ...former]),
      siblings: [sibling(dot(n1, 1)), ...former.slice(0, 1).map((one) => sibling(one))],
    };
    const isMember = (node: string): boolean => node === n1 || node === n2;

    const trimmed = trimFormer(standing, isMember);

    expect(trimmed).to.deep.equal({ ...standing, vector: vectorOf([dot(n1, 1), dot(n2, 1), ...former.toSpliced(1, 2)]) });
    expect(trimFormer(trimmed, isMember)).to.equal(trimmed);
  });

  it("is removed by a member with a value, or else by one whose tombstone stands beside a former member's value", () => {
    const [former, value] = [n3, n2].map((node) => sibling(dot(node, 1))) as [Sibling, Sibling];
    const removal = { ...sibling(dot(n1, 1)), value: undefined };

    const removers = [[former, removal, value], [former, removal], [former], [removal]].map((some) =>
      removerOf(some, (node) => node !== n3),
    );

    expect(removers).to.deep.equal([value, removal, undefined, undefined]);
  });
});

describe('gossip: the resolver', () => {
  const candidates: fc.Arbitrary<Sibling> = fc
    .record({
      node: fc.constantFrom(...nodes),
      number: fc.integer({ min: 1, max: 4 }),
      stamp: fc.nat(3),
      generation: fc.nat(2),
      observer: fc.boolean(),
    })
    .map(({ node, number, observer, ...rest }) => sibling(dot(node, number), { ...rest, role: observer ? 'observer' : 'owner' }));
  const distinct = fc.uniqueArray(candidates, { minLength: 1, maxLength: 6, selector: (s) => `${s.dot.node}/${s.dot.counter}` });

  it('chooses the same winner in whatever order the values came', async () => {
    await fc.assert(
      fc.property(distinct, fc.nat(), (siblings, turn) => {
        const turned = [...siblings.slice(turn % siblings.length), ...siblings.slice(0, turn % siblings.length)].toReversed();

        expect(resolve(siblings)?.winner).to.equal(resolve(turned)?.winner);
      }),
    );
  });

  it('is a total order', async () => {
    await fc.assert(
      fc.property(distinct, (siblings) => {
        for (const a of siblings) {
          for (const b of siblings) {
            expect(Math.sign(compareSiblings(a, b))).to.equal(-Math.sign(compareSiblings(b, a)) + 0);
            expect(compareSiblings(a, b) === 0).to.equal(a === b);
          }
        }
        const sorted = siblings.toSorted(compareSiblings);
        for (let i = 1; i < sorted.length; i++) expect(compareSiblings(sorted[i] as Sibling, sorted[0] as Sibling)).to.be.above(0);
      }),
    );
  });

  const low = { generation: 1, stamp: 5 };
  const table = [
    ['a later registration over a later time', { generation: 2, stamp: 1 }, { generation: 1, stamp: 9 }],
    ['the owner over an observer that wrote later', { ...low, role: 'owner' }, { ...low, stamp: 9, role: 'observer' }],
    ['the later time', { ...low, stamp: 6 }, low],
  ] as const;
  for (const [what, winner, loser] of table) {
    it(`prefers ${what}`, () => {
      const siblings = [sibling(dot(n2, 1), loser), sibling(dot(n1, 1), winner)];

      const resolved = resolve(siblings);

      expect(resolved?.winner).to.equal(siblings[1]);
      expect(resolved?.conflicts).to.deep.equal([siblings[0]]);
    });
  }

  it('prefers the higher node, and then the higher counter, if all else is equal', () => {
    const siblings = [sibling(dot(n1, 9)), sibling(dot(n2, 2)), sibling(dot(n2, 1))];

    expect(resolve(siblings)?.winner).to.equal(siblings[1]);
    expect(resolve([])).to.equal(undefined);
  });

  it('prefers a time in the far future too, because all nodes must choose alike whatever their clocks say', () => {
    const sane = sibling(dot(n2, 1), { stamp: 1024 * 1_800_000_000_000 });
    const fast = sibling(dot(n1, 1), { stamp: 1024 * 4_000_000_000_000 });

    expect(resolve([sane, fast])).to.deep.equal({ winner: fast, conflicts: [sane] });
  });
});
