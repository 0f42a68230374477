import { createHash } from 'node:crypto';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { run } from '../../support/processes/run.ts';
import { fakeNode } from './fake-node.ts';

async function askAtNodeThatNames(id: string): Promise<string> {
  const node = await fakeNode({ 'GET /v1/secrets/db': [200, { version: 1, value: { commits: ['c'] } }], 'POST /v1/votes': [201, { id }] });
  const { out } = await run('secret', 'ask', 'db', ...node.at);
  node.stop();
  return out;
}

describe('daemon: secret ask at a node that may lie', () => {
  const home = process.cwd();
  const id = 'a'.repeat(64);
  let directory = '';
  beforeEach(async () => {
    directory = await mkdtemp(join(tmpdir(), 'quorate-ask-'));
    process.chdir(directory);
  });
  afterEach(async () => {
    process.chdir(home);
    await rm(directory, { recursive: true });
  });

  it('prints a command that approves no other reader, whichever vote the node names', async () => {
    const out = await askAtNodeThatNames(id);

    const { payload } = JSON.parse(await readFile('db.secret-request', 'utf8'));
    expect(out).to.contain(`vote cast ${id} approve --payload-digest ${createHash('sha256').update(payload).digest('hex')}`);
  });

  for (const [kind, code] of [
    ['secret-unlock', 0],
    ['deployment-approve', 7],
  ] as const)
    it(`prints a command that ${code === 0 ? 'approves' : 'refuses'} a ${kind} with the request's payload`, async () => {
      const words = /quorate (vote cast .*) --endpoints/.exec(await askAtNodeThatNames(id))?.[1]?.split(' ') ?? [];
      const payloadDigest = words[words.indexOf('--payload-digest') + 1];
      const terms = { n: 4, f: 1, quorum: 3, minSupport: 3, options: ['approve', 'reject'], proposer: 'liar', timeoutMs: 1, notAfterMs: 1 };
      const vote = { ...terms, id, state: 'open', kind, subject: 'secret:db', payloadDigest, ballots: [] };
      const ballot = `POST /v1/votes/${id}/ballots`;
      const member = await fakeNode({ [`GET /v1/votes/${id}`]: [200, vote], [ballot]: [200, vote] });

      const cast = await run(...words, ...member.at);
      member.stop();

      expect([cast.code, member.requests.includes(ballot)], cast.err).to.deep.equal([code, code === 0]);
    });

  it('prints no command that the node has written', async () => {
    expect(await askAtNodeThatNames(`${id} approve #`)).to.equal('');
  });
});
