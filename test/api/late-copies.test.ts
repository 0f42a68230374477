import { expect } from 'chai';
import { type LocalNode, localNode } from '../support/api/local-node.ts';

describe('api: a late copy of a request with an idempotency key', () => {
  let local: LocalNode;

  before(async () => {
    local = await localNode();
  });

  after(() => local.stop());

  async function ask(method: string, path: string, body?: unknown, key?: string): Promise<Record<string, unknown>> {
    const headers = key === undefined ? {} : { 'idempotency-key': key };
    const answer = await fetch(`${local.base}/v1/${path}`, { method, headers, ...(body !== undefined && { body: JSON.stringify(body) }) });
    return { ...((await answer.json()) as Record<string, unknown>), http: answer.status };
  }

  it('does not cancel a task that was retried', async () => {
    await ask('POST', 'tasks', { id: 'retried', type: 'x' });
    await ask('DELETE', 'tasks/retried', undefined, 'cancel');
    await ask('POST', 'tasks/retried/retry', {});

    await ask('DELETE', 'tasks/retried', undefined, 'cancel');

    expect(await ask('GET', 'tasks/retried')).to.include({ state: 'pending' });
  });

  for (const [path, body] of [
    ['kv/a', { value: 'x' }],
    ['sessions/a', { data: {}, ttlMs: 600_000 }],
    ['queues/a', {}],
    ['agents/a', { capabilities: ['a'] }],
    ['schedules/a', { cron: '0 0 1 1 *', task: { type: 'x' } }],
  ] as const)
    it(`does not delete ${path}, which was written again`, async () => {
      expect(await ask('PUT', path, body))
        .to.have.property('http')
        .that.is.below(300);
      const first = await ask('DELETE', path, undefined, path);
      await ask('PUT', path, body);

      expect(await ask('DELETE', path, undefined, path)).to.deep.equal(first);
      expect(await ask('GET', path)).to.include({ http: 200 });
    });

  it('does not purge a task that died later', async () => {
    const { generation } = await ask('PUT', 'agents/killer', { capabilities: ['x'] });
    const kill = async (task: string): Promise<void> => {
      const [item] = (await ask('POST', 'agents/killer/claims', { generation, task }))['items'] as { fence: number }[];
      await ask('POST', `tasks/${task}/fail`, { fence: item?.fence, error: 'no', retryable: false });
    };
    for (const id of ['early', 'late']) await ask('POST', 'tasks', { id, type: 'doomed' });
    await kill('early');
    expect(await ask('DELETE', 'tasks?state=dead', undefined, 'purge')).to.include({ purged: 1 });
    await kill('late');

    expect(await ask('DELETE', 'tasks?state=dead', undefined, 'purge')).to.include({ purged: 0 });
    expect(await ask('DELETE', 'tasks?state=dead&type=doomed', undefined, 'purge')).to.include({ code: 'idempotency_conflict' });
    expect(await ask('DELETE', 'tasks?state=dead')).to.include({ purged: 1 });
  });

  it('does not drain the agents that have replaced those of a swarm', async () => {
    const register = (id: string) => ask('PUT', `agents/${id}`, { capabilities: ['y'], swarms: ['s'] });
    await Promise.all(['kept', 'replaced'].map(register));
    await ask('POST', 'swarms/s/drain', {}, 'drain');
    await Promise.all(['replaced', 'added'].map(register));

    // With another URL, this node doesn't find its first answer, like any other node.
    expect(await ask('POST', 'swarms/%73/drain', {}, 'drain')).to.deep.include({ agents: ['kept'] });
  });
});
