import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { defined } from '../../../src/core/assert.ts';
import { quorate } from '../../support/processes/executable.ts';

interface Report {
  readonly runs: number;
  readonly kept: number;
  readonly reached: readonly string[];
  readonly never: readonly string[];
  readonly failures: readonly { readonly seed: number; readonly violation: string; readonly file: string }[];
}

describe('quorate sim explore', () => {
  let folder: string;
  const explore = async (corpus: string, ...flags: string[]) => {
    const args = [join(folder, 'small.txt'), '--corpus', join(folder, corpus), '--budget', '10m', '-o', 'json', ...flags];
    const outcome = await quorate('sim', 'explore', ...args);
    return { ...outcome, report: (): Report => JSON.parse(outcome.stdout) as Report };
  };

  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'quorate-explore-'));
    writeFileSync(join(folder, 'small.txt'), 'nodes 3\nseconds 1\nclients writers 1 agents 1\n');
  });

  after(() => rmSync(folder, { recursive: true }));

  it('keeps the plans that reach something new, and reaches the same with them later', async () => {
    const first = (await explore('kept', '--runs', '2')).report();
    const second = (await explore('kept', '--runs', `${first.kept}`, '--seed', '99')).report();

    expect(first.reached).to.include.members(['command PutKey ok', 'log leader', 'task succeeded', 'raft follower Heartbeat follower']);
    expect(first.never).to.include('command PutSecret').and.not.include('command PutKey');
    expect(readdirSync(join(folder, 'kept'))).to.have.length(first.kept);
    expect(second.reached).to.deep.equal(first.reached);
  });

  it('saves a failure as a scenario that replays it, and exits with 8', async () => {
    const { code, report } = await explore('failed', '--canary', '--first-failure', '--jobs', '2');
    const { seed, file, violation } = defined(report().failures[0], 'a run failed');

    const again = await quorate('sim', 'run', file, '--seed', `${seed}`, '--canary');

    expect([code, again.code]).to.deep.equal([8, 8]);
    expect(again.stdout).to.include(violation);
  });

  it('names a file of the corpus that is no scenario', async () => {
    writeFileSync(join(folder, 'notes.txt'), 'buy milk');

    const { code, stderr } = await explore('.');

    expect(code).to.equal(2);
    expect(stderr).to.include('notes.txt').and.include('unknown word buy');
  });
});
