import { expect } from 'chai';
import { TurnChanges, AdaptiveTimeouts } from '../../src/voting/turn.ts';

describe('votes: the pace of a node', () => {
  it('gives view 0 nine times the highest recent delay, and at least 150 ms', () => {
    const pace = new AdaptiveTimeouts();

    const timeouts = [undefined, 10, 100, 0].map((ms) => (ms === undefined || pace.took(ms), pace.viewMs()));

    expect(timeouts).to.deep.equal([150, 150, 900, 891]);
  });

  it('takes a delay above 200 ms for a pause of the node', () => {
    const pace = new AdaptiveTimeouts();

    pace.took(60_000);

    expect(pace.viewMs()).to.equal(1800);
  });

  for (const [ms, votes, pauseMs] of [
    [0, 0, 0],
    [3, 5, 3],
    [1, 20, 4],
    [50, 1, 10],
  ] as const)
    it(`waits ${pauseMs} ms after a turn of ${ms} ms for ${votes} votes`, () => {
      const pace = new AdaptiveTimeouts();
      const atFirst = pace.pauseMs(0);

      pace.worked(ms, votes, 1000);

      expect([atFirst, pace.pauseMs(1000), pace.pauseMs(2000)]).to.deep.equal([0, pauseMs, 0]);
    });
});

describe("votes: a turn's changes", () => {
  it('are handed out once, in order, with the jobs that wait for them', () => {
    const turnChanges = new TurnChanges();
    const changes = [1, 2, 3].map((key) => ({ key: Uint8Array.of(key), value: undefined }));
    const job = (): void => {};

    turnChanges.save(...changes);
    turnChanges.afterSave(job);

    expect([turnChanges.take(), turnChanges.take()]).to.deep.equal([
      { changes, afterSave: [job] },
      { changes: [], afterSave: [] },
    ]);
  });
});
