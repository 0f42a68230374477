import { once } from 'node:events';
import { expect } from 'chai';
import { IdempotencyCache } from '../../../src/api/repeats/idempotency-cache.ts';
import { agentRoutes } from '../../../src/api/routes/agents.ts';
import { QuorateError } from '../../../src/core/errors.ts';

/** A request that waits until `fail` is called. Each repeat resolves with its answer or the code of its error. */
function waitingRequest() {
  const answers = new IdempotencyCache();
  const ask = (answer: Parameters<IdempotencyCache['give']>[1], signal?: AbortSignal): Promise<unknown> =>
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

describe('api: repeats that go on together', () => {
  it('wait for a turn after the first request has failed, because each may be costly', async () => {
    const answers = new IdempotencyCache();
    const calls = ['first'];
    const first = answers.give(['key'], () => Promise.reject(new Error('lost'))).catch(() => {});

    await answers.give(
      ['key'],
      () => ({ body: calls.push('repeat') }),
      undefined,
      async () => void calls.push('turn'),
    );
    await first;

    expect(calls).to.deep.equal(['first', 'turn', 'repeat']);
  });

  it('wait for their own turn after the read point of a claim, because each may build an answer of 4 MiB', async () => {
    const calls: string[] = [];
    const node = {
      claim: async () => [{ taskId: 't', fence: 1, payload: '1' }],
      readPoint: async () => calls.push('point'),
      now: () => 0,
      state: () => ({ index: 1, tasks: { get: () => ({ fence: 1, state: 'running' }) } }),
    };
    const found = agentRoutes(node as never).find(({ path }) => path === '/v1/agents/:id/claims');
    const parts = { params: { id: 'a' }, query: {}, body: { generation: 1 } };
    const context = { check: () => {}, reserve: () => true, turn: async () => {}, submit: async () => ({ ok: true }) };
    const claim = async () => (await found?.handle(parts, context as never)) ?? { body: '' };
    const answers = new IdempotencyCache();
    await answers.give(['key'], claim);

    await answers.give(['key'], claim, undefined, async () => void calls.push('turn'));

    expect(calls).to.deep.equal(['point', 'turn']);
  });
});
