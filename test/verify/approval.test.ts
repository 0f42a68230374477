import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { decodeCertificate } from '../../src/byzantine/certificates/certificate.ts';
import { defined } from '../../src/core/assert.ts';
import { nodeHashes } from '../../src/crypto/node.ts';
import { certificateDocument } from '../../src/verify/document.ts';
import { verifyApproval } from '../../src/verify/index.ts';
import { Electorate } from '../support/votes/electorate.ts';
import { run } from '../support/processes/run.ts';

const electorate = new Electorate(4);
const approved = { kind: 'deploy', subject: 'deploy:web', payload: 'version 1' };
const notAfterMs = 4_000_000_000_000;

function fileOf(changes: Partial<typeof approved> = {}): string {
  const bytes = electorate.approval({ ...approved, ...changes }, { notAfterMs });
  return JSON.stringify(certificateDocument(defined(decodeCertificate(nodeHashes, bytes), 'it is one'), electorate.configuration));
}

const others = [{ kind: 'decision' }, { subject: 'deploy:api' }, { payload: 'version 2' }, { payload: '' }];

describe('verify: what a tool that acts must know @slow', () => {
  it('is that the members approved this kind, this subject and this payload, and that its time is not over', () => {
    const check = (changes: object): boolean => verifyApproval(fileOf(), electorate.genesis, { ...approved, ...changes }).valid;

    expect(check({})).to.equal(true);
    expect(check({ payload: new TextEncoder().encode('version 1') })).to.equal(true);
    for (const other of others) expect(check(other), JSON.stringify(other)).to.equal(false);
    expect(check({ nowMs: notAfterMs + 3000 }), 'later').to.equal(false);
  });

  it('can not be left out: a check without it would accept an approval of something else', () => {
    for (const name of ['kind', 'subject', 'payload'])
      expect(() => verifyApproval(fileOf(), electorate.genesis, { ...approved, [name]: undefined })).to.throw(
        RangeError,
        /needs a kind, a subject and a payload/,
      );
  });

  it('is not checked against a time that is no number, at which nothing would expire', () => {
    const check = (time: object): unknown => verifyApproval(fileOf(), electorate.genesis, { ...approved, ...time });

    for (const nowMs of [Number.NaN, null, Date.now, '2100-01-01']) expect(() => check({ nowMs })).to.throw(RangeError, /nowMs must be/);
  });

  describe('as the documentation has it', () => {
    let folder = '';
    before(() => {
      folder = mkdtempSync(join(tmpdir(), 'quorate-approval-'));
      file('genesis.json', electorate.genesis);
      file('manifest.json', 'version 1');
    });
    after(() => rmSync(folder, { recursive: true }));
    const file = (name: string, text: string): string => {
      writeFileSync(join(folder, name), text);
      return join(folder, name);
    };
    const page = readFileSync(fileURLToPath(new URL('../../../docs/guide/votes.md', import.meta.url)), 'utf8');

    it('as a module', () => {
      const verify = new URL('../../src/verify/index.js', import.meta.url).href;
      const program = file('example.mjs', (/```js\n([^`]*verifyApproval[^`]*)```/.exec(page)?.[1] ?? '').replace('quorate/verify', verify));
      const statusOf = (certificate: string): number | null => {
        file('cert.json', certificate);
        return spawnSync(process.execPath, [program], { cwd: folder }).status;
      };

      expect(statusOf(fileOf())).to.equal(0);
      for (const other of others) expect(statusOf(fileOf(other)), JSON.stringify(other)).to.equal(1);
    });

    it('as a command', async () => {
      const [, line = ''] = /```sh\nquorate (vote verify [^\n]*--approves[^\n]*)\n/.exec(page) ?? [];
      const args = line.split(' ').map((word) => word.replace(/[a-z]+\.json$/, (name) => join(folder, name)));

      for (const [certificate, expected] of [[fileOf(), 0], ...others.map((other) => [fileOf(other), 7] as const)] as const) {
        file('cert.json', certificate);
        expect((await run(...args)).code).to.equal(expected);
      }
    });
  });
});
