import { expect } from 'chai';
import { InvariantError } from '../../src/core/assert.ts';
import { type Entry, maxEntriesPerMessage } from '../../src/raft/messages.ts';
import { RaftLog } from '../../src/raft/raft-log.ts';
import { entry as small, logOf } from '../support/raft/network.ts';

const entry = (index: number, bytes: number): Entry => ({ term: 1, index, count: 1, kind: 'command', data: new Uint8Array(bytes) });

describe('raft: log', () => {
  it('gives a follower that is far behind no more tiny entries at once than a message may hold', () => {
    const entries = Array.from({ length: maxEntriesPerMessage + 10 }, (_, i) => entry(i + 1, 0));
    const log = new RaftLog(entries, { index: 0, term: 0 }, 0, 0);

    expect(log.after(0, 1_000_000)).to.have.length(4096);
    expect(log.after(maxEntriesPerMessage, 1_000_000)).to.have.length(10);
  });

  it('gives as many entries as the bytes allow, and always one', () => {
    const log = new RaftLog([entry(1, 100), entry(2, 100), entry(3, 100)], { index: 0, term: 0 }, 0, 0);

    expect(log.after(0, 200).map(({ index }) => index)).to.deep.equal([1, 2]);
    expect(log.after(1, 10).map(({ index }) => index)).to.deep.equal([2]);
    expect(log.after(3, 10)).to.deep.equal([]);
  });

  it('is cut no further by another snapshot of the index at which it begins', () => {
    const log = new RaftLog([entry(8, 100), entry(9, 100)], { index: 7, term: 1 }, 9, 9);

    expect(log.compact(7, 0)).to.deep.equal({ index: 7, term: 1 });
    expect(log.compact(8, 0)).to.deep.equal({ index: 8, term: 1 });
  });

  it('looks at few entries to find where two logs may agree', () => {
    let looks = 0;
    const entries = Array.from({ length: 1000 }, (_, i) => ({
      ...entry(i + 1, 0),
      get term() {
        looks++;
        return i < 3 ? 1 : 2;
      },
    }));
    const log = new RaftLog(entries, { index: 0, term: 0 }, 0, 0);

    expect(log.lastWithTermAtMost(1000, 1)).to.deep.equal({ index: 3, term: 1 });
    expect(looks).to.be.below(20);
  });
});

const origin = { index: 0, term: 0 };

describe('raft: a log and the entries of a leader (§5.3)', () => {
  it('counts how many it has already, by index and term', () => {
    const log = new RaftLog(logOf(1, 1, 1, 1), origin, 0, 0);
    const offers = [[small(3, 1), small(4, 1)], [small(3, 1), small(4, 2)], [small(3, 1), small(5, 1, 2)], [small(3, 2)]];

    expect(offers.map((entries) => log.countKnown(2, entries))).to.deep.equal([2, 1, 1, 0]);
  });

  it('replaces an entry that ends elsewhere, and reports the last 256 replaced ones once', () => {
    const log = new RaftLog(
      Array.from({ length: 300 }, (_, i) => small(i + 1, 1)),
      origin,
      0,
      0,
    );

    log.merge(origin, [small(2, 1, 2)]);

    const truncated = log.takeTruncated();
    expect([log.lastIndex, truncated.length, truncated.at(-1)?.index, log.takeTruncated()]).to.deep.equal([2, 256, 300, []]);
  });

  it('may agree with another log at its compacted end, unless that is too late in index or term', () => {
    const compacted = { index: 5, term: 3 };
    const log = new RaftLog([small(6, 4)], compacted, 5, 5);

    expect([log.lastWithTermAtMost(5, 3), log.lastWithTermAtMost(4, 3), log.lastWithTermAtMost(6, 2)]).to.deep.equal([
      compacted,
      origin,
      origin,
    ]);
  });

  it('finds every entry, and the end of the one before, however far from its own end', () => {
    const log = new RaftLog(
      Array.from({ length: 40 }, (_, i) => small(2 * i + 2, 1, 2)),
      origin,
      0,
      0,
    );

    for (let index = 1; index <= 80; index++) expect(log.endBefore(index)).to.equal(2 * Math.floor((index - 1) / 2));
  });

  it('has something to save only after a change, and nothing to save or apply after a snapshot', () => {
    const log = new RaftLog(logOf(1), origin, 0, 0);
    expect(log.hasUnsaved).to.equal(false);

    log.restore({ index: 9, term: 1 });

    expect([log.hasUnsaved, log.applied]).to.deep.equal([false, 9]);
  });

  const misuses: [string, (log: RaftLog) => unknown][] = [
    ['an entry after a gap', (log) => log.append(small(5, 2))],
    ['an entry without commands', (log) => log.append(small(3, 2, 0))],
    ['an entry of an earlier term', (log) => log.append(small(4, 1))],
    ['a commit beyond its end', (log) => log.commitTo(4)],
    ['the truncation of a committed entry', (log) => log.merge({ index: 1, term: 2 }, [small(2, 3)])],
    ['a snapshot of what is committed', (log) => log.restore({ index: 2, term: 2 })],
    ['the compaction of what is not applied', (log) => log.compact(2, 0)],
    ['a read of what it has released', (log) => [log.release(0), log.after(0, 1)]],
  ];
  for (const [what, misuse] of misuses)
    it(`stops its node at ${what}`, () => {
      expect(() => misuse(new RaftLog(logOf(2, 2, 2), origin, 2, 1))).to.throw(InvariantError);
    });
});

describe('raft: the data that a log holds in memory', () => {
  /** Five entries of ten bytes, of which three are applied and four committed. */
  const five = (): RaftLog =>
    new RaftLog(
      [1, 2, 3, 4, 5].map((index) => entry(index, 10)),
      origin,
      4,
      3,
    );
  const releasedWith = (log: RaftLog, keepBytes: number): number => {
    log.release(keepBytes);
    return log.released;
  };

  it('is that of the last applied entries, and of all later ones', () => {
    const log = five();
    expect([30, 29, 10].map((keepBytes) => releasedWith(log, keepBytes))).to.deep.equal([0, 1, 2]);

    log.takeCommitted();

    expect([releasedWith(log, 10), releasedWith(log, 0)]).to.deep.equal([3, 4]);
  });

  it('is counted anew after a compaction, which still knows the size of what was released', () => {
    const log = five();
    log.release(10);

    expect([log.compact(3, 20).index, releasedWith(log, 10)]).to.deep.equal([1, 2]);
    expect([log.compact(3, 0).index, releasedWith(log, 0)]).to.deep.equal([3, 2]);
  });

  it('is none after a snapshot', () => {
    const log = five();

    log.restore({ index: 9, term: 1 });

    expect(releasedWith(log, 0)).to.equal(0);
  });
});
