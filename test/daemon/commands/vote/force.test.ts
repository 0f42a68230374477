import { createHash } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { run } from '../../run.ts';
import { fakeNode } from '../fake-node.ts';

const subject = 'end-task:t';
const payloadDigest = createHash('sha256').update('{"taskIndex":7,"reason":"stuck"}').digest('hex');
const rule = { n: 4, f: 1, quorum: 3, options: ['approve'], proposer: 'p', timeoutMs: 1, notAfterMs: 1, ballots: [] };
const vote = { ...rule, id: 'a'.repeat(64), state: 'open', kind: 'force', subject, payloadDigest };

type Answers = Parameters<typeof fakeNode>[0];
const retried: Answers = { 'GET /v1/tasks/t': [200, { createdIndex: 7, retriedIndex: 8 }] };

async function runAt(answers: Answers, ...words: string[]) {
  const node = await fakeNode({ 'POST /v1/votes': [201, vote], 'POST /v1/decisions': [200, { index: 9 }], ...answers });
  return await run('vote', ...words, '--payload', 'stuck', ...node.at).finally(() => node.stop());
}

async function enact(answers: Answers) {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-force-'));
  const file = join(folder, 'cert.json');
  writeFileSync(file, JSON.stringify({ kind: 'force', items: [{ subject, payloadDigest }] }));
  return await runAt(answers, 'enact', file).finally(() => rmSync(folder, { recursive: true }));
}

describe('daemon: a vote that ends a task by force', () => {
  it('names the last retry of the task', async () => {
    const { err } = await runAt(
      { 'GET /v1/tasks/t': [200, { createdIndex: 2, retriedIndex: 7 }] },
      'open',
      subject,
      '--kind',
      'force',
      '--wait',
    );

    expect(err).to.contain(`--payload-digest ${payloadDigest}`);
    expect(err).to.contain('{"taskIndex":7,"reason":"stuck"}');
  });

  it('is carried out with the text that opened it, until the task is retried', async () => {
    const refusal: Answers = { 'POST /v1/decisions': [403, { code: 'bad_certificate', title: 'no', detail: 'no', status: 403 }] };

    const same = await enact({ 'GET /v1/tasks/t': [200, { createdIndex: 7 }] });
    const late = await enact({ ...retried, ...refusal });

    expect([same.code, late.code]).to.deep.equal([0, 7]);
    expect(late.err).to.contain('retried since');
  });

  it('may be repeated when the task is retried or gone', async () => {
    const gone: Answers = { 'GET /v1/tasks/t': [404, { code: 'unknown_task', title: 'no', detail: 'no', status: 404 }] };

    expect([(await enact(retried)).code, (await enact(gone)).code]).to.deep.equal([0, 0]);
  });
});
