import { expect } from 'chai';
import { createClient, createWorker, FatalTaskError, type QuorateClient, type Worker } from '../../src/client/index.ts';
import { checkVoting } from '../../src/coding/change/approval.ts';
import type { ChangeAnswer } from '../../src/contract/coding/reviews.ts';
import { taskId } from '../../src/core/ids.ts';
import { namedAgentOf } from '../../src/tasks/task.ts';
import { type LocalNode, localNode } from '../support/api/local-node.ts';
import { json, post, posting, until } from '../support/polling.ts';
import { runWith } from '../support/processes/run.ts';

const base = 'b'.repeat(40);
const commit = 'c'.repeat(40);
const facts = { repository: 'shop', worktree: 'w-1', base, commit, files: 1, added: 2, removed: 0 };
const patch = Buffer.from('+caf\u00e9\r\n+\u001b[2J\n', 'latin1');

// Its queue keeps no ended task in the state. The prompts tell the worker what to leave.
describe('api: changes and their reviews', () => {
  let local: LocalNode;
  let client: QuorateClient;
  let worker: Worker;
  const api = (path: string): string => `${local.base}/v1/${path}`;
  const cliWith = (parts: Parameters<typeof runWith>[0], ...args: string[]) => runWith(parts, ...args, '--endpoints', local.base);
  const cli = (...args: string[]) => cliWith({ env: { USER: 'lead' } }, ...args);
  const changeOf = async (id: string) => JSON.parse((await cli('task', 'review', id, '-o', 'json')).out) as ChangeAnswer;
  const archived = (id: string) => until(`${id} to be archived`, async () => (await json(api(`tasks/${id}`)))?.['archived']);
  const ask = (id: string, reason: string) => fetch(api(`tasks/${id}/reviews`), posting({ commit, verdict: 'changes_requested', reason }));

  before(async () => {
    local = await localNode();
    client = createClient({ endpoints: [local.base] });
    await client.queues.set('night', { keepMs: 0, dead: { forMs: 1 }, task: { backoff: { baseMs: 1 } } });
    worker = createWorker({ client, agent: { id: 'author', capabilities: ['git'] } }).onTask('fix', async ({ payload }, context) => {
      const isSecond = context.attempt === 2;
      if (payload === 'plain at last' && isSecond) return;
      await context.step('base', () => base);
      const check = { command: 'npm test', passed: payload !== 'fails', rounds: 1 };
      await context.attach('change.json', payload === 'other' ? '[' : JSON.stringify({ ...facts, check }));
      if (!isSecond) await context.attach('change.patch', payload === 'empty' ? '' : patch);
      if (!check.passed) throw new FatalTaskError('the check fails');
      if (!isSecond && (payload === 'huge at last' || payload === 'plain at last')) throw new Error('once more');
    });
    await worker.start();
    const prompts = [
      'passes',
      'fails',
      'empty',
      'huge at last',
      'plain at last',
      'other',
      { prompt: 'Mend it.', base: 'main' },
      { file: 'a.ts' },
    ];
    await client.batches.submit('night', { type: 'fix', queue: 'night', requires: ['git'], priority: 4, labels: { team: 'a' } }, prompts);
    for (const row of prompts.keys()) await archived(`night-${row + 1}`);
    await ask('night-8', 'First.');
    await archived((await changeOf('night-8')).revision ?? '');
    await client.batches.submit('table', { type: 'fix', queue: 'night', prompt: 'Mend what {{payload}}.' }, ['fails']);
    await archived('table-1');
    await worker.drain();
    await client.tasks.submit({ id: 'waits', type: 'fix' });
  });

  after(async () => {
    client.close();
    await local.stop();
  });

  it('gives a pipe the exact bytes, also of a dead task, and a terminal no control character', async () => {
    const piped: Uint8Array[] = [];

    const dead = await cliWith({ outBytes: (bytes) => void piped.push(bytes) }, 'task', 'diff', 'night-2');
    const shown = await cliWith({ stdoutIsTerminal: true, env: { NO_COLOR: '1' } }, 'task', 'diff', 'night-1', '--commit', 'ccccccc');

    expect(Buffer.concat(piped)).to.deep.equal(patch);
    expect(dead).to.deep.equal({ code: 0, out: '', err: 'The change of task night-2 has failed its check.\n' });
    expect(shown.out).to.equal('+caf\ufffd\\u000d\n+\\u001b[2J\n');
  });

  for (const [args, code, words] of [
    ['night-3', 0, 'has changed no file'],
    ['night-4', 3, `git diff --binary ${base} ${commit}`],
    ['night-5', 3, 'without --worktree'],
    ['night-6', 3, 'without --worktree'],
    ['waits', 5, 'has not ended yet: it is pending'],
    ['night-1 --commit abcdef0', 5, 'not abcdef0'],
    ['nothing', 3, 'there is no task'],
  ] as const)
    it(`says why \`task diff ${args}\` prints nothing`, async () => {
      const ended = await cli('task', 'diff', ...args.split(' '));

      expect(ended).to.include({ code, out: '' });
      expect(ended.err).to.contain(words);
    });

  it('keeps each review once, and shows the newest as the verdict of its row', async () => {
    await cli('task', 'review', 'night-1', '--reject', '--reason', 'too wide');
    await cli('task', 'review', 'night-1', '--approve', '--by', 'owner');
    await cli('task', 'review', 'night-1', '--approve', '--by', 'owner');

    const { reviews } = await changeOf('night-1');
    const { out } = await cli('batch', 'changes', 'night');

    expect(reviews.map(({ at: _at, ...rest }) => rest)).to.deep.equal([
      { verdict: 'rejected', by: 'lead', reason: 'too wide' },
      { verdict: 'approved', by: 'owner' },
    ]);
    expect(out).to.match(
      /night-1 +succeeded +1 file, \+2 -0 +passed +- +approved.*\nnight-2 +dead .* failed +- +unreviewed +- +the check fails +fails/,
    );
  });

  it('lets only the newest versions of passed changes wait for a review', async () => {
    const { items } = (await json(api('waiting'))) as { items: { task: string; prompt: string }[] };

    expect(items.map(({ task, prompt }) => `${task}: ${prompt}`)).to.deep.equal([
      'night-3: empty',
      'night-4: huge at last',
      'night-7: Mend it.',
      `${(await changeOf('night-8')).revision}: {"file":"a.ts"}`,
    ]);
  });

  it('approves no dead task, and gives the other tasks of one command their verdicts', async () => {
    const { code, err } = await cli('task', 'review', 'night-2', 'night-4', '--approve');
    const mistyped = await cli('task', 'review', 'night-7', 'nothing', '--approve');

    expect([code, mistyped.code]).to.deep.equal([5, 3]);
    expect(err).to.contain('task night-2 is dead');
    expect(await Promise.all(['night-2', 'night-4', 'night-7'].map(async (id) => (await changeOf(id)).verdict))).to.deep.equal([
      'unreviewed',
      'approved',
      'unreviewed',
    ]);
  });

  it('refuses a review of another commit, and a request without words', async () => {
    const other = await fetch(api('tasks/night-2/reviews'), posting({ commit: base, verdict: 'approved' }));

    expect([other.status, (await ask('night-2', ' ')).status]).to.deep.equal([409, 400]);
    expect((await changeOf('night-2')).reviews).to.deep.equal([]);
  });

  it('submits one revision for a double click, like the original, and passes it to the author', async () => {
    const answers = await Promise.all([ask('night-7', 'Add a test.'), ask('night-7', 'Add a test.')]);

    const { revision = '', reviews } = await changeOf('night-7');
    expect([...answers.map(({ status }) => status), reviews.length]).to.deep.equal([200, 200, 1]);
    expect(await json(api(`tasks/${revision}`))).to.deep.include({
      type: 'fix',
      queue: 'night',
      priority: 4,
      labels: { team: 'a' },
      requires: ['git', 'quorate.steps'],
      payload: { prompt: 'Mend it.', base: 'main', revision: { of: 'night-7', worktree: 'w-1', base, commit, request: 'Add a test.' } },
    });
    expect(namedAgentOf({ extras: local.node.service.state().tasks.get(taskId(revision))?.extras })).to.equal('author');
  });

  it("gives a revision the prompt of its row's batch", async () => {
    await ask('table-1', 'Again.');

    const revision = await json(api(`tasks/${(await changeOf('table-1')).revision}`));

    expect(revision).to.have.nested.property('payload.prompt', 'Mend what fails.');
    expect(revision).to.not.have.property('prompt');
  });

  it('takes another request only when the revision has ended', async () => {
    const together = await Promise.all([ask('night-2', 'This.'), ask('night-2', 'That.')]);
    const early = await ask('night-2', 'Neither.');
    await cli('task', 'cancel', (await changeOf('night-2')).revision ?? '');
    await cli('task', 'review', 'night-2', '--ask', 'Neither.');

    const { revision, reviews } = await changeOf('night-2');
    expect([...together, early].map(({ status }) => status)).to.have.members([200, 409, 409]);
    expect(reviews).to.have.length(2);
    expect(await json(api(`tasks/${revision}`))).to.nested.include({ 'payload.prompt': 'fails', 'payload.revision.request': 'Neither.' });
  });

  it('keeps the fields of a payload without a prompt, which a script may read', async () => {
    const { revision } = await changeOf('night-8');

    expect(await json(api(`tasks/${revision}`))).to.nested.include({ 'payload.file': 'a.ts', 'payload.revision.request': 'First.' });
  });

  it('says that the diff of a revised change lacks the revision', async () => {
    const { revision } = await changeOf('night-8');

    expect((await cli('task', 'diff', 'night-8', '-o', 'json')).err).to.contain(`quorate task diff ${revision}`);
  });

  it('refuses a second request that would drop the work of the first, until that is rejected', async () => {
    const { revision = '' } = await changeOf('night-8');

    const refused = await cli('task', 'review', 'night-8', '--ask', 'Second.');
    await cli('task', 'review', revision, '--reject');
    const taken = await cli('task', 'review', 'night-8', '--ask', 'Second.');

    expect([refused.code, taken.code]).to.deep.equal([5, 0]);
    expect(refused.err).to.contain(`goes on as task ${revision}`);
  });

  it('refuses a worker with --vote for its token, or for too few voters', async () => {
    const guarded = await local.serve({ asksTokens: true });
    const token = String((await post(api('tokens'), { scopes: ['work', 'read'] }))?.['token']);
    const narrow = createClient({ endpoints: [`http://127.0.0.1:${guarded.port}`], token });

    const refusal = await checkVoting(narrow, narrow.closed).catch(String);
    narrow.close();
    await guarded.stop();

    expect(refusal).to.contain('scope submit');
    expect(await checkVoting(client, client.closed).catch(String)).to.contain('needs at least 4 voters; this cluster has 1');
  });

  it("needs the scopes and the task's swarm, and names the token", async () => {
    const guarded = await local.serve({ asksTokens: true });
    const codes: number[] = [];
    for (const [id, rights, flag] of [
      ['worker', { scopes: ['read', 'work', 'submit'] }, '--approve'],
      ['tenant', { scopes: ['read', 'approve'], swarm: 'other' }, '--approve'],
      ['asker', { scopes: ['read', 'approve'] }, '--ask=More.'],
      ['judge', { scopes: ['read', 'approve'] }, '--approve'],
    ] as const) {
      const env = { QUORATE_TOKEN: String((await post(api('tokens'), { id, ...rights }))?.['token']) };
      codes.push((await runWith({ env }, 'task', 'review', 'night-3', flag, '--endpoints', `http://127.0.0.1:${guarded.port}`)).code);
    }
    await guarded.stop();

    expect(codes).to.deep.equal([7, 7, 7, 0]);
    expect((await changeOf('night-3')).reviews.map(({ token }) => token)).to.deep.equal(['judge']);
  });
});
