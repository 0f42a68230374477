import { spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import type { RunResult } from '../../../sim/run.ts';
import { newestVersion } from '../../../src/state/versions.ts';
import { quorate } from './seeds-in-processes.ts';

describe('sim run --earlier', () => {
  let folder: string;

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'quorate-earlier-'));
    cpSync('dist/src', join(folder, 'dist/src'), { recursive: true, filter: (path) => !/\.(map|ts)$/.test(path) });
    cpSync('package.json', join(folder, 'package.json'));
    symlinkSync(join(process.cwd(), 'node_modules'), join(folder, 'node_modules'));
  });

  afterEach(() => rmSync(folder, { recursive: true }));

  function change(file: string, before: string, after: string): void {
    const path = join(folder, 'dist/src', file);
    const text = readFileSync(path, 'utf8');
    expect(text).to.contain(before);
    writeFileSync(path, text.replace(before, after));
  }

  const sim = (...args: readonly string[]) => spawnSync(process.execPath, [quorate, 'sim', 'run', ...args], { encoding: 'utf8' });
  const resultOf = (...args: readonly string[]) => JSON.parse(sim(...args, '--steps', '5000', '-o', 'json').stdout) as RunResult;

  it('takes the same course beside an equal build, also with users of the client library @soak', () => {
    const { verdict, traceHash } = resultOf('shipped-clients', '--earlier', folder);

    expect(verdict).to.equal('ok');
    expect(traceHash).to.equal(resultOf('shipped-clients').traceHash);
  });

  it('finds a rule that has changed without a new state version, and says how to replay it', () => {
    change('state/commands/put-key.js', 'keys.put(key, value, index, ttlMs);', 'keys.put(key, value, index, ttlMs ?? 60_000);');

    const { status, stdout } = sim('kill-leader', '--earlier', folder);

    expect(stdout)
      .to.match(/unsafe: (same-log-same-state|snapshot-matches-log)/)
      .and.contain(`replay 1 kill-leader --earlier ${folder}`);
    expect(status).to.equal(8);
  });

  it('begins at the state version of the earlier build, and upgrades its nodes in the end', () => {
    change('state/versions.js', `newestVersion = ${newestVersion}`, `newestVersion = ${newestVersion - 1}`);

    const { verdict, violation, counts } = resultOf('kill-leader', '--earlier', folder);

    expect(verdict, violation).to.equal('ok');
    expect(counts.releasesInstalled).to.be.at.least(2);
  });

  it("doesn't judge the other build's reports of splits, which may have other fields", () => {
    change('node/partition/partition-views.js', 'bftOk:', 'canVote:');
    // Long enough for the reports to settle.
    const plan = join(folder, 'long-crash.txt');
    writeFileSync(plan, 'title a node stays away\nnodes 3\nseconds 10\nat 1s for 8s crash n3\n');

    const { verdict, violation, evaluations } = JSON.parse(sim(plan, '--earlier', folder, '-o', 'json').stdout) as RunResult;

    expect(verdict, violation).to.equal('ok');
    expect(evaluations['reports-are-true']).to.be.above(0);
  });

  it('refuses a folder without a build, and a later build', () => {
    change('state/versions.js', `newestVersion = ${newestVersion}`, `newestVersion = ${newestVersion + 1}`);

    expect(sim('--earlier', join(folder, 'dist')).stderr).to.contain('has no build that the simulator can load');
    expect(sim('--earlier', folder)).to.include({ status: 2 }).and.property('stderr').contains('swap the two builds');
  });
});
