import { expect } from 'chai';
import { InvariantError } from '../../src/core/assert.ts';
import { Inflights } from '../../src/raft/inflights.ts';
import { Progress } from '../../src/raft/progress.ts';
import { wholeNode } from '../../src/raft/rejoin-state.ts';

const placeOf = ({ state, match, next }: Progress): string => `${state} ${match} ${next}`;

/** A member that has acknowledged 5, and was sent up to 9. */
function replicating(): Progress {
  const progress = new Progress(1, 4, 50);
  progress.update(5);
  progress.becomeReplicate();
  progress.next = 10;
  return progress;
}

describe("raft: a leader's view of a member (§5.3)", () => {
  it('begins with nothing sent, nothing answered and no silence', () => {
    expect(new Progress(1, 4, 50)).to.include({ unansweredTicks: 0, silentTicks: 0, sentCommit: 0, hasAnswered: false, isPaused: false });
  });

  it('moves on with a new acknowledgement, which answers a probe, and not with an old one', () => {
    const progress = new Progress(3, 4, 50);
    progress.probeSent = true;

    expect([progress.update(5), progress.update(5), progress.update(4)]).to.deep.equal([true, false, false]);
    expect([placeOf(progress), progress.isPaused]).to.deep.equal(['probe 5 6', false]);
  });

  it('streams from the first entry that the member lacks', () => {
    const progress = new Progress(9, 4, 50);
    progress.update(5);

    progress.becomeReplicate();

    expect(placeOf(progress)).to.equal('replicate 5 6');
  });

  it('ignores a rejection of what the member has acknowledged since, and probes after any other', () => {
    const after = (rejected: number): string => {
      const progress = replicating();
      progress.onRejected(rejected, 0);
      return placeOf(progress);
    };

    expect([4, 5, 6].map(after)).to.deep.equal(['replicate 5 10', 'replicate 5 10', 'probe 5 6']);
  });

  it('ignores a rejection of an earlier probe', () => {
    const progress = new Progress(9, 4, 50);

    progress.onRejected(9, 2);

    expect(placeOf(progress)).to.equal('probe 0 9');
  });

  it('forgets what a member without a disk has acknowledged, if it rejects that', () => {
    const after = (rejected: number): string => {
      const progress = replicating();
      progress.hearRejoining({ kind: 'lost-disk', nonce: 7 }, 0, 0);
      expect(placeOf(progress)).to.equal('probe 0 1');
      progress.update(5);
      progress.becomeReplicate();
      progress.onRejected(rejected, 0);
      return placeOf(progress);
    };

    expect([5, 6].map(after)).to.deep.equal(['probe 0 1', 'probe 5 6']);
  });

  it('keeps what a member has acknowledged when its loss ends', () => {
    const progress = replicating();
    progress.hearRejoining({ kind: 'lost-disk', nonce: 7 }, 0, 0);
    progress.update(5);
    progress.readmission.onEnded(5);

    progress.hearRejoining(wholeNode, 5, 0);

    expect([progress.match, progress.readmission.isLeftOut]).to.deep.equal([5, false]);
  });

  it('sends a new probe when it goes back to probing', () => {
    const progress = new Progress(1, 4, 50);
    progress.probeSent = true;

    progress.becomeProbe();

    expect(progress.isPaused).to.equal(false);
  });
});

describe('raft: the budget of retransmissions', () => {
  it('is two windows, and only entries that were sent before count', () => {
    const progress = new Progress(1, 4, 50);
    progress.onSent(1, 1000);
    progress.onSent(1, 99);
    expect(progress.isGreedy).to.equal(false);

    progress.onSent(1, 1);

    expect(progress.isGreedy).to.equal(true);
  });

  it('drains in one election timeout, and not below zero', () => {
    const progress = new Progress(1, 4, 50);
    progress.tick(10);
    for (const bytes of [0, 99]) progress.onSent(1, bytes);
    expect(progress.isGreedy).to.equal(false);
    progress.onSent(1, 11);

    const isSpent = [1, 2].map(() => {
      progress.tick(10);
      return progress.isGreedy;
    });

    expect(isSpent).to.deep.equal([true, false]);
  });

  it('counts a chunk only if it was sent before, for the same snapshot', () => {
    const counts = (index: number, chunk: number): boolean => {
      const progress = new Progress(1, 4, 50);
      progress.onChunkSent(7, 1, 1000);
      progress.onChunkSent(index, chunk, 1000);
      return progress.isGreedy;
    };

    expect([counts(7, 0), counts(7, 1), counts(7, 2), counts(8, 0)]).to.deep.equal([true, true, false, false]);
  });
});

describe('raft: entries in flight', () => {
  it('fill their window with its last byte, also after a reset, and none is sent beyond', () => {
    const inflights = new Inflights(4, 50);

    for (let round = 0; round < 2; round++) {
      inflights.add(1, 49);
      inflights.add(2, 1);
      expect(() => inflights.add(3, 1)).to.throw(InvariantError);
      inflights.reset();
    }
  });
});
