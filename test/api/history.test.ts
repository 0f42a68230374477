import { expect } from 'chai';
import { type LocalNode, localNode } from '../support/api/local-node.ts';

const callerOf = (base: () => string) => async (method: string, path: string, body?: unknown) => {
  const answer = await fetch(`${base()}/v1/${path}`, { method, body: body === undefined ? null : JSON.stringify(body) });
  return { status: answer.status, body: Object(await answer.json()) };
};

describe('api: the history', () => {
  let local: LocalNode;
  let generation = 0;
  const call = callerOf(() => local.base);
  const get = async (path: string) => (await call('GET', path)).body;
  const idsOf = async (query: string): Promise<string[]> => (await get(`history?${query}`)).items.map(({ id }: { id: string }) => id);

  async function attempt(id: string, verb: 'complete' | 'fail', report: object): Promise<void> {
    const { body } = await call('POST', 'agents/ann/claims', { generation, waitMs: 30_000 });
    expect(await call('POST', `tasks/${id}/${verb}`, { fence: body.items[0].fence, ...report })).to.include({ status: 200 });
  }

  async function run(id: string, fields: object, verb: 'complete' | 'fail' = 'complete', report: object = {}): Promise<void> {
    await call('POST', 'tasks', { id, type: 'look', ...fields });
    await attempt(id, verb, report);
  }

  const fatal = { error: 'no such customer', retryable: false };

  before(async () => {
    local = await localNode();
    ({ generation } = (await call('PUT', 'agents/ann', { capabilities: [], ttlMs: 300_000 })).body);
    await call('PUT', 'queues/brief', { dead: { keep: 0 }, breaker: { failures: 1000 } });
    await call('PUT', 'queues/default', { breaker: { failures: 1000 } });
    await run('f-1', { title: 'Acme Inc', labels: { tenant: 'a=b', tier: '1' }, payload: { n: 1 } }, 'complete', { result: 'fine' });
    await run('f-2', { queue: 'brief', correlation: 'order', payload: [2] }, 'fail', { ...fatal, stack: 'at here' });
    await run('f-3', { type: 'mail', labels: { tier: '1' } });
  });
  after(() => local.stop());

  for (const [query, ids] of Object.entries({
    'order=newest': ['f-3', 'f-2', 'f-1'],
    'order=oldest': ['f-1', 'f-2', 'f-3'],
    'state=dead,expired': ['f-2'],
    'queue=brief': ['f-2'],
    'type=mail': ['f-3'],
    'agent=bob': [],
    'label=tier=1&label=tenant=a=b': ['f-1'],
    'correlation=order': ['f-2'],
    'search=ACME': ['f-1'],
    'since=2999-01-01': [],
    'until=1000': [],
  }))
    it(`lists ends by ${query}`, async () => expect(await idsOf(`prefix=f-&${query}`)).to.deep.equal(ids));

  it('goes on after a cursor, and has payload and result only in full', async () => {
    const first = await get('history?prefix=f-&limit=2');
    const rest = await get(`history?prefix=f-&full=true&cursor=${first.cursor}`);

    expect(first.items[1]).to.include({ id: 'f-2', error: fatal.error, reason: 'not_retryable' }).and.not.have.property('payload');
    expect(rest).to.have.keys('items');
    expect(rest.items[0]).to.deep.include({ id: 'f-1', payload: { n: 1 }, result: 'fine', agent: 'ann' });
  });

  it('answers for a task that has left the state, also to a client that waits', async () => {
    expect((await get('tasks?prefix=f-2')).items).to.deep.equal([]);
    expect(await get('tasks/f-2?wait=60s')).to.deep.include({ archived: true, state: 'dead', payload: [2], stack: 'at here' });
  });

  it('has every attempt and both ends of a task that was retried', async () => {
    await run('twice', { backoff: { baseMs: 1, factor: 1, maxMs: 1 } }, 'fail', { error: 'first', usage: { usd: 1 } });
    await attempt('twice', 'fail', { ...fatal, usage: { usd: 2 } });
    await call('POST', 'tasks/twice/retry');
    await attempt('twice', 'complete', { usage: { usd: 4 } });

    const { ends, attempts } = await get('history/tasks/twice');

    expect(attempts).to.containSubset([
      { attempt: 1, error: 'first', usage: { usd: 1 } },
      { attempt: 2, error: fatal.error, usage: { usd: 2 } },
      { attempt: 1, reason: 'succeeded', usage: { usd: 4 } },
    ]);
    expect(ends[0]).to.deep.include({ state: 'dead', retried: true, spent: { usd: 3 } });
    expect(ends[1]).to.deep.include({ state: 'succeeded', spent: { usd: 4 } });
    expect(await idsOf('prefix=twice&state=dead')).to.have.length(1);
    expect(await idsOf('prefix=twice&state=dead&retried=false')).to.deep.equal([]);
  });

  it('keeps the records of a purged task, but no longer shows it as a task', async () => {
    await run('purged', { type: 'doomed' }, 'fail', fatal);
    await call('DELETE', 'tasks?state=dead&type=doomed');

    expect(await get('tasks/purged'))
      .to.include({ status: 404 })
      .and.have.property('detail')
      .that.contains('history erase');
    expect(await idsOf('prefix=purged')).to.deep.equal(['purged']);
  });

  it('erases all ids or none, and then runs no late submission', async () => {
    await run('private', {});
    await call('POST', 'tasks', { id: 'unfinished', type: 'look', requires: ['absent'] });

    expect(await call('POST', 'history/erase', { ids: ['private', 'unfinished'] })).to.include({ status: 409 });
    expect(await idsOf('prefix=private')).to.have.length(1);
    expect((await call('POST', 'history/erase', { ids: ['private', 'private'] })).body).to.include({ erased: 1 });
    expect(await call('POST', 'tasks', { id: 'private', type: 'look' })).to.include({ status: 200 });
    for (const path of ['tasks/private', 'history/tasks/private']) expect(await get(path)).to.include({ code: 'unknown_task' });
    expect(await idsOf('prefix=private')).to.deep.equal([]);
  });

  it('ends a page of large tasks at 4 MiB @slow', async () => {
    for (let i = 0; i < 20; i++) await run(`large-${i}`, { payload: 'x'.repeat(250_000) });

    const first = await get('history?prefix=large-&full=1');

    expect(JSON.stringify(first).length).to.be.within(2 ** 21, 2 ** 22);
    expect(first.items.length + (await idsOf(`prefix=large-&cursor=${first.cursor}`)).length).to.equal(20);
  });

  it('refuses malformed input', async () => {
    for (const query of ['cursor=x', 'since=yesterday', 'until=2027-02-30', 'label=tenant', 'state=running', 'limit=1001', 'full=maybe'])
      expect(await get(`history?${query}`), query).to.include({ status: 400 });
    for (const keepMs of [3_599_999, 4000 * 86_400_000])
      expect(await call('PUT', 'history/settings', { keepMs })).to.include({ status: 400 });
    for (const ids of [[], ['../x'], Array.from({ length: 1001 }, (_, i) => `t${i}`)])
      expect(await call('POST', 'history/erase', { ids })).to.include({ status: 400 });
  });

  it('changes its settings, and shows them with the status', async () => {
    await call('PUT', 'history/settings', { keepMs: 7_200_000 });

    expect(await get('history/settings')).to.deep.nested.include({ keepMs: 7_200_000, 'status.maxBytes': 2 ** 31, 'status.gaps': [] });
  });
});
