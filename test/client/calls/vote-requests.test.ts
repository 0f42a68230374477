import { expect } from 'chai';
import { VoteRequests } from '../../../src/client/calls/vote-requests.ts';
import { MemoryCluster } from '../../support/api/memory-cluster.ts';

describe('client: the requests for votes', () => {
  /** `sizes` has the number of votes in each request. */
  function requestsTo(answer: (body: object) => Promise<unknown>) {
    const time = new MemoryCluster(0);
    const sizes = new Array<number>();
    const request = (_method: string, _path: string, { body }: { body: object }) => (sizes.push([body].flat().length), answer(body));
    const requests = new VoteRequests({ surroundings: time, cells: { http: { request } } } as never);
    return { time, sizes, ask: (kind = 'k') => requests.untilEnd({ kind, subject: 's', payload: '', options: [] }, {}) };
  }

  it('gather the votes of many turns while one request is unanswered', async () => {
    const { time, sizes, ask } = requestsTo(() => new Promise(() => {}));

    for (let ms = 0; ms < 20; ms++) time.after(ms, () => void ask());
    await time.run(100);

    expect(sizes).to.deep.equal([1, 19]);
  });

  it('have one kind, and at most 1,000 votes', async () => {
    const { time, sizes, ask } = requestsTo(() => new Promise(() => {}));

    for (const kind of ['other', ...Array(1002).fill('k')]) void ask(kind);
    await time.run(100);

    expect(sizes).to.deep.equal([1, 1000, 2]);
  });

  it('send a vote again alone if a node without a quorum has refused it in a list', async () => {
    const refusals = { items: ['no_quorum', 'overloaded'].map((code) => ({ code, detail: '' })), certificates: [] };
    const { time, sizes, ask } = requestsTo((body) => Promise.resolve(Array.isArray(body) ? refusals : { item: 0, certificate: {} }));

    const ends = await time.outcome(Promise.allSettled([ask(), ask()]));

    expect([sizes, ends.map(({ status }) => status)]).to.deep.equal([
      [2, 1],
      ['fulfilled', 'rejected'],
    ]);
  });
});
