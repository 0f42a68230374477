import { execFile, spawn } from 'node:child_process';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import type { Command } from 'commander';
import { withRedisServer } from '../../daemon/bench/jobs.ts';
import { exitOf } from '../../daemon/bench/loops.ts';
import { withOwnCluster } from '../../daemon/bench/measuring.ts';
import { someOf, wholeNumber } from '../../daemon/cli/arguments.ts';
import type { Context } from '../../daemon/cli/context.ts';
import { median } from '../../daemon/cli/median.ts';
import { createClient, createWorker, type QuorateClient } from '../../src/client/index.ts';
import { scrape } from './traces.ts';

/**
 * How a program submits and waits. `list`, `loop` and `threads` submit all tasks, in one call, one by one or in 16
 * threads, and then wait for each. The others wait for each task after its submission: in one `gather`, in 16 threads,
 * or one task at a time.
 */
const loads = ['list', 'loop', 'threads', 'asyncio', 'callers', 'lone'] as const;
type Load = (typeof loads)[number];
const workerKinds = ['Worker', 'AsyncWorker'] as const;
const celeryPools = ['prefork', 'threads'] as const;

interface PythonFlags {
  readonly load: readonly Load[];
  readonly tasks: number;
  readonly backlog: number;
  readonly slots: number;
  readonly rounds: number;
  readonly besideCelery: boolean;
}

const script = fileURLToPath(new URL('../../../tools/bench/python_load.py', import.meta.url));
const library = fileURLToPath(new URL('../../../sdk', import.meta.url));

export function addPythonBench(bench: Command, context: Context, isJson: () => boolean): void {
  bench
    .command('python')
    .description("tasks a second that Python submits and does, and the nodes' processor time for them beside TypeScript's worker")
    .option('--load <list>', `comma-separated ways to submit and wait: ${loads.join(', ')}`, someOf(loads), [...loads])
    .option('--tasks <n>', 'tasks for each rate; a fifth of them for the load lone', wholeNumber(5, 1_000_000), 3000)
    .option('--backlog <n>', 'waiting tasks for each processor time; 0 measures none', wholeNumber(0, 100_000), 20_000)
    .option('--slots <n>', 'concurrency of each worker', wholeNumber(1, 256), 16)
    .option('--rounds <n>', 'how often all is measured, for medians', wholeNumber(1, 100), 3)
    .option('--beside-celery', 'also measure Celery on one Redis server, in turn; PYTHON must name a Python with celery and redis', false)
    .action(async (flags: PythonFlags) => {
      const samples = new Samples();
      for (let round = 0; round < flags.rounds; round++) {
        await measureQuorate(flags, context, samples);
        if (flags.besideCelery) await measureCelery(flags, context, samples);
      }
      for (const { text, ...figures } of [...rateRows(flags, samples), ...costRows(flags, samples)])
        context.out(`${isJson() ? JSON.stringify({ bench: 'python', ...figures }) : text}\n`);
    });
}

/** The figures of all rounds, by the worker and by what was measured. */
class Samples {
  readonly #values = new Map<string, number[]>();

  add(worker: string, what: Load | 'nodeMicros', value: number): void {
    this.#values.getOrInsert(`${worker} ${what}`, []).push(value);
  }

  median(worker: string, what: Load | 'nodeMicros'): number {
    return median(this.#values.get(`${worker} ${what}`) ?? []);
  }
}

const ratioOf = (own: number, other: number): number => Number((own / other).toFixed(2));

function rateRows({ load: measured, besideCelery }: PythonFlags, samples: Samples) {
  return workerKinds.flatMap((worker) =>
    measured.map((load) => {
      const tasksPerSecond = Math.round(samples.median(worker, load));
      const text = `${worker.padEnd(11)} ${load.padEnd(7)} ${String(tasksPerSecond).padStart(6)} tasks/s`;
      if (!besideCelery) return { worker, load, tasksPerSecond, text };
      const pool = celeryPools.reduce((best, each) => (samples.median(each, load) > samples.median(best, load) ? each : best));
      const celeryPerSecond = Math.round(samples.median(pool, load));
      const ratio = ratioOf(tasksPerSecond, celeryPerSecond);
      const beside = `${ratio} times Celery's ${celeryPerSecond} with its better pool, ${pool}`;
      return { worker, load, tasksPerSecond, pool, celeryPerSecond, ratio, text: `${text}, ${beside}` };
    }),
  );
}

function costRows({ backlog }: PythonFlags, samples: Samples) {
  if (backlog === 0) return [];
  const typeScriptMicros = Math.round(samples.median('TypeScript', 'nodeMicros'));
  return workerKinds.map((worker) => {
    const nodeMicros = Math.round(samples.median(worker, 'nodeMicros'));
    const ratio = ratioOf(nodeMicros, typeScriptMicros);
    const text = `${worker.padEnd(11)} costs the nodes ${nodeMicros} µs a task, ${ratio} times the ${typeScriptMicros} µs of TypeScript's worker`;
    return { worker, nodeMicros, typeScriptMicros, ratio, text };
  });
}

/** Runs the functions of `python_load.py`, each in a process. */
class PythonLoad {
  readonly #python = process.env['PYTHON'] ?? 'python3';
  readonly #env: NodeJS.ProcessEnv;
  readonly #flags: PythonFlags;
  readonly #interrupt: AbortSignal;

  constructor(env: NodeJS.ProcessEnv, flags: PythonFlags, interrupt: AbortSignal) {
    this.#env = { ...process.env, PYTHONPATH: library, PYTHONDONTWRITEBYTECODE: '1', ...env };
    this.#flags = flags;
    this.#interrupt = interrupt;
  }

  /** Returns the function that stops the worker. */
  startWorker(system: 'quorate' | 'celery', kind: string): () => Promise<unknown> {
    const args = [script, `${system}_worker`, kind, String(this.#flags.slots)];
    const worker = spawn(this.#python, args, { env: this.#env, stdio: ['ignore', 'ignore', 'inherit'] });
    return () => {
      worker.kill();
      return exitOf(worker);
    };
  }

  async measureRates(system: 'quorate' | 'celery', kind: string, samples: Samples): Promise<void> {
    const { load: measured, tasks } = this.#flags;
    const stop = this.startWorker(system, kind);
    try {
      for (const load of measured) {
        const args = [script, 'submit', system, load, String(load === 'lone' ? Math.floor(tasks / 5) : tasks)];
        const { stdout } = await promisify(execFile)(this.#python, args, { env: this.#env, signal: this.#interrupt });
        samples.add(kind, load, Number(stdout));
      }
    } finally {
      await stop();
    }
  }
}

function measureCelery(flags: PythonFlags, { interrupt }: Context, samples: Samples): Promise<void> {
  return withRedisServer(async (port) => {
    const python = new PythonLoad({ REDIS_URL: `redis://127.0.0.1:${port}`, PYTHONWARNINGS: 'ignore' }, flags, interrupt);
    for (const pool of celeryPools) await python.measureRates('celery', pool, samples);
  });
}

function measureQuorate(flags: PythonFlags, { executable, interrupt }: Context, samples: Samples): Promise<void> {
  return withOwnCluster(executable, 3, async (endpoints) => {
    const python = new PythonLoad({ QUORATE_ENDPOINTS: endpoints.join() }, flags, interrupt);
    await using client = createClient({ endpoints });
    const starters = new Map<string, () => () => Promise<unknown>>([['TypeScript', () => startOwnWorker(client, flags.slots)]]);
    for (const kind of workerKinds) starters.set(kind, () => python.startWorker('quorate', kind));
    if (flags.backlog > 0) {
      const backlog = { client, endpoints, tasks: flags.backlog, interrupt };
      // While V8 compiles the code of the nodes.
      await nodeMicrosOf(backlog, () => startOwnWorker(client, flags.slots));
      for (const [worker, start] of starters) samples.add(worker, 'nodeMicros', await nodeMicrosOf(backlog, start));
    }
    for (const kind of workerKinds) await python.measureRates('quorate', kind, samples);
  });
}

function startOwnWorker(client: QuorateClient, concurrency: number): () => Promise<unknown> {
  const worker = createWorker({ client, agent: { id: 'typescript', capabilities: [], concurrency } });
  worker.onTask('double', async () => 2);
  const started = worker.start();
  return () => started.then(() => worker.drain());
}

interface Backlog {
  readonly client: QuorateClient;
  readonly endpoints: readonly string[];
  readonly tasks: number;
  readonly interrupt: AbortSignal;
}

/** The processor time of all nodes for a task, while a worker does a backlog. The submission doesn't count. */
async function nodeMicrosOf({ client, endpoints, tasks, interrupt }: Backlog, start: () => () => Promise<unknown>): Promise<number> {
  const seconds = async (): Promise<number> => (await scrape(endpoints))('process_cpu_seconds_total');
  await client.tasks.submitAll(
    Array.from({ length: tasks }, (_, number) => ({ type: 'double', payload: { number, text: 'x'.repeat(100) } })),
  );
  const before = await seconds();
  const stop = start();
  try {
    for (let left = tasks; left > 0;) {
      await pause(100, undefined, { signal: interrupt });
      const { waiting, running } = await client.queues.get('default');
      left = waiting + running;
    }
    return (1e6 * ((await seconds()) - before)) / tasks;
  } finally {
    await stop();
  }
}
