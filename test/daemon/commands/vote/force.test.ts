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

async function runFor(task: object, ...words: string[]) {
  const node = await fakeNode({ 'GET /v1/tasks/t': [200, task], 'POST /v1/votes': [201, vote], 'POST /v1/decisions': [200, { index: 9 }] });
  return await run('vote', ...words, '--payload', 'stuck', ...node.at).finally(() => node.stop());
}

describe('daemon: a vote that ends a task by force', () => {
  it('names the last retry of the task', async () => {
    const { err } = await runFor({ createdIndex: 2, retriedIndex: 7 }, 'open', subject, '--kind', 'force', '--wait');

    expect(err).to.contain(`--payload-digest ${payloadDigest}`);
  });

  it('is carried out with the text that opened it, until the task is retried', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'quorate-force-'));
    const file = join(folder, 'cert.json');
    writeFileSync(file, JSON.stringify({ kind: 'force', items: [{ subject, payloadDigest }] }));

    const same = await runFor({ createdIndex: 7 }, 'enact', file);
    const retried = await runFor({ createdIndex: 7, retriedIndex: 8 }, 'enact', file);
    rmSync(folder, { recursive: true });

    expect([same.code, retried.code]).to.deep.equal([0, 7]);
  });
});
