import { expect } from 'chai';
import type { Update } from '../../src/gossip/batch.ts';
import { gossipLimits } from '../../src/gossip/limits.ts';
import { UpdateOutbox } from '../../src/gossip/outbox.ts';
import { dot, n1, n2 } from './support.ts';

const update = (key: string, counter: number, bytes = 10): Update => ({
  key,
  counter,
  vector: [],
  stamp: 1,
  generation: 1,
  role: 'owner',
  value: new Uint8Array(bytes),
});

describe('gossip: updates that wait for a flush', () => {
  it('are the newest of each key, in the order of their counters', () => {
    const outbox = new UpdateOutbox(100);
    for (const [i, key] of ['a', 'b', 'a', 'c'].entries()) outbox.add(update(key, 101 + i));

    const [flush] = outbox.take();

    expect(flush?.updates.map(({ key, counter }) => [key, counter])).to.deep.equal([
      ['b', 102],
      ['a', 103],
      ['c', 104],
    ]);
    expect([flush?.low, flush?.high]).to.deep.equal([101, 104]);
    expect(outbox.take()).to.deep.equal([]);
  });

  it('go in several batches when they are many or large, without a gap between them', () => {
    const outbox = new UpdateOutbox(0);
    for (let i = 1; i <= 2000; i++) outbox.add(update(`k${i}`, i, i % 2 === 0 ? 512 : 0));

    const flushes = outbox.take();

    expect(flushes.length).to.be.above(4);
    for (const [i, { low, updates }] of flushes.entries()) {
      expect(low).to.equal((flushes[i - 1]?.high ?? 0) + 1);
      expect(updates.length).to.be.at.most(gossipLimits.batchEntries);
    }
    expect(flushes.flatMap(({ updates }) => updates)).to.have.length(2000);
  });

  it('go in batches of 512 at most', () => {
    const outbox = new UpdateOutbox(0);
    for (let i = 1; i <= 513; i++) outbox.add(update(`${i}`, i, 0));

    expect(outbox.take().map(({ updates }) => updates.length)).to.deep.equal([512, 1]);
  });

  it('count the most bytes that their encoding can take, once for each key, until they are taken', () => {
    const outbox = new UpdateOutbox(0);
    outbox.add(update('key', 1, 500));
    outbox.add({ ...update('key', 2), vector: [dot(n1, 1), dot(n2, 1)] });
    outbox.add({ ...update('k', 3), value: undefined });
    expect([outbox.size, outbox.bytes]).to.deep.equal([2, 48 + 9 + 280 + 10 + (48 + 3)]);

    outbox.take();

    expect([outbox.size, outbox.bytes]).to.deep.equal([0, 0]);
  });

  /** An update of a key with one letter that counts as so many bytes. */
  const sized = (key: string, counter: number, bytes: number): Update => update(key, counter, bytes - 51);

  it('fill a message of 48 KiB, of which 256 bytes are for the header', () => {
    const countsWith = (bytes: number): number[] => {
      const outbox = new UpdateOutbox(0);
      for (const [i, key] of ['a', 'b', 'c', 'd'].entries()) outbox.add(sized(key, i + 1, i % 2 === 0 ? 48 * 1024 - 356 : bytes));
      return outbox.take().map(({ updates }) => updates.length);
    };

    expect([countsWith(100), countsWith(101)].map(String)).to.deep.equal(['2,2', '1,1,1,1']);
  });

  it('are bounded by 32 MiB: the oldest go, and leave a gap that others notice', () => {
    const outbox = new UpdateOutbox(0);

    const dropped = [100, 100, 2 ** 25 - 200, 100, 101].map((bytes, i) => outbox.add(sized(`${i}`, i + 1, bytes)));

    expect([dropped, outbox.bytes]).to.deep.equal([[0, 0, 0, 1, 2], 201]);
    expect(outbox.take()[0]?.low).to.equal(4);
  });
});
