import { createHash } from 'node:crypto';
import { expect } from 'chai';
import { taskId } from '../../../src/core/ids.ts';
import { approvalGate } from '../../../src/tasks/gates/approval.ts';
import type { GateTables } from '../../../src/tasks/gates/gate.ts';
import type { Task } from '../../../src/tasks/task.ts';
import { run } from '../../support/processes/run.ts';
import { fakeNode } from './fake-node.ts';

const id = 'a'.repeat(64);
const rule = { n: 4, f: 1, quorum: 3, minSupport: 3, options: ['approve'], proposer: 'p', timeoutMs: 1, notAfterMs: 1, ballots: [] };
const payloadDigest = createHash('sha256').update('{}').digest('hex');
const vote = { ...rule, id, state: 'open', kind: 'task-approve', subject: 'task:t', payloadDigest };
const task = { id: 't', type: 'x', state: 'blocked', attempt: 0, requires: [], priority: 0, approval: 'vote' };
const open = ['vote', 'open', 'task:t', '--kind', 'task-approve', '--payload', '{}', '--wait'];

const answersWith = (shown: object, approvalPayload = '{}') =>
  ({
    'GET /v1/tasks/t': [200, { ...task, approvalPayload }],
    'GET /v1/waiting': [200, { items: [], isCut: false }],
    'GET /v1/votes': [200, { items: [shown] }],
    'POST /v1/votes': [201, shown],
  }) as const;

async function runAt(answers: Parameters<typeof fakeNode>[0], ...words: string[]) {
  const node = await fakeNode(answers);
  const { out, err } = await run(...words, ...node.at).finally(() => node.stop());
  return { text: out + err, hasCast: node.requests.includes(`POST /v1/votes/${id}/ballots`) };
}

describe('daemon: commands that are suggested at a lying node', () => {
  for (const words of [open, ['approve', 't'], ['waiting']]) {
    it(`${words[0]}: the ballot is cast only in the vote that was meant`, async () => {
      const { text } = await runAt(answersWith(vote), ...words);
      const cast = /quorate (vote cast .*) --(endpoints|data-dir)/.exec(text)?.[1]?.split(' ') ?? [];
      const castsIn = async (real: object) => (await runAt({ [`GET /v1/votes/${id}`]: [200, { ...vote, ...real }] }, ...cast)).hasCast;

      expect(await castsIn({}), text).to.equal(true);
      expect(await castsIn({ kind: 'force' }), 'kind').to.equal(false);
      expect(await castsIn({ subject: 'task:other' }), 'subject').to.equal(false);
      if (words[0] !== 'waiting') expect(await castsIn({ payloadDigest: id }), 'payload').to.equal(false);
    });

    it(`${words[0]}: the id of a vote carries no shell text`, async () => {
      expect((await runAt(answersWith({ ...vote, id: '$(evil)' }), ...words)).text).not.to.contain('$(evil)');
    });
  }

  for (const next of ['quorate approve t; evil', 'quorate vote cast evil approve -y']) {
    it(`leaves out the step "${next}" of a gate`, async () => {
      const items = [next, 'quorate approve good'].map((step) => ({ gate: 'approval', detail: '', queue: 'q', next: step }));
      const { text } = await runAt({ 'GET /v1/waiting': [200, { items, isCut: false }] }, 'waiting');

      expect(text).to.contain('quorate approve good').and.not.to.contain('evil');
    });
  }

  it('suggests no vote that sends a local file', async () => {
    const problem = { code: 'certificate_required', kind: 'membership', subject: 'epoch:1', payload: '@operator.token' };

    expect((await runAt({ 'GET /v1/members': [403, problem] }, 'member', 'remove', 'n')).text).not.to.contain('@operator.token');
  });

  it('suggests no enactment that sends a local file', async () => {
    expect((await runAt(answersWith(vote, '@operator.token'), 'approve', 't')).text).not.to.contain('@operator.token');
  });

  it('quotes a cursor', async () => {
    const { text } = await runAt({ 'GET /v1/votes': [200, { items: [], cursor: '$(evil)' }] }, 'vote', 'list');

    expect(text).to.contain("--cursor '$(evil)'");
  });
});

describe('daemon: commands that are suggested for a task whose id a shell would expand', () => {
  it('a vote names the task that it approves', async () => {
    const shown = { ...vote, subject: 'task:a{1..1}', payload: JSON.stringify({ digest: id, since: 1 }) };
    const { text } = await runAt({ [`GET /v1/votes/${id}`]: [200, shown] }, 'vote', 'get', id);

    expect(text).to.contain("quorate task get 'a{1..1}'");
  });

  it('a gate names the task that waits', async () => {
    const reason = approvalGate.why({} as GateTables, { id: taskId('a{1..1}') } as Task, 0);
    const items = [{ gate: 'approval', queue: 'q', ...reason }];
    const { text } = await runAt({ 'GET /v1/waiting': [200, { items, isCut: false }] }, 'waiting');

    expect(text).to.contain("quorate approve 'a{1..1}'");
  });
});
