import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import type { MutantResult } from '../../../../daemon/commands/sim/mutants.ts';
import { runWith } from '../../run.ts';

describe('daemon: sim mutants', () => {
  it('finds the planted bugs in its checkout, also when it is started through a link', async () => {
    const { code, out } = await runWith({ executable: '/somewhere/.bin/quorate' }, 'sim', 'mutants', '--list');

    expect(code).to.equal(0);
    expect(out).to.include('a1-commit-earlier-term');
  });

  it('takes an even sample with --every', async () => {
    const namesOf = async (...flags: string[]) =>
      (await runWith({}, 'sim', 'mutants', '--list', ...flags)).out.match(/^[a-z]\d+-\S+/gm) ?? [];

    expect(await namesOf('--every', '12')).to.deep.equal((await namesOf()).filter((_, i) => i % 12 === 11)).and.not.be.empty;
  });

  describe('with a bug that is found at once', () => {
    const bug = 'f23-chain-without-previous';
    let directory: string;
    let docs: string;
    let result: MutantResult;
    let remarks: string;

    before(async () => {
      directory = mkdtempSync(join(tmpdir(), 'quorate-mutants-'));
      docs = join(directory, 'docs.md');
      const row = (name: string): string => `| ${name} | | | | | | |\n`;
      writeFileSync(docs, `<!-- ledger -->\n${row('a1-commit-earlier-term')}${row(bug)}${row('z9-gone')}<!-- /ledger -->\n`);
      const { out, err } = await runWith({}, 'sim', 'mutants', bug, '--seeds', '3', '--keep', '--docs', docs, '--output', 'json');
      result = JSON.parse(out);
      remarks = err;
    });

    after(() => rmSync(directory, { recursive: true }));

    it('keeps the sources with --keep, and prints the command that repeats the failed run', () => {
      const { again = '' } = result;
      const { status, stdout } = spawnSync('sh', ['-c', again], { encoding: 'utf8', maxBuffer: 2 ** 28 });
      rmSync(/^node (.*)\/dist\//.exec(again)?.[1] ?? '', { recursive: true });

      expect(status).to.equal(8);
      expect(stdout).to.include('unsafe: chain-is-of-the-log');
    });

    it('prints the sum of the CPU seconds', () => {
      expect(result.seconds).to.be.above(0);
      expect(remarks).to.equal(`1 of 1 planted bugs found in ${result.seconds.toFixed(1)} CPU seconds\n`);
    });

    it('updates its row with --docs, and drops those of bugs that are gone', () => {
      const rows = readFileSync(docs, 'utf8').split('\n').slice(3, -2);

      expect(rows.map((row) => row.split('|')[4]?.trim())).to.deep.equal(['', 'chain-is-of-the-log']);
    });
  });
});
