import { expect } from 'chai';
import * as z from 'zod';
import { type LocalNode, localNode } from '../support/api/local-node.ts';

const answer = z.looseObject({ items: z.array(z.record(z.string(), z.unknown())).default([]) });

describe('api: lists of reports and of results', function () {
  this.timeout(30_000);
  let node: LocalNode;
  let admin = '';

  async function ask(request: string, body?: unknown, token = admin) {
    const [method = '', path] = request.split(' ');
    const init = { method, headers: { authorization: `Bearer ${token}` }, body: JSON.stringify(body) };
    return answer.parse(await (await fetch(`${node.base}/v1/${path}`, init)).json());
  }
  const tokenWith = async (rights: object, by = admin): Promise<string> => String((await ask('POST tokens', rights, by))['token']);
  const outcomes = ({ items }: z.infer<typeof answer>): unknown[] => items.map(({ state, code }) => state ?? code);

  /** Submits tasks, and claims them for a new agent of this name without starting them. */
  async function held(agent: string, count: number, fields = {}, token = admin) {
    const tasks = Array.from({ length: count }, () => ({ type: agent, leaseMs: 600_000, ...fields }));
    await ask('POST tasks', tasks);
    const { generation } = await ask(`PUT agents/${agent}`, { capabilities: ['quorate.fields'], concurrency: count }, token);
    const claim = await ask(`POST agents/${agent}/claims`, { generation, max: count, types: [agent], waitMs: 5000, start: false });
    expect(claim['leasedAfterMs']).to.be.a('number');
    return claim.items.map(({ taskId, fence }) => ({ id: String(taskId), fence: Number(fence) }));
  }

  before(async () => {
    node = await localNode({ asksTokens: true, operatorToken: 'qo_right' });
    admin = await tokenWith({ scopes: ['admin'] }, 'qo_right');
  });
  after(() => node.stop());

  it('complete unstarted tasks in one command, and answer a repeat alike', async () => {
    const reports = (await held('plain', 5)).map((task, at) => ({ ...task, result: at }));

    const first = await ask('POST tasks/complete', reports);
    const again = await ask('POST tasks/complete', reports);

    expect([outcomes(first), outcomes(again)]).to.deep.equal([Array(5).fill('succeeded'), Array(5).fill('succeeded')]);
    expect(new Set(first.items.map(({ index }) => index)).size).to.equal(1);
    const { history } = await ask(`GET tasks/${reports[0]?.id}`);
    expect(outcomes(answer.parse({ items: history }))).to.deep.equal(['pending', 'assigned', 'succeeded']);
  });

  it('give each report the outcome that it would have alone', async () => {
    const [good, large, misfit, stale, last] = await held('mixed', 5, { answerSchema: { type: 'string' } });

    const completed = await ask('POST tasks/complete', [
      { ...good, result: 'a' },
      { ...large, result: 'x'.repeat(300_000) },
      { ...misfit, result: 1 },
      { ...stale, fence: 1, result: 'a' },
      { id: 'none', fence: 1 },
      { ...last, result: 'a' },
    ]);

    const expected = ['succeeded', 'too_large', 'invalid_argument', 'stale_fence', 'unknown_task', 'succeeded'];
    expect(outcomes(completed)).to.deep.equal(expected);
  });

  it("refuse the reports on another agent's tasks, and note the token of the others", async () => {
    const { id, token } = await ask('POST tokens', { scopes: ['work'], agents: 'own-*' });
    const own = await held('own-1', 2, {}, String(token));
    const foreign = await held('foreign', 1);

    const completed = await ask('POST tasks/complete', [foreign[0], own[0]], String(token));
    const released = await ask('POST tasks/release', [own[1], foreign[0]], String(token));

    expect([outcomes(completed), outcomes(released)]).to.deep.equal([
      ['forbidden', 'succeeded'],
      ['pending', 'forbidden'],
    ]);
    expect(await ask(`GET tasks/${own[0]?.id}`)).to.nested.include({ 'history[2].by': id });
    expect(await ask('POST tasks/results', [{ id: own[0]?.id }], String(token))).to.include({ code: 'forbidden' });
  });

  it('show the tasks that have succeeded as their own route does, as far as they fit', async () => {
    const [open, ...others] = await held('read', 21);
    for (const task of others) await ask(`POST tasks/${task.id}/complete`, { fence: task.fence, result: 'x'.repeat(250_000) });
    const ids = [open?.id, 'none', ...others.map(({ id }) => id)].map((id) => ({ id }));

    const { items } = await ask('POST tasks/results', ids, await tokenWith({ scopes: ['read'] }));

    expect([items[0], items[1], items.at(-1)]).to.deep.equal([ids[0], ids[1], ids.at(-1)]);
    expect({ ...items[2], items: [] }).to.deep.equal(await ask(`GET tasks/${ids[2]?.id}`));
  });
});
