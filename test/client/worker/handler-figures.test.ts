import { expect } from 'chai';
import { HandlerFigures } from '../../../src/client/worker/handler-figures.ts';

/** The report after a failure that took 3 s, a pause, and a success that took 20 ms. */
function reportAfter(pauseMs: number) {
  const figures = new HandlerFigures();
  figures.onOutcome(false, 0);
  figures.onSlotFreed(0, 3000);
  figures.onOutcome(true, 3000 + pauseMs);
  figures.onSlotFreed(3000 + pauseMs, 3020 + pauseMs);
  return figures.measured;
}

describe('worker: the figures of its handlers', () => {
  it('are moving averages while tasks keep coming', () => {
    expect(reportAfter(14_000)).to.deep.equal({ latencyMs: 2600, successRate: 0.94 });
  });

  it('begin from scratch after a pause, so that one probe corrects them', () => {
    expect(reportAfter(30_000)).to.deep.equal({ latencyMs: 20, successRate: 1 });
  });
});
