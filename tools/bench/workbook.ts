import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempDisposable, open, readFile, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { Command } from 'commander';
import { withOwnCluster } from '../../daemon/bench/measuring.ts';
import { wholeNumbers } from '../../daemon/cli/arguments.ts';
import type { Context } from '../../daemon/cli/context.ts';
import { withListFile } from '../../daemon/commands/batch/input/list-file.ts';
import { payloadsIn } from '../../daemon/commands/batch/input/payloads.ts';
import { createClient, createWorker } from '../../src/client/index.ts';
import { assert } from '../../src/core/assert.ts';
import { isObject } from '../../src/core/object-of.ts';

export function addWorkbookBench(bench: Command, context: Context, isJson: () => boolean): void {
  bench
    .command('workbook')
    .description('time and peak memory of the commands that submit a workbook, write its results, and reuse them')
    .option('--rows <list>', 'comma-separated numbers of rows', wholeNumbers(1, 1_000_000), [10_000, 100_000])
    .action(async (flags: { readonly rows: readonly number[] }) => {
      for (const rows of flags.rows) {
        await using folder = await mkdtempDisposable(join(tmpdir(), 'quorate-workbook-'));
        const figures = await benchWorkbook(rows, folder.path, context);
        const texts = Object.entries(figures).map(([name, { seconds, peakMb }]) => `${name} ${seconds} s, ${peakMb} MB`);
        context.out(`${isJson() ? JSON.stringify({ bench: 'workbook', rows, ...figures }) : `${rows} rows: ${texts.join('; ')}`}\n`);
      }
    });
}

const columns = [
  { header: 'firm' },
  { header: 'zip', numFmt: '00000' },
  { header: 'founded', numFmt: 'yyyy-mm-dd' },
  { header: 'growth', numFmt: '0.0%' },
  { header: 'sector' },
  { header: 'note' },
];

function* firms(rows: number): Generator<(string | number)[]> {
  for (let n = 1; n <= rows; n++)
    yield [
      `Firm ${n}`,
      n % 99_999,
      30_000 + (n % 15_000),
      ((n % 400) - 200) / 1000,
      `Sector ${n % 11}`,
      `Sells ${crypto.randomUUID()} to ${n} customers`,
    ];
}

/** One node, and a worker that answers at once. */
async function benchWorkbook(rows: number, folder: string, context: Context) {
  const input = join(folder, 'in.xlsx');
  const output = join(folder, 'out.xlsx');
  const log = join(folder, 'log');
  const { writeXlsxStream } = await import('hucre/xlsx');
  // With shared strings, as Excel saves them. They are the part that stays in memory.
  await writeFile(input, writeXlsxStream(firms(rows), { name: 'Firms', columns, inlineStrings: false }));
  const figures = await withOwnCluster(context.executable, 1, async (endpoints) => {
    const client = createClient({ endpoints });
    const worker = createWorker({ client, agent: { id: 'rater', capabilities: [], concurrency: 500 } });
    worker.onTask('rate', ({ id }) => Promise.resolve({ score: id.length, risk: 'low', why: `Nothing worries ${id}` }));
    await worker.start();
    const quorate = (file: string, ...args: string[]) => measured([context.executable, ...args, '--endpoints', endpoints.join()], file);
    const submit = ['task', 'submit', 'rate', '--from', input, '--wait'];
    try {
      return {
        in: await quorate(log, ...submit, '--id', 'spring'),
        out: await quorate(output, 'task', 'results', '--batch', 'spring', '--expand', '-o', 'xlsx'),
        reuse: await quorate(log, ...submit, '--id', 'summer', '--reuse', 'spring'),
      };
    } finally {
      await worker.drain();
      client.close();
    }
  });
  assert((await readFile(log, 'utf8')).includes(` ${rows} reused`), 'every row is reused');
  assert(isDeepStrictEqual(await inputCells(input, context), await inputCells(output, context)), "the result has the input's cells");
  return figures;
}

/** Has a process report its own peak of memory, in KiB. */
const peakReport = `data:text/javascript,process.on('exit',()=>console.error('peak',process.resourceUsage().maxRSS))`;

async function measured(args: readonly string[], output: string): Promise<{ readonly seconds: number; readonly peakMb: number }> {
  const file = await open(output, 'w');
  const startMs = performance.now();
  // Through a shell, because on Linux a process inherits the peak of the process from which it was forked.
  const child = spawn('sh', ['-c', '"$@"; exit $?', 'sh', process.execPath, '--import', peakReport, ...args], {
    stdio: ['ignore', file.fd, 'pipe'],
  });
  let errors = '';
  child.stderr?.setEncoding('utf8').on('data', (text: string) => (errors += text));
  await once(child, 'close');
  await file.close();
  assert(child.exitCode === 0, errors);
  return {
    seconds: Math.round((performance.now() - startMs) / 100) / 10,
    peakMb: Math.round((1024 * Number(/^peak (\d+)/m.exec(errors)?.[1])) / 1e6),
  };
}

const inputCells = (path: string, context: Context): Promise<readonly string[]> =>
  withListFile(path, context, async (file) => {
    const rows: string[] = [];
    for await (const row of (await payloadsIn(file, {}, () => {})).payloads)
      if (isObject(row)) rows.push(JSON.stringify(columns.map(({ header }) => row[header])));
    return rows;
  });
