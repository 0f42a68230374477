import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { type MutantResult, plantIn, readMutants } from '../../../../daemon/ledger/mutants.ts';
import { runWith } from '../../../support/processes/run.ts';

describe('daemon: sim mutants @slow', () => {
  it('finds the planted bugs in its checkout, also when it is started through a link', async () => {
    const { code, out } = await runWith({ executable: '/somewhere/.bin/quorate' }, 'sim', 'mutants', '--list');

    expect(code).to.equal(0);
    expect(out).to.include('a1-commit-earlier-term');
  });

  it('takes an even sample with --every', async () => {
    const namesOf = async (...flags: string[]) =>
      (await runWith({}, 'sim', 'mutants', '--list', ...flags)).out.match(/^[a-z]+\d+-\S+/gm) ?? [];

    expect(await namesOf('--every', '12')).to.deep.equal((await namesOf()).filter((_, i) => i % 12 === 11)).and.not.be.empty;
  });

  describe('with --patches', () => {
    const root = fileURLToPath(new URL('../../../../..', import.meta.url));
    let cwd: string;

    before(async () => {
      cwd = mkdtempSync(join(tmpdir(), 'quorate-patches-'));
      await runWith({}, 'sim', 'mutants', '--patches', join(cwd, 'bugs'));
    });

    after(() => rmSync(cwd, { recursive: true }));

    it('writes a patch for each bug, with which `git apply` plants exactly that bug', () => {
      const mutants = readMutants(root).map((mutant) => ({ name: mutant.name, texts: plantIn(root, mutant) }));
      for (const { name, texts } of mutants) for (const file of texts.keys()) cpSync(join(root, file), join(cwd, name, file));

      const script = 'git init -q; for bug; do git apply --whitespace=nowarn --directory="$bug" "bugs/$bug.patch"; done';
      execFileSync('sh', ['-ec', script, 'sh', ...mutants.map(({ name }) => name)], { cwd, env: { PATH: process.env['PATH'] } });

      for (const { name, texts } of mutants)
        for (const [file, text] of texts) expect(readFileSync(join(cwd, name, file), 'utf8'), name).to.equal(text);
    });

    it('begins each with its source, symptom and cost', () => {
      const head = /^Bug: .+\nEffect: .+\nSource: .+\n(Scenario: .+\n)?Symptom: .+\nSeeds: \d+\nCPU-Seconds: [\d.]+\n\ndiff /;

      for (const { name } of readMutants(root)) expect(readFileSync(join(cwd, 'bugs', `${name}.patch`), 'utf8')).to.match(head);
    });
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
