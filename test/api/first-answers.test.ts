import { once } from 'node:events';
import { expect } from 'chai';
import { FirstAnswers } from '../../src/api/first-answers.ts';
import { QuorateError } from '../../src/core/errors.ts';

/** A request that waits until `fail` is called. Each repeat resolves with its answer or the code of its error. */
function waitingRequest() {
  const answers = new FirstAnswers();
  const ask = (answer: Parameters<FirstAnswers['give']>[1], signal?: AbortSignal): Promise<unknown> =>
    answers.give(['key'], answer, signal).then(
      ({ body }) => body,
      (error: unknown) => (error instanceof QuorateError ? error.code : error),
    );
  const first = new AbortController();
  const lost = once(first.signal, 'abort');
  void ask(() => lost.then(() => Promise.reject(new Error('lost'))));
  return { fail: () => first.abort(), repeat: (signal?: AbortSignal) => ask(() => ({ body: 'executed' }), signal) };
}

describe('api: repeats of a request that still waits', () => {
  it('forgets those whose clients have left', async () => {
    const { fail, repeat } = waitingRequest();
    const left = Array.from({ length: 100 }, () => {
      const client = new AbortController();
      const answer = repeat(client.signal);
      client.abort();
      return answer;
    });
    const stayed = repeat();

    fail();

    expect(new Set(await Promise.all(left))).to.deep.equal(new Set(['outcome_unknown']));
    expect(await stayed).to.equal('executed');
  });

  it('refuses more than 64', async () => {
    const { fail, repeat } = waitingRequest();
    const repeats = Array.from({ length: 65 }, () => repeat());

    fail();

    expect((await Promise.all(repeats)).slice(63)).to.deep.equal(['executed', 'overloaded']);
  });
});
