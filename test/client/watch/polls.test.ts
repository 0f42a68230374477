import { expect } from 'chai';
import { LongPolls } from '../../../src/client/watch/polls.ts';

describe('client: the long polls of a watch', () => {
  it('date an answer by the end of its wait, and ask without a wait after a late one', async () => {
    let nowMs = 0;
    const polls = new LongPolls({ persist: (read) => read(), now: () => nowMs });
    const told = [];

    for (const tookMs of [500, 15_000, 3, 2001]) {
      const { answer, proof } = await polls.next(async (waitMs) => {
        nowMs += tookMs;
        return waitMs;
      });
      told.push([answer, proof.ageMs]);
    }

    expect(told).to.deep.equal([
      [2000, 0],
      [2000, 13_000],
      [undefined, 3],
      [2000, 1],
    ]);
  });
});
