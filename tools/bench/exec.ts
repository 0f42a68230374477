import { type ChildProcessWithoutNullStreams as Child, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { withOwnCluster } from '../../daemon/bench/measuring.ts';
import type { Context } from '../../daemon/cli/context.ts';
import { median } from '../../daemon/cli/median.ts';
import { createClient, type QuorateClient } from '../../src/client/index.ts';
import { outageFailures } from '../../src/tasks/gates/outage.ts';
import type { Ratio } from './metrics.ts';

export interface ExecFlags {
  readonly tasks: number;
  readonly rounds: number;
  readonly processes: number;
}

const slots = 4;
const goodEvery = outageFailures / 2;
/** It fails unless its payload is `"good"`. */
const command = 'grep good';

/** For each number on its stdin, it runs the command so often, as a worker would, and then prints a line. */
const bareProgram = `
const { spawn } = require('node:child_process');
const run = () => new Promise((resolve) => {
  const child = spawn('sh', ['-c', ${JSON.stringify(command)}]);
  child.stdout.resume();
  child.stderr.resume();
  child.stdin.end('"good"');
  child.on('close', resolve);
});
require('node:readline').createInterface({ input: process.stdin }).on('line', async (line) => {
  let left = Number(line);
  await Promise.all(Array.from({ length: ${slots} }, async () => { while (left-- > 0) await run(); }));
  console.log('done');
});`;

/** Measures in turn the processor time of a bare program, and of a worker with good and with failed tasks. */
export function benchExec({ tasks, rounds, processes }: ExecFlags, { executable }: Context): Promise<readonly Ratio[]> {
  return withOwnCluster(executable, 1, async (endpoints) => {
    await using client = createClient({ endpoints, timeoutMs: 60_000 });
    await using started = new AsyncDisposableStack();
    const start = (program: string, args: readonly string[]): Child => {
      const child = spawn(program, args, { detached: true });
      child.stderr.resume();
      return started.adopt(child, end);
    };
    await client.queues.set('default', { breaker: { failures: outageFailures } });
    start('sh', ['-c', `for n in $(seq ${processes}); do sleep 3600 & done; wait`]);
    const run = ['agent', 'run', '--id', 'worker', '--exec', command, '--concurrency', `${slots}`];
    const worker = start(process.execPath, [executable, '--endpoints', endpoints.join(), ...run]);
    const bare = start(process.execPath, ['-e', bareProgram]);
    // While the worker starts, it has children that end at any moment.
    await runTasks(client, 1, 'good');
    const loads = {
      bare: () => costOf(bare, tasks, () => runBare(bare, tasks)),
      good: () => costOf(worker, tasks, () => runTasks(client, tasks, 'good')),
      failed: () => costOf(worker, tasks, () => runTasks(client, tasks, 'bad')),
    };
    const measured: Record<keyof typeof loads, number>[] = [];
    for (let round = 0; round <= rounds; round++)
      measured.push({ bare: await loads.bare(), good: await loads.good(), failed: await loads.failed() });
    // The first round warms up.
    const msOf = (load: keyof typeof loads): number => median(measured.slice(1).map((round) => round[load]));
    return [
      { what: 'a task, beside a Node.js program that only starts its command', ms: msOf('good'), besideMs: msOf('bare'), target: 1.8 },
      {
        what: `a failed task beside a good one, with ${processes} other processes`,
        ms: msOf('failed'),
        besideMs: msOf('good'),
        target: 1.5,
      },
    ];
  });
}

async function runBare({ stdin, stdout }: Child, count: number): Promise<void> {
  stdin.write(`${count}\n`);
  await once(stdout, 'data');
}

/** Among bad tasks, one in `goodEvery` is good, or else the queue would have an outage. */
async function runTasks(client: QuorateClient, count: number, kind: 'good' | 'bad'): Promise<void> {
  const payloadAt = (at: number): string => (at % goodEvery === 0 ? 'good' : kind);
  const submitted = await client.tasks.submitAll(
    Array.from({ length: count }, (_, at) => ({ type: 'work', payload: payloadAt(at), maxAttempts: 1 })),
  );
  for (const [at, { id }] of [...submitted.entries()].toReversed()) {
    const { state } = await client.tasks.result(id);
    if (state !== (payloadAt(at) === 'good' ? 'succeeded' : 'dead')) throw new Error(`a ${payloadAt(at)} task is ${state}`);
  }
}

async function costOf({ pid = 0 }: Child, count: number, work: () => Promise<unknown>): Promise<number> {
  const beforeMs = processorMsOf(pid);
  await work();
  return (processorMsOf(pid) - beforeMs) / count;
}

/** The processor time of a process and all its descendants, also of those that have ended. See proc_pid_stat(5). */
function processorMsOf(pid: number): number {
  const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
  const ticks = stat.slice(stat.lastIndexOf(')')).split(' ').slice(12, 16);
  const children = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').match(/\d+/g) ?? [];
  const ownMs = ticks.reduce((sum, each) => sum + 10 * Number(each), 0);
  return children.reduce((sum, child) => sum + processorMsOf(Number(child)), ownMs);
}

async function end(child: Child): Promise<void> {
  if (child.pid === undefined || child.exitCode !== null) return;
  process.kill(-child.pid);
  await once(child, 'exit');
}
