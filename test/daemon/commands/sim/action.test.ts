import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { parse } from 'yaml';

interface Action {
  readonly inputs: Record<string, { readonly default: string }>;
  readonly runs: { readonly steps: readonly [{ readonly run: string; readonly env: Record<string, string> }] };
}

const actionPath = fileURLToPath(new URL('../../../../../deploy/github', import.meta.url));
const action: Action = parse(readFileSync(join(actionPath, 'action.yml'), 'utf8'));
const world = 'nodes 1\nseconds 0.3\nwatch off\nclients writers 1\n';

describe('deploy: the GitHub action @slow', () => {
  let cwd: string;
  const read = (name: string): string => readFileSync(join(cwd, name), 'utf8');
  const artifact = (name: string): string => readFileSync(join(read('output').trim().replace('folder=', ''), name), 'utf8');

  /** Runs the shell step as the third run of a workflow. Returns its exit code. */
  function runStep(inputs: Record<string, string>): number | null {
    const [step] = action.runs.steps;
    const filled = (text: string): string =>
      text.replaceAll(/\$\{\{ inputs\.(\w+) \}\}/g, (_, name: string) => inputs[name] ?? action.inputs[name]?.default ?? '');
    const env = {
      ...Object.fromEntries(Object.entries(step.env).map(([name, text]) => [name, filled(text)])),
      PATH: `${cwd}:${process.env['PATH']}`,
      RUNNER_TEMP: cwd,
      GITHUB_ACTION_PATH: actionPath,
      GITHUB_OUTPUT: 'output',
      GITHUB_STEP_SUMMARY: 'summary',
      GITHUB_RUN_NUMBER: '3',
      GITHUB_RUN_ID: '99',
      GITHUB_SERVER_URL: 'https://example.org',
      GITHUB_REPOSITORY: 'a/b',
    };
    return spawnSync('sh', ['-c', filled(step.run)], { cwd, env }).status;
  }

  beforeEach(() => {
    cwd = mkdtempSync(join(tmpdir(), 'quorate-action-'));
    writeFileSync(join(cwd, 'gh'), '#!/bin/sh\ncp "$7" "$1-$2-$3"\n', { mode: 0o755 });
  });

  afterEach(() => rmSync(cwd, { recursive: true }));

  it('takes its seeds from the number of the run, and writes no comment if they pass', () => {
    writeFileSync(join(cwd, 'my.txt'), world);

    expect(runStep({ scenario: 'my.txt', seeds: '2', issue: '7' })).to.equal(0);

    expect(read('summary')).to.equal('### Seeds 5 to 6: 2 of 2 runs ok\n');
    expect(artifact('junit.xml')).to.include('tests="2" failures="0"').and.not.include('<failure');
    expect(artifact('junit.xml').match(/seed \d+/g)).to.have.members(['seed 5', 'seed 6']);
    expect(readdirSync(cwd)).not.to.include('issue-comment-7');
  });

  it('draws, shrinks and reports a failed run, whatever its file is called', () => {
    const scenario = '--a <b> $(touch injected).txt';
    writeFileSync(join(cwd, scenario), `${world}at 0s for 0.2s pause n1\nat 0.1s for 0.1s slow n1 1ms\nexpect leader n1 at 0s\n`);

    expect(runStep({ scenario, seeds: '1', jobs: '1', issue: '7' })).to.equal(11);

    expect(artifact('junit.xml')).to.include('failures="1"').and.include('<failure type="unmet"').and.include('replay 3 --a &lt;b&gt;');
    expect(artifact('failed.svg')).to.include('<svg');
    expect(read('summary')).to.include('\n    expect leader n1').and.not.include('slow n1');
    expect(read('issue-comment-7')).to.equal(read('summary'));
    expect(readdirSync(cwd)).not.to.include('injected');
  });

  it('refuses a number that is a command or an option', () => {
    expect([runStep({ seeds: 'a[$(touch injected)]' }), runStep({ issue: '--web' })]).to.deep.equal([2, 2]);
    expect(readdirSync(cwd)).to.deep.equal(['gh']);
  });
});
