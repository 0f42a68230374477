import { expect } from 'chai';
import { createClient, createWorker, type QuorateClient, type TaskContext, type Worker } from '../../src/client/index.ts';
import type { ChangeAnswer } from '../../src/contract/coding/reviews.ts';
import { type LocalNode, localNode } from '../support/api/local-node.ts';
import { json, post, posting, until } from '../support/polling.ts';

const base = 'b'.repeat(40);
const commit = 'c'.repeat(40);
const resolution = { of: 'anything', rounds: -5, files: 1, added: 1, removed: 0 };

// One token with `read` and `work` holds all tasks. Each of its changes claims to be a resolution.
describe('api: what the holders of changes and landings can do @slow', () => {
  let local: LocalNode;
  let guarded: Awaited<ReturnType<LocalNode['serve']>>;
  let token: string;
  let client: QuorateClient;
  let worker: Worker;
  const held = new Map<string, TaskContext>();
  const api = (path: string) => `${local.base}/v1/${path}`;
  const changeOf = (id: string) =>
    until(`the change of ${id}`, async () =>
      [(await json(api(`tasks/${id}/change`))) as ChangeAnswer | undefined].find((each) => each?.commit),
    );
  const judge = (id: string, verdict: string) => post(api(`tasks/${id}/reviews`), { commit, verdict });
  const stateOf = async (landing: string) =>
    ((await json(api(`tasks/${landing}/landing`))) as { items: { state: string }[] }).items[0]?.state;

  async function made(id: string, payload: unknown = id): Promise<ChangeAnswer> {
    await post(api('tasks'), { id, type: 'fix', payload });
    return await changeOf(id);
  }

  /** Returns the landing of an approved change, and a function that sends a request as its holder. */
  async function heldLanding(change: string, terms: object = {}) {
    await made(change);
    await judge(change, 'approved');
    const id = String((await post(api('landings'), { tasks: [change], onto: change, ...terms }))?.['id']);
    const { fence } = await until('the landing', () => held.get(id));
    const send = async (what: string, body: object) => {
      const request = posting({ fence, change, commit, ...body });
      const headers = { 'content-type': 'application/json', authorization: `Bearer ${token}` };
      return (await fetch(`http://127.0.0.1:${guarded.port}/v1/tasks/${id}/landing/${what}`, { ...request, headers })).status;
    };
    return { id, send };
  }

  before(async () => {
    local = await localNode();
    guarded = await local.serve({ asksTokens: true });
    token = String((await post(api('tokens'), { scopes: ['read', 'work'] }))?.['token']);
    client = createClient({ endpoints: [`http://127.0.0.1:${guarded.port}`], token });
    worker = createWorker({ client, agent: { id: 'holder', capabilities: ['quorate.landing', 'quorate.landing.forge'], concurrency: 20 } });
    worker.onTask('fix', async (_, context) => {
      const facts = { repository: 'shop', worktree: 'other-1', base, commit, files: 1, added: 1, removed: 0, resolution };
      for (const name of ['change.patch', 'resolution.patch']) await context.attach(name, name);
      await context.attach('change.json', JSON.stringify(facts));
    });
    worker.onTask('quorate.land', ({ id }, context) => {
      held.set(id, context);
      return new Promise((resolve) => context.signal.addEventListener('abort', resolve));
    });
    await worker.start();
  });

  after(async () => {
    await worker.drain({ deadlineMs: 1 });
    client.close();
    await guarded.stop();
    await local.stop();
  });

  it('shows the whole diff of a task whose payload only looks like a revision', async () => {
    await made('rejected');
    await judge('rejected', 'rejected');
    const landing = { id: 'land-0', cause: 'conflict', rounds: 3, vote: true };

    const change = await made('lookalike', {
      revision: { of: 'rejected', worktree: 'w-1', base, commit, request: '', newBase: base, landing },
    });

    expect(change).to.not.have.any.keys('resolution', 'resolutionBytes');
  });

  it("removes no refs for a change that names another task's worktree", async () => {
    expect(await json(api('tasks/rejected/change/fate'))).to.include({ fate: 'undecided' });
  });

  it('lets the holder of a landing report no rejected change as merged, and name no branch or pull request of its choice', async () => {
    const { id, send } = await heldLanding('a');
    const report = (progress: object) => send('progress', { progress });

    expect(await report({ state: 'merged', ownBranch: ':/landed/a' }), 'git would search for this').to.equal(403);
    const named = [await report({ state: 'merged', ownBranch: 'quorate/rejected-1-2' }), await report({ state: 'open' })];
    await judge('a', 'rejected');

    expect([...named, await report({ state: 'checking' }), await report({ state: 'merged' })]).to.deep.equal([403, 403, 409, 409]);
    expect(await stateOf(id)).to.equal('rejected');
  });

  it("gives a tool none of the holder's words, unless a pull request is open", async () => {
    const queue = await heldLanding('b');
    const pull = await heldLanding('c', { pullRequest: true });
    const feedback = { cause: 'feedback', request: 'Own words.' };

    const refused = [await queue.send('returns', feedback), await pull.send('returns', feedback)];
    await queue.send('returns', { ...feedback, cause: 'check', newBase: base });
    await pull.send('progress', { progress: { state: 'open', pullRequest: { branch: 'c', number: 1 } } });
    await pull.send('returns', feedback);

    expect(refused).to.deep.equal([403, 403]);
    expect(await Promise.all(['b', 'c'].map(async (id) => (await changeOf(id)).reviews.at(-1)?.reason))).to.deep.equal([
      'The change passes by itself, but fails the check on b.',
      'Own words.',
    ]);
  });

  it('shows a part of a diff only if a person has approved the rest, counts its round, and says where it lands', async () => {
    const { id, send } = await heldLanding('d', { acceptResolutions: true });
    const resolved = async (of: string) => {
      await send('returns', { cause: 'conflict', request: '-', newBase: base });
      return await changeOf((await changeOf(of)).revision ?? '');
    };

    const first = await resolved('d');
    const second = await resolved(first.task);

    expect(first).to.deep.include({ resolutionBytes: 16, landsOn: [{ landing: id, onto: 'd', pullRequest: false }] });
    expect(second).to.nested.include({ 'resolution.of': first.task, 'resolution.rounds': 1 }).and.not.have.property('resolutionBytes');
  });
});
