import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { expect } from 'chai';
import { isInterruption } from '../../../daemon/cli/errors.ts';
import { compared, linesOf, withWarmUp } from '../../../tools/bench/compare.ts';

describe('bench:compare', () => {
  const row = (load: string, opsPerSecond: number, failed = 0) => ({ load, outstanding: 256, opsPerSecond, p99Ms: 1, failed });

  it('pairs rows by what they measure, and names it', () => {
    const before = [row('reads', 100), row('writes', 10)];
    const now = [row('http', 1), row('writes', 20), row('reads', 50)];

    const figures = compared([[before, now]]);

    expect(figures.map(({ what, ratio }) => [what, ratio])).to.deep.equal([
      ['reads, 256 in flight', 0.5],
      ['256 in flight', 2],
    ]);
  });

  it('fails if there is nothing to compare, or calls have failed', () => {
    expect(() => compared([[[], []]])).to.throw('prints no rate');
    expect(() => compared([[[row('reads', 1)], [row('reads', 9, 3)]]])).to.throw('3 calls have failed');
  });

  it('warms up a commit that has no warm-up of its own, with a row that is not compared', () => {
    expect(withWarmUp('kv --seconds 3', '--seconds')).to.equal('kv --seconds 3 --outstanding 65,1,64,256,1024');
    expect(withWarmUp('kv --outstanding 1', '--seconds')).to.equal('kv --outstanding 1 --outstanding 64,1');
    expect(withWarmUp('kv', '--warm-up <n>')).to.equal('kv');
    expect(withWarmUp('vote', '--seconds')).to.equal('vote');
  });

  it('lets an interrupted benchmark stop its daemons before its program is removed', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'quorate-compare-'));
    const program = join(directory, 'bench.cjs');
    writeFileSync(
      program,
      `const note = (what) => require('node:fs').writeFileSync(__filename + what, '');
      const work = setTimeout(() => {}, 30000);
      process.on('SIGTERM', () => setTimeout(() => { note('.stopped'); clearTimeout(work); }, 300));
      note('.started');`,
    );
    const interrupt = new AbortController();
    try {
      const failure = linesOf(program, 'kv', interrupt.signal).catch((error: unknown) => error);
      while (!existsSync(`${program}.started`)) await pause(10);

      interrupt.abort();
      const error = await failure;

      expect(existsSync(`${program}.stopped`)).to.equal(true);
      expect(isInterruption(error)).to.equal(true);
    } finally {
      rmSync(directory, { recursive: true, force: true });
    }
  });
});
