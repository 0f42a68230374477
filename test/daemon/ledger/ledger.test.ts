import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect } from 'chai';
import { ledgerFile, readLedger, updateLedger } from '../../../daemon/ledger/ledger.ts';

describe('daemon: the ledger of planted bugs', () => {
  let root: string;

  before(() => {
    root = mkdtempSync(join(tmpdir(), 'quorate-ledger-'));
    mkdirSync(join(root, dirname(ledgerFile)), { recursive: true });
  });

  after(() => rmSync(root, { recursive: true }));

  it('takes new results, keeps the rows of other bugs, and drops those of bugs that are gone', () => {
    const rows = ['gone', 'kept', 'missed'].map((bug) => `${bug}\tliveness\t1\t0.5\n`);
    writeFileSync(join(root, ledgerFile), `bug\tsymptom\tseeds\tcpu_seconds\n${rows.join('')}`);
    const hunt = { title: 't', source: 's', scenario: 'random', seeds: 7, seconds: 2.5 };
    const results = [
      { ...hunt, mutant: 'missed', caught: false },
      { ...hunt, mutant: 'added', caught: true, invariant: 'agreement' },
    ];
    const all = ['added', 'kept', 'missed', 'never-hunted'].map((name) => ({ name }));

    updateLedger(root, results, all);

    expect([...readLedger(root)]).to.deep.equal([
      ['added', { symptom: 'agreement', seeds: 7, seconds: 2.5 }],
      ['kept', { symptom: 'liveness', seeds: 1, seconds: 0.5 }],
      ['missed', { symptom: 'not found', seeds: 7, seconds: 2.5 }],
    ]);
  });
});
