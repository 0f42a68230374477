import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { expect } from 'chai';
import { until } from '../../support/polling.ts';
import { makeDirectory, removeDirectory } from '../../support/processes/daemon-logs.ts';
import { executable } from '../../support/processes/executable.ts';
import { freePorts } from '../../support/processes/ports.ts';

const guide = readFileSync(new URL('../../../../docs/guide/consensus.md', import.meta.url), 'utf8');

/** Each line after `$`, with the lines that the guide shows below it. */
const steps = [...guide.matchAll(/^```console\n([^]*?)^```/gm)]
  .flatMap(([, block = '']) => block.split(/^\$ /m).slice(1))
  .map((step) => step.trimEnd().split('\n'));

/** Numbers other than those of nodes may differ, and so may the widths of columns. `…` stands for any text. */
function patternOf(line: string): RegExp {
  const parts = line.trim().match(/node-\d|\d+| +|./gu) ?? [];
  const patterns = parts.map((part) =>
    part === '…' ? '.*' : /^\d/.test(part) ? '\\d+' : part.startsWith(' ') ? ' +' : RegExp.escape(part),
  );
  return new RegExp(`^ *${patterns.join('')}$`, 'm');
}

describe('end to end: the guide to consensus @soak', function () {
  this.timeout(240_000);
  let directory: string;
  let shell: ChildProcessWithoutNullStreams;
  let output = '';

  before(() => {
    directory = makeDirectory();
    shell = spawn('bash', { cwd: directory, detached: true });
    shell.stdout.setEncoding('utf8').on('data', (text: string) => (output += text));
    shell.stdin.write(`exec 2>&1; shopt -s expand_aliases; alias quorate="'${process.execPath}' '${executable}'"\n`);
  });
  after(async () => {
    if (shell.pid !== undefined) process.kill(-shell.pid, 'SIGKILL');
    await once(shell, 'close');
    removeDirectory(directory);
  });

  /** The output of a line, which ends with its exit code. */
  function run(line: string): Promise<string> {
    output = '';
    shell.stdin.write(`${line}\necho "exit code $?"\n`);
    return until(line, () => (/exit code \d+\n$/.test(output) ? output : undefined));
  }

  it('runs in one shell, and each line comes to print what the guide shows', async () => {
    const port = await freePorts(10);
    expect(steps.join()).to.match(/quorate start.*kv put.*chaos cut.*agent query.*chaos stop.*partition history.*sim run/);

    for (const [command = '', ...shown] of steps) {
      const line = command
        .replace(/cluster init/, `$& --http-port ${port} --peer-port ${port + 5}`)
        .replaceAll(/:740(\d)/g, (_, number: string) => `:${port + Number(number) - 1}`);
      let printed = '';
      // The reader waits for elections and for gossip. The test repeats the line instead.
      await until(line, async () => {
        printed = await run(line);
        return (printed.endsWith('exit code 0\n') && shown.every((each) => patternOf(each).test(printed))) || undefined;
      }).catch(() => expect.fail(`${line}\n${printed}`));
    }
  });
});
