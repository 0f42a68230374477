import { expect } from 'chai';
import { type BatchHeader, entryOf, isOfHeader, isPlausible, type Update } from '../../src/gossip/batch.ts';
import { counterOf, type Dot, maxCounter } from '../../src/gossip/dot.ts';
import { batchId } from '../../src/gossip/outbox.ts';
import { dot, n1, n2, n3 } from './support.ts';

const header = (low: number, high: number, count = 1, boot = 1): BatchHeader => ({
  origin: n2,
  epoch: 1,
  low: counterOf(boot, low),
  high: counterOf(boot, high),
  stamp: 1,
  count,
});
const update = (number: number, vector: readonly Dot[] = []): Update => ({
  key: 'k',
  counter: counterOf(1, number),
  vector,
  stamp: 1,
  generation: 1,
  role: 'owner',
  value: undefined,
});

describe('gossip: the header of a batch', () => {
  const headers: [string, BatchHeader, boolean][] = [
    ['one write', header(1, 1), true],
    ['512 updates', header(1, 512, 512), true],
    ['the last start', header(1, 1, 1, 2 ** 21 - 1), true],
    ['write 0', header(0, 1), false],
    ['no update', header(1, 1, 0), false],
    ['513 updates', header(1, 513, 513), false],
    ['an end before its beginning', header(2, 1), false],
    ['an end in the next start', header(1, 2 ** 32 + 1), false],
    ['start 0', header(1, 1, 1, 0), false],
    ['a start beyond the last', header(2, 2, 1, 2 ** 21), false],
  ];
  for (const [what, given, isPossible] of headers)
    it(`is ${isPossible ? 'possible' : 'impossible'} with ${what}`, () => {
      expect(isPlausible(given)).to.equal(isPossible);
    });

  const contents: [string, Update[], boolean][] = [
    ['at both ends', [update(3), update(5)], true],
    ['that have seen other nodes', [update(4, [dot(n1, 1), dot(n3, 1)]), update(5)], true],
    ['before its beginning', [update(2), update(5)], false],
    ['short of its end', [update(3), update(4)], false],
    ['beyond its end', [update(3), update(6)], false],
    ['with one counter', [update(5), update(5)], false],
    ['whose vector names the origin', [update(3, [dot(n2, 1)]), update(5)], false],
    ['whose vector names a node twice', [update(3, [dot(n1, 1), dot(n1, 2)]), update(5)], false],
  ];
  for (const [what, updates, isRight] of contents)
    it(`${isRight ? 'describes' : "doesn't describe"} updates ${what}`, () => {
      expect(isOfHeader(updates, header(3, 5, 2))).to.equal(isRight);
    });

  it('has an id of its own for each origin, start and write', () => {
    const ends = [dot(n1, 1), dot(n2, 1), dot(n1, 2), dot(n1, 1, 2)];

    expect(ends.map(({ node, counter }) => batchId(node, counter))).to.deep.equal(['n1/1/1', 'n2/1/1', 'n1/1/2', 'n1/2/1']);
  });

  it('has counters up to the last safe integer', () => {
    expect(maxCounter).to.equal(Number.MAX_SAFE_INTEGER);
  });
});

describe('gossip: an update as an entry', () => {
  it('has its own dot and those that its writer had seen, sorted by node', () => {
    expect(entryOf(n2, update(7, [dot(n3, 1), dot(n1, 4)])).vector).to.deep.equal([dot(n1, 4), dot(n2, 7), dot(n3, 1)]);
    expect(entryOf(n2, update(7, [dot(n1, 4)])).vector).to.deep.equal([dot(n1, 4), dot(n2, 7)]);
  });
});
