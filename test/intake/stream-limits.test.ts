import { expect } from 'chai';
import { streamSharesOf, streamLimitsOf } from '../../src/intake/stream-limits.ts';

const mebibyte = 1024 * 1024;
const room = () => streamLimitsOf({ after: () => () => {}, defer() {} }, 16 * mebibyte);

describe('intake: memory of streams', () => {
  it('is shared out by token, so that more streams get a client no more of it', () => {
    const shared = room();
    const greedy = Array.from({ length: 100 }, () => streamSharesOf(shared, 'greedy'));

    const taken = greedy.filter(({ requests }) => requests.take(mebibyte));

    expect(taken).to.have.length(8);
    expect(streamSharesOf(shared, 'other').requests.take(2 * mebibyte)).to.equal(true);
  });

  it('leaves a part to other addresses, however many streams without a token one of them opens', () => {
    const shared = room();
    const greedy = Array.from({ length: 100 }, () => streamSharesOf(shared, { address: 'greedy' }));
    for (const { requests, sessions } of greedy) {
      while (requests.take(mebibyte));
      while (sessions.take(0));
    }

    const other = streamSharesOf(shared, { address: 'other' });
    expect([other.requests.take(2 * mebibyte), other.sessions.take(0)]).to.deep.equal([true, true]);
    for (const { requests } of greedy) requests.leave();
    expect(streamSharesOf(shared, { address: 'greedy' }).requests.take(12 * mebibyte)).to.equal(true);
  });

  it('has a little for each stream, and is free again when the stream has left', () => {
    const shared = room();
    const first = streamSharesOf(shared, 'token');
    const second = streamSharesOf(shared, 'token');
    while (first.requests.take(1024));

    expect([second.requests.take(30_000), second.requests.take(30_000)]).to.deep.equal([true, false]);
    first.requests.leave();
    first.requests.free(mebibyte);
    expect(second.requests.take(7 * mebibyte)).to.equal(true);
    expect(shared.requests.items).to.equal(2);
  });

  it('stays free for other tokens, however many streams of one use their little', () => {
    const shared = room();
    const greedy = Array.from({ length: 1000 }, () => streamSharesOf(shared, 'greedy'));

    for (const { messages } of greedy) messages.take(32_000);

    expect(streamSharesOf(shared, 'other').messages.take(4 * mebibyte)).to.equal(true);
  });

  it('is not counted for what a stream still handles after it has left', () => {
    const shared = room();
    const gone = streamSharesOf(shared, 'token');
    const other = streamSharesOf(shared, 'token');
    for (const { messages } of [gone, gone, other, other]) messages.take(1000);

    gone.messages.leave();
    gone.messages.take(1000);
    gone.messages.free(3000, 3);

    expect(shared.messages.items).to.equal(2);
  });
});
