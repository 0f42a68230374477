import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { CliError, exitCodes, interrupted } from '../cli/errors.ts';
import { pause } from '../cli/http.ts';
import { freeRange } from '../node/addresses.ts';
import { benchFolder } from './bench-folder.ts';
import type { JobsDone, OpenQueue, WorkerOrder } from './job-orders.ts';
import { openQueue, type QueueAddress } from './job-queues.ts';
import { exitOf } from './loops.ts';
import { Latencies, type LatencyFigures } from './measuring.ts';
import { OrderProcess } from './order-process.ts';
import { sharedMs } from './shared-clock.ts';

/** A system that is measured, with the script of the process that hosts its workers. */
export interface JobSystem<Address> {
  readonly address: Address;
  readonly open: OpenQueue<Address>;
  readonly script: URL;
}

export const systemAt = (address: QueueAddress): JobSystem<QueueAddress> => ({
  address,
  open: openQueue,
  script: new URL('./queue-worker.js', import.meta.url),
});

/** How jobs are added. `with ids` is in bulk, with ids of their own, a label and a requirement. */
export const jobLoads = ['singly', 'in bulk', 'with ids', '50/s'] as const;

export interface JobLoad {
  readonly load: (typeof jobLoads)[number];
  readonly workers: number;
  /** Handlers of each worker. */
  readonly slots: number;
  /** The measurement ends after so many jobs, or so many seconds. */
  readonly jobs: number;
  readonly seconds: number;
  /** Length of the text in each payload. */
  readonly valueBytes: number;
}

export interface JobRate {
  readonly jobsPerSecond: number;
  /** From adding a job to its acknowledged completion. */
  readonly took: LatencyFigures;
  /** From adding a job to the start of its handler. */
  readonly waited: LatencyFigures;
}

const packages = ['bullmq@6.7.12', 'ioredis@5'];
const bulk = 500;
/** Calls in flight when jobs are added singly. */
const callers = 64;
const slowRate = 50;
const maxSlowSeconds = 10;
/** Jobs before each measurement. */
export const warmUp = 2000;
const warmUpMs = 120_000;

const tooSlow = (jobs: number, ms: number): CliError =>
  new CliError(exitCodes.error, `only ${jobs} jobs were completed in ${ms / 1000} s`, 'measure for longer, or on an idle machine');

/** Jobs from being added to completed: one process adds them, another works on them with handlers that do nothing. */
export async function measureJobs<Address>(
  { address, open, script }: JobSystem<Address>,
  { load, workers, slots, jobs, seconds, valueBytes }: JobLoad,
  interrupt: AbortSignal,
): Promise<JobRate> {
  if (interrupt.aborted) throw interrupted();
  const withinMs = 1000 * seconds;
  const add = { singly: addSingly, 'in bulk': addInBulk, 'with ids': addInBulk, '50/s': addSlowly }[load];
  const count = load === '50/s' ? slowRate * Math.min(seconds, maxSlowSeconds) : jobs;
  const name = `${load.replace(/\W/g, '-')}-${workers}x${slots}`;
  const queue = open(address, name);
  const text = 'x'.repeat(valueBytes);
  let added = 0;
  const addJobs: AddJobs = (length) => {
    const payloads = Array.from({ length }, () => ({ addedMs: sharedMs(), text }));
    return queue.add(payloads, load === 'with ids' ? payloads.map(() => `${name}-${added++}`) : undefined);
  };
  const worker = new OrderProcess<WorkerOrder<Address>, JobsDone>(script, interrupt);
  try {
    await worker.ask({ address, name, workers, slots });
    const [warm] = await Promise.all([doneBy(worker, warmUp, warmUpMs), addSingly(addJobs, warmUp, () => false)]);
    // The measured jobs would wait behind the rest.
    if (warm.tookMs.length < warmUp) throw tooSlow(warm.tookMs.length, warmUpMs);
    const beganMs = sharedMs();
    let isOver = false;
    const done = doneBy(worker, count, withinMs).finally(() => (isOver = true));
    const [{ endMs, tookMs, waitedMs }] = await Promise.all([done, add(addJobs, count, () => isOver)]);
    if (tookMs.length === 0) throw tooSlow(0, withinMs);
    return { jobsPerSecond: Math.round((1000 * tookMs.length) / (endMs - beganMs)), took: figuresOf(tookMs), waited: figuresOf(waitedMs) };
  } finally {
    await worker.stop('stop');
    await queue.close();
  }
}

function figuresOf(durations: readonly number[]): LatencyFigures {
  const latencies = new Latencies();
  for (const ms of durations) latencies.record(ms);
  return latencies.figures;
}

type AddJobs = (count: number) => Promise<unknown>;

async function addSingly(add: AddJobs, count: number, isOver: () => boolean): Promise<void> {
  let left = count;
  const caller = async (): Promise<void> => {
    while (left-- > 0 && !isOver()) await add(1);
  };
  await Promise.all(Array.from({ length: callers }, caller));
}

async function addInBulk(add: AddJobs, count: number, isOver: () => boolean): Promise<void> {
  for (let left = count; left > 0 && !isOver(); left -= bulk) await add(Math.min(bulk, left));
}

async function addSlowly(add: AddJobs, count: number, isOver: () => boolean): Promise<void> {
  const beganMs = sharedMs();
  const calls: Promise<unknown>[] = [];
  for (let i = 0; i < count && !isOver(); i++) {
    await pause(Math.max(0, beganMs + (1000 * i) / slowRate - sharedMs()));
    calls.push(add(1));
  }
  await Promise.all(calls);
}

/** Resolves when the worker has completed so many more jobs, or the time is over. */
async function doneBy<Address>(worker: OrderProcess<WorkerOrder<Address>, JobsDone>, count: number, withinMs: number): Promise<JobsDone> {
  const timer = setTimeout(() => worker.send('report'), withinMs);
  const done = await worker.ask({ report: count, sinceMs: sharedMs() });
  clearTimeout(timer);
  return done;
}

/** Runs a Redis server, and installs BullMQ into a temporary directory. */
export function withRedis(interrupt: AbortSignal, measure: (address: QueueAddress) => Promise<void>): Promise<void> {
  return withRedisServer(async (port, directory) => {
    await mkdir(join(directory, 'client'));
    await writeFile(join(directory, 'client', 'package.json'), '{"private":true}');
    const install = ['install', '--ignore-scripts', '--no-audit', '--no-fund', '--prefix', join(directory, 'client'), ...packages];
    await promisify(execFile)('npm', install, { signal: interrupt });
    await measure({ kind: 'bullmq', port, directory: join(directory, 'client') });
  });
}

/** Runs a Redis server with its default settings, in a temporary directory. */
export async function withRedisServer(measure: (port: number, directory: string) => Promise<void>): Promise<void> {
  const port = await freeRange(1);
  const { directory, remove } = benchFolder(() => void redis.kill('SIGKILL'));
  const redis = spawn('redis-server', ['--port', String(port), '--bind', '127.0.0.1', '--dir', directory], { stdio: 'ignore' });
  try {
    await Promise.race([once(redis, 'spawn'), once(redis, 'error').then(([error]) => Promise.reject(error))]).catch(() => {
      throw new CliError(exitCodes.usage, 'redis-server is not installed', 'install it from your distribution');
    });
    await measure(port, directory);
  } finally {
    redis.kill();
    await exitOf(redis);
    await remove();
  }
}
