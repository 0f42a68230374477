import { expect } from 'chai';
import { FairQueue } from '../../src/intake/fair-queue.ts';

type Item = { readonly from: string; readonly bytes: Uint8Array };
const kibibyte = 1024;
const item = (from: string, bytes: number): Item => ({ from, bytes: new Uint8Array(bytes) });

/** The senders of the next `count` items, in the order in which they are served. */
const served = (queue: FairQueue<string, Item>, count: number): string =>
  Array.from({ length: count }, () => queue.take()?.from ?? '-').join('');

describe('intake: items of many senders that wait', () => {
  it('serves all senders with the same number of bytes, also if one has larger items', () => {
    const queue = new FairQueue<string, Item>(1000, 1e9);
    for (let i = 0; i < 8; i++) queue.add(item('a', 31 * kibibyte));
    for (let i = 0; i < 99; i++) queue.add(item('b', 3 * kibibyte));

    expect(served(queue, 27)).to.equal('bbbbabbbbbbbbabbbbbbbbabbbb'.slice(0, 27));
  });

  it('serves a sender that comes after a flood soon, and one that pauses gains nothing', () => {
    const queue = new FairQueue<string, Item>(1000, 1e9);
    for (let i = 0; i < 100; i++) queue.add(item('a', 0));
    expect(served(queue, 10)).to.equal('a'.repeat(10));
    queue.add(item('b', 0));
    expect(served(queue, 8)).to.equal('aaaaaaba');

    queue.add(item('b', 31 * kibibyte));
    expect(served(queue, 32)).to.equal(`${'a'.repeat(31)}b`);
  });

  it('takes an item only if it is wanted, and keeps the order of a long line', () => {
    const queue = new FairQueue<number, { from: number; bytes: Uint8Array; name: number }>(1e6, 1e9);
    for (let name = 0; name < 5000; name++) queue.add({ from: 1, bytes: new Uint8Array(2), name });

    expect(queue.take(({ bytes }) => bytes.length < 2)).to.equal(undefined);
    expect(Array.from({ length: 5000 }, () => queue.take()?.name)).to.deep.equal(Array.from({ length: 5000 }, (_, name) => name));
    expect([queue.isEmpty, queue.take()]).to.deep.equal([true, undefined]);
  });

  it('frees the room of an item that is deleted, and deletes it once', () => {
    const queue = new FairQueue<string, Item>(4, 1e9);
    const first = item('a', 1);
    const second = item('a', 1);
    queue.add(first);
    queue.add(second);
    expect(queue.fits('a', 1)).to.equal(false);

    for (let times = 0; times < 2; times++) queue.delete(first);
    expect(queue.fits('a', 1)).to.equal(true);
    expect([queue.take(), queue.take()]).to.deep.equal([second, undefined]);
    queue.delete(second);
    expect(queue.isEmpty).to.equal(true);
  });
});
