import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { on } from 'node:events';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import * as z from 'zod';
import { cellsFrom, drawnId } from '../../src/core/cell.ts';
import { messageOf } from '../../src/core/errors.ts';
import { counted } from '../../src/core/text.ts';
import { createClient } from '../../src/index.ts';
import { CliError, exitCodes, interrupted, usageError } from '../cli/errors.ts';
import { pause } from '../cli/http.ts';
import { median } from '../cli/median.ts';
import type { Figure } from './figure.ts';
import { measure } from './kv.ts';
import type { Target } from './loads.ts';
import { type ClusterBench, type OwnCluster, withOwnCluster } from './measuring.ts';
import { announce } from './progress.ts';
import { quorateTarget } from './quorate-target.ts';

export interface CellsBench extends Omit<ClusterBench, 'nodes'> {
  readonly cells: number;
  /** Writes in flight to each cell. */
  readonly outstanding: number;
  readonly rounds: number;
  /** Seconds of load on each cluster before it is measured, and seconds for which idle daemons are watched. */
  readonly warmUp: number;
  readonly idle: number;
}

const execute = promisify(execFile);
const devRecord = z.object({ nodes: z.array(z.object({ pid: z.number(), http: z.string() })) });
const loadFigures = z.object({ opsPerSecond: z.number(), failed: z.number() });
/** Linux counts processor time in hundredths of a second. */
const ticksPerSecond = 100;

/**
 * Measures a cluster of one cell and one of several in alternation. Each cell has one node, which is pinned to a core
 * together with its load. Unpinned, the load of the single cell would use the other cores.
 */
export async function benchCells(options: CellsBench, report: (figure: Figure) => void): Promise<void> {
  const { executable, cells, rounds, seconds, warmUp, interrupt } = options;
  const cores = await usableCores(cells);
  const loads: ChildProcess[] = [];
  const pinned = async ({ directory }: OwnCluster) => {
    const { nodes } = devRecord.parse(JSON.parse(await readFile(join(directory, 'dev.json'), 'utf8')));
    for (const [cell, { pid }] of nodes.entries()) await execute('taskset', ['-a', '-c', '-p', String(cores[cell]), String(pid)]);
    return nodes;
  };
  const loaded = (nodes: readonly { readonly http: string }[]): ChildProcess[] => {
    const flags = ['--outstanding', String(options.outstanding), '--value-bytes', String(options.valueBytes)];
    const own = nodes.map(({ http }, cell) =>
      spawn('taskset', ['-c', String(cores[cell]), process.execPath, executable, 'bench', 'cells', '--load', http, ...flags], {
        stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
      }),
    );
    loads.push(...own);
    return own;
  };
  const compare = async (single: OwnCluster, several: OwnCluster): Promise<void> => {
    const alone = await pinned(single);
    const beside = await pinned(several);
    announce('watching the idle daemons');
    await reportIdle(beside, options, report);
    const sides = [loaded(alone), loaded(beside)].map((side) => ({ side, rates: new Array<number>() }));
    for (const { side } of sides) await writesOf(side, warmUp, interrupt);
    for (let round = 0; round < rounds; round++) for (const { side, rates } of sides) rates.push(await writesOf(side, seconds, interrupt));
    for (const { side, rates } of sides)
      report({
        what: counted(side.length, 'cell'),
        value: median(rates),
        unit: 'writes/s',
        note: rates.join(', '),
      });
    const [one = [], many = []] = sides.map(({ rates }) => rates);
    const gains = many.map((rate, round) => Math.round((100 * rate) / (one[round] ?? 1)) / 100);
    const target = `at least ${cells === 2 ? 1.7 : 0.75 * cells}`;
    report({ what: `${cells} cells against one`, value: median(gains), unit: 'times', target, note: gains.join(', ') });
  };
  try {
    await withOwnCluster(executable, 1, (_, single) =>
      withOwnCluster(executable, 1, (__, several) => compare(single, several), ['--cells', String(cells)]),
    );
  } finally {
    for (const load of loads) load.kill('SIGKILL');
  }
}

/** @throws CliError unless processes can be pinned to so many cores. */
async function usableCores(count: number): Promise<readonly number[]> {
  const { stdout } = await execute('taskset', ['-c', '-p', String(process.pid)]).catch((error: unknown) => {
    throw new CliError(exitCodes.error, `taskset can't be run: ${messageOf(error)}`, 'use Linux with util-linux');
  });
  const cores = (stdout.trim().split(' ').at(-1) ?? '').split(',').flatMap((range) => {
    const [first = 0, last = first] = range.split('-').map(Number);
    return cellsFrom(0, last - first + 1).map((step) => first + step);
  });
  if (cores.length < count) throw usageError(`${count} cells need as many cores, and there are ${cores.length}`, 'choose fewer --cells');
  return cores;
}

/** The price of a cell: a daemon without clients. It has no peers here. */
async function reportIdle(nodes: readonly { readonly pid: number }[], { idle, interrupt }: CellsBench, report: (figure: Figure) => void) {
  const meanOf = async (file: string, read: (text: string) => number): Promise<number> => {
    const values = await Promise.all(nodes.map(async ({ pid }) => read(await readFile(`/proc/${pid}/${file}`, 'utf8'))));
    return values.reduce((sum, value) => sum + value, 0) / values.length;
  };
  const ticks = (): Promise<number> =>
    meanOf('stat', (text) => {
      const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
      return Number(fields[11]) + Number(fields[12]);
    });
  // Node.js still compiles and collects for a moment after the start.
  await pause(idle * 250, interrupt);
  const before = await ticks();
  await pause(idle * 1000, interrupt);
  if (interrupt.aborted) throw interrupted();
  const percent = (100 * ((await ticks()) - before)) / ticksPerSecond / idle;
  const mebibytes = await meanOf('status', (text) => Number(/VmRSS:\s*(\d+)/.exec(text)?.[1]) / 1024);
  report({ what: 'an idle daemon: memory', value: Math.round(mebibytes), unit: 'MiB' });
  report({ what: 'an idle daemon: processor', value: Math.round(100 * percent) / 100, unit: '% of a core' });
}

/** Lets these loads run together. Returns the sum of their writes per second. */
async function writesOf(loads: readonly ChildProcess[], seconds: number, interrupt: AbortSignal): Promise<number> {
  announce(loads.length === 1 ? 'writes to one cell' : `writes to ${loads.length} cells`);
  const runs = loads.map(
    (load) =>
      new Promise<unknown>((resolve) => {
        const end = (figures: unknown): void => {
          load.off('message', end).off('exit', end);
          interrupt.removeEventListener('abort', end);
          resolve(figures);
        };
        load.on('message', end).on('exit', end);
        interrupt.addEventListener('abort', end);
        load.send(seconds, (error) => error !== null && end(undefined));
      }),
  );
  const figures = z.array(loadFigures).safeParse(await Promise.all(runs)).data;
  if (interrupt.aborted) throw interrupted();
  if (figures === undefined || figures.some(({ failed }) => failed > 0))
    throw new CliError(exitCodes.error, 'a load has ended, or writes have failed', 'choose a lower --outstanding');
  return figures.reduce((sum, { opsPerSecond }) => sum + opsPerSecond, 0);
}

/** The process of one load: writes keys of the cell at `url` through the client library, for as long as it is told. */
export async function runLoad(url: string, options: CellsBench): Promise<void> {
  process.once('disconnect', () => process.exit());
  // From the first moment on, or an order would be lost.
  const orders = on(process, 'message', { signal: options.interrupt });
  const client = createClient({ endpoints: [url], learnVoters: false, timeoutMs: Infinity });
  const { cell = { number: 0, of: 1 } } = await client.status();
  const part = `{${drawnId('bench', cell)}}`;
  const isWritten = (key: string, value: string): Promise<boolean> => client.kv.put(part + key, value).then(Boolean, () => false);
  const write = async (key: string, value: string, done: (isOk: boolean) => void): Promise<void> => done(await isWritten(key, value));
  const put: Target['put'] = (key, value, done) => void write(key, value, done);
  const target = { ...(await quorateTarget([url])), put };
  for await (const [seconds] of orders)
    process.send?.(await measure(target, 'writes', options.outstanding, { ...options, seconds: Number(seconds) }));
}
