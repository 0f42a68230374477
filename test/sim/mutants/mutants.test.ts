import { expect } from 'chai';
import { fileURLToPath } from 'node:url';
import { readLedger } from '../../../daemon/ledger/ledger.ts';
import { plantIn, readMutants } from '../../../daemon/ledger/mutants.ts';
import { scenarioSharesOf } from '../../../sim/mutants/scenario-shares.ts';
import { MutantError, parseMutant, plant } from '../../../sim/mutants/mutant.ts';

const root = fileURLToPath(new URL('../../../..', import.meta.url));

describe('planted bugs', () => {
  it('each fits the sources in exactly one place', () => {
    for (const mutant of readMutants(root)) {
      for (const [file, text] of plantIn(root, mutant)) expect(text, `${mutant.name} in ${file}`).not.to.equal('');
    }
  });

  it('each has a row in the ledger', () => {
    const rows = [...readLedger(root).keys()];

    expect(rows, 'run `quorate sim mutants NAME --record`').to.deep.equal(readMutants(root).map(({ name }) => name));
  });

  it('hunts a bug without a scenario where its neighbours are found, and in random worlds', () => {
    const bugIn = (file: string, scenario?: string, line = 'a') =>
      parseMutant('x', `title t\nsource s\n${scenario === undefined ? '' : `scenario ${scenario}`}\nin ${file}\n- ${line}\n+ b`);
    const ledger = [
      bugIn('src/a/b/c.ts', 'line', 'if (a)'),
      bugIn('src/a/b/c.ts', 'file', 'z'),
      ...Array.from({ length: 2 }, () => bugIn('src/a/b/d.ts', 'folder')),
      ...Array.from({ length: 28 }, () => bugIn('src/a/e.ts', 'part')),
      bugIn('src/f.ts', 'far'),
    ];
    const shares = { line: 57 / 32, file: 25 / 32, folder: 18 / 32, part: 28 / 32, random: 16 / 32 };

    expect(Object.fromEntries(scenarioSharesOf(bugIn('src/a/b/c.ts'), ledger))).to.deep.equal(shares);
    expect([...scenarioSharesOf(bugIn('src/g/h.ts'), ledger).keys()]).to.deep.equal(['random']);
    expect([...scenarioSharesOf(bugIn('src/a/b/c.ts', 'named'), ledger).keys()]).to.deep.equal(['named']);
  });

  it('changes lines however they are indented, whatever comments are between them', () => {
    const bug = parseMutant('x', 'title t\nsource s\nin a.ts\n- one(1);\n- two();\n+ three();\n');

    expect(
      plant('x', 'zero();\n    one(1);\n    // Both.\n    two();\nfour();\n', bug.changes[0] ?? { file: '', before: [], after: [] }),
    ).to.equal('zero();\n    three();\nfour();\n');
  });

  it('rejects lines that occur twice or not at all, and an invalid text', () => {
    const change = { file: 'a.ts', before: ['one();'], after: [''] };

    expect(() => plant('x', 'one(); one();', change)).to.throw(MutantError, 'not 2 times');
    expect(() => plant('x', '', change)).to.throw(MutantError, 'not 0 times');
    expect(() => parseMutant('x', 'title t\n')).to.throw(MutantError, 'needs');
    expect(() => parseMutant('x', 'titel t\n')).to.throw(MutantError, 'line 1');
  });
});
