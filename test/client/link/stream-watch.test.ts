import { expect } from 'chai';
import { type Expected, StreamWatch, watchTickMs } from '../../../src/client/link/stream-watch.ts';

const nothing: Expected = { isAnswerDue: false, listensFor: 'nothing' };
const answer: Expected = { ...nothing, isAnswerDue: true };
const events: Expected = { ...nothing, listensFor: 'events' };

describe("client: the watch over a stream's node", () => {
  let watch: StreamWatch;

  beforeEach(() => {
    watch = new StreamWatch();
  });

  function msUntil(verdict: 'probe' | 'leave', expected: Expected): number | undefined {
    for (let ms = watchTickMs; ms < 60_000; ms += watchTickMs) if (watch.tick(expected, true) === verdict) return ms;
    return undefined;
  }

  it('leaves a node that owes an answer, and gives the next one longer, because the link may be slow', () => {
    expect(msUntil('leave', answer)).to.equal(2500);

    watch.onConnection();

    expect(msUntil('leave', answer)).to.equal(8500);
  });

  it('probes a doubted node at once, and leaves it although no caller waits', () => {
    watch.doubt();

    expect([msUntil('probe', nothing), msUntil('leave', nothing)]).to.deep.equal([500, 2000]);
  });

  it('keeps a doubted node that has answered until it misses a ping', () => {
    watch.doubt();
    watch.onAnswer();

    expect(msUntil('leave', nothing)).to.equal(22_500);
  });

  it('probes a quiet node sooner for events than for tasks', () => {
    expect(msUntil('probe', events)).to.equal(3500);

    watch.onSign();

    expect(msUntil('probe', { ...nothing, listensFor: 'tasks' })).to.equal(6000);
  });

  it('counts the time without a leader only while the stream follows events', () => {
    watch.onLeader('missing');
    for (let i = 0; i < 10; i++) watch.tick(nothing, true);

    expect(msUntil('leave', events)).to.equal(10_500);
  });
});
