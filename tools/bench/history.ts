import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Command } from 'commander';
import { benchFolder } from '../../daemon/bench/bench-folder.ts';
import { measureJobs, systemAt } from '../../daemon/bench/jobs.ts';
import { exitOf } from '../../daemon/bench/loops.ts';
import { Latencies, type OwnCluster, withOwnCluster } from '../../daemon/bench/measuring.ts';
import { wholeNumber, wholeNumbers } from '../../daemon/cli/arguments.ts';
import type { Context } from '../../daemon/cli/context.ts';
import { pause } from '../../daemon/cli/http.ts';
import { median } from '../../daemon/cli/median.ts';
import { freeRange } from '../../daemon/node/addresses.ts';
import { initCluster } from '../../daemon/node/genesis.ts';
import { endsAnswer, historySettingsAnswer } from '../../src/contract/history.ts';
import { dayMs } from '../../src/core/time.ts';
import { benchedId, fillHistory, type HistoryShape } from './history-fill.ts';

interface HistoryFlags extends HistoryShape {
  readonly tasks: readonly number[];
  readonly jobs: number;
  readonly quota: number;
  readonly rounds: number;
}

const starts = 3;
const lookups = 1000;
const pages = 9;

export function addHistoryBench(bench: Command, context: Context, isJson: () => boolean): void {
  const print = (figures: object, text: string): void =>
    context.out(`${isJson() ? JSON.stringify({ bench: 'history', ...figures }) : text}\n`);
  bench
    .command('history')
    .description('memory, start and reads of a node with a large history; then tasks a second with and without one')
    .option('--tasks <list>', 'comma-separated numbers of ended tasks in the history', wholeNumbers(1, 100_000_000), [500_000, 5_000_000])
    .option('--run <n>', 'tasks that ended together; 1 for a trickle', wholeNumber(1, 500), 100)
    .option('--flush <n>', 'tasks in one write; 20 for a trickle', wholeNumber(1, 20_000), 10_000)
    .option('--fail-every <n>', 'one of so many is dead', wholeNumber(1, 100_000_000), 1500)
    .option('--days <n>', 'days within which they ended', wholeNumber(1, 29), 29)
    .option('--value-bytes <n>', 'bytes of each payload', wholeNumber(1, 2048), 100)
    .option('--jobs <n>', 'tasks for each measurement of the rate', wholeNumber(1, 1_000_000), 100_000)
    .option('--quota <MiB>', 'history-bytes for the rate; the least deletes all the time', wholeNumber(64, 1_000_000), 64)
    .option('--rounds <n>', 'measurements with and without a history, in alternation', wholeNumber(0, 100), 6)
    .action(async (flags: HistoryFlags) => {
      for (const tasks of flags.tasks) {
        const figures = await measureReads(tasks, flags, context);
        const { diskMB, startMs, firstReadMs, idleMB, afterReadsMB, byId, failures, failuresMs, worstFailuresMs } = figures;
        const lines = [
          `${tasks} tasks in ${diskMB} MB: ready after ${startMs} ms, and the first task by id ${firstReadMs} ms later`,
          `  resident: ${idleMB} MB, and ${afterReadsMB} MB after the reads`,
          `  a task by id: ${byId.p50Ms} ms at the median, ${byId.p99Ms} ms at p99`,
          `  first page of the last day's failures (${failures}): ${failuresMs} ms at the median, ${worstFailuresMs} ms at worst`,
        ];
        print(figures, lines.join('\n'));
      }
      if (flags.rounds === 0) return;
      const { all, none } = await measureRates(flags, context);
      const ratio = Number(median(all.map((rate, round) => rate / (none[round] ?? rate))).toFixed(2));
      print(
        { all, none, ratio },
        `tasks a second in bulk: ${ratio} times as many with a history (${all.join(', ')}) as without (${none.join(', ')})`,
      );
    });
}

async function ask(url: string, init?: RequestInit): Promise<unknown> {
  const answer = await fetch(url, init);
  if (!answer.ok) throw new Error(`${url}: ${await answer.text()}`);
  return await answer.json();
}

async function timed(job: () => Promise<unknown>): Promise<number> {
  const beganMs = performance.now();
  await job();
  return Math.round(10 * (performance.now() - beganMs)) / 10;
}

async function measureReads(tasks: number, shape: HistoryShape, { executable, interrupt }: Context) {
  let node: ChildProcess | undefined;
  const stop = async (): Promise<unknown> => node?.kill('SIGKILL') === true && (await exitOf(node));
  const { directory, remove } = benchFolder(() => void stop());
  const port = await freeRange(2);
  const url = `http://127.0.0.1:${port}`;
  const dataDir = join(directory, 'node-1');
  const start = async (): Promise<void> => {
    const args = [
      executable,
      'start',
      '--data-dir',
      dataDir,
      '--stop-on-stdin-end',
      '--log-level',
      'warn',
      '--history-bytes',
      String(2 ** 40),
    ];
    node = spawn(process.execPath, args, { stdio: ['pipe', 'ignore', 'inherit'] });
    while ((await fetch(`${url}/readyz`).catch(() => undefined))?.ok !== true) await pause(10, interrupt);
  };
  const residentMB = (): number => Math.round(Number(execFileSync('ps', ['-o', 'rss=', '-p', String(node?.pid)])) / 1024);
  const anyTask = (): Promise<unknown> => ask(`${url}/v1/tasks/${benchedId(Math.floor(Math.random() * tasks))}`);
  const failed = (): Promise<unknown> => ask(`${url}/v1/history?state=dead&since=${Date.now() - dayMs}`);
  try {
    await initCluster({ nodes: 1, directory, httpPort: port, peerPort: port + 1 });
    await fillHistory(dataDir, tasks, shape);
    const startsMs: number[] = [];
    const firstsMs: number[] = [];
    const pagesMs: number[] = [];
    while (startsMs.length < starts) {
      await stop();
      startsMs.push(await timed(start));
      firstsMs.push(await timed(anyTask));
    }
    const idleMB = residentMB();
    const byId = new Latencies();
    while (byId.count < lookups) byId.record(await timed(anyTask));
    while (pagesMs.length < pages) pagesMs.push(await timed(failed));
    return {
      tasks,
      diskMB: Math.round(historySettingsAnswer.parse(await ask(`${url}/v1/history/settings`)).status.bytes / 2 ** 20),
      startMs: Math.round(median(startsMs)),
      firstReadMs: Math.round(median(firstsMs)),
      idleMB,
      afterReadsMB: residentMB(),
      byId: byId.figures,
      failures: endsAnswer.parse(await failed()).items.length,
      failuresMs: median(pagesMs),
      worstFailuresMs: Math.max(...pagesMs),
    };
  } finally {
    await stop();
    await remove();
  }
}

/** Measures on three nodes. */
function measureRates(
  { jobs, rounds, quota }: HistoryFlags,
  { executable, interrupt }: Context,
): Promise<Record<'all' | 'none', number[]>> {
  const measure = async (endpoints: readonly string[], { directory, dev }: OwnCluster) => {
    await dev('down');
    for (const path of [1, 2, 3].map((node) => join(directory, `node-${node}`, 'node.toml')))
      await writeFile(path, (await readFile(path, 'utf8')).replace(/^history-bytes = .*/m, `history-bytes = "${quota}MiB"`));
    await dev('up', '--detach');
    const rateWith = async (history: string): Promise<number> => {
      await ask(`${endpoints[0]}/v1/queues/default`, { method: 'PUT', body: JSON.stringify({ history }) });
      const load = { load: 'in bulk', workers: 1, slots: 50, jobs, seconds: 120, valueBytes: 256 } as const;
      return (await measureJobs(systemAt({ kind: 'quorate', endpoints }), load, interrupt)).jobsPerSecond;
    };
    const rates: Record<'all' | 'none', number[]> = { all: [], none: [] };
    // Fills the state and the quota, while V8 compiles the code.
    for (let round = 0; round < 2; round++) await rateWith('all');
    for (let round = 0; round < rounds; round++)
      for (const mode of round % 2 === 0 ? (['none', 'all'] as const) : (['all', 'none'] as const)) rates[mode].push(await rateWith(mode));
    const { status } = historySettingsAnswer.parse(await ask(`${endpoints[0]}/v1/history/settings`));
    if (status.maxBytes !== quota * 2 ** 20 || status.missingRecords > 0)
      throw new Error(`the history did not do its work: ${JSON.stringify(status)}`);
    return rates;
  };
  return withOwnCluster(executable, 3, measure);
}
