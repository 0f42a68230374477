import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { until } from '../../support/polling.ts';
import { executable } from '../../support/processes/executable.ts';
import { ProcessCluster } from '../../support/processes/process-cluster.ts';

const guide = readFileSync(new URL('../../../../docs/guide/tasks.md', import.meta.url), 'utf8');
const blocksOf = (language: string): string[] =>
  guide
    .split(`\`\`\`${language}\n`)
    .slice(1)
    .map((text) => text.split('```')[0] ?? '');

/** The widths of columns and the durations may differ. */
const plain = (text: string): string => text.replaceAll(/ +/g, ' ').replaceAll(/\d+\.\d+/g, 'T');

describe('end to end: the guide to tasks', function () {
  this.timeout(120_000);
  let cluster: ProcessCluster;

  before(async () => {
    cluster = await ProcessCluster.up(1);
  });
  after(() => cluster.down());

  it('prints what the guide shows', async () => {
    const options = { cwd: cluster.directory, env: { ...process.env, QUORATE_ENDPOINTS: cluster.endpoints.join() } };
    const script = (line: string): string[] => ['-c', line.replace(/^quorate/, `exec '${process.execPath}' '${executable}'`)];
    const steps = blocksOf('console').flatMap((block) => block.split(/^\$ /m).slice(1));
    expect(steps.join()).to.match(/task submit[^]*task retry[^]*task results[^]*explain task/);
    writeFileSync(join(cluster.directory, 'tasks.yaml'), blocksOf('yaml').join(''));
    const worker = spawn('sh', script(blocksOf('sh').join('')), { ...options, stdio: 'ignore' });
    const closed = once(worker, 'close');

    try {
      for (const step of steps) {
        const [line = '', ...shown] = step.trimEnd().split('\n');
        let printed = '';
        // The reader is slower than the worker. The test repeats the line instead.
        await until(line, () => {
          const { stdout, stderr } = spawnSync('sh', script(line), { ...options, encoding: 'utf8', timeout: 60_000 });
          printed = stdout + stderr;
          return shown.every((each) => each === '…' || plain(printed).includes(plain(each))) || undefined;
        }).catch(() => expect.fail(`${line}\n${printed}`));
      }
    } finally {
      worker.kill();
      await closed;
    }
  });
});
