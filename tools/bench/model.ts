import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';
import type { Command } from 'commander';
import { withOwnCluster } from '../../daemon/bench/measuring.ts';
import { wholeNumber } from '../../daemon/cli/arguments.ts';
import type { Context } from '../../daemon/cli/context.ts';
import { ScriptedModel } from '../../test/support/executor/scripted-model.ts';

interface ModelBenchFlags {
  readonly slots: number;
  readonly rows: number;
  readonly nodes: number;
}

const requestMs = 1000;

export function addModelBench(bench: Command, context: Context, isJson: () => boolean): void {
  bench
    .command('model')
    .description('how busy one worker of `agent run --model` keeps its slots, with requests of a second each')
    .option('--slots <n>', 'concurrency of the worker', wholeNumber(1, 256), 200)
    .option('--rows <n>', 'rows of the batch', wholeNumber(1, 1_000_000), 6000)
    .option('--nodes <n>', 'nodes of the cluster', wholeNumber(1, 7), 3)
    .action(async (flags: ModelBenchFlags) => {
      const spanMs = await timeRows(flags, context);
      const { rows, slots } = flags;
      const [seconds, busyPercent] = [spanMs / 1000, (100 * rows * requestMs) / slots / spanMs].map((each) => Number(each.toFixed(1)));
      const text = `${rows} rows in ${seconds} s: ${slots} slots were ${busyPercent} % busy`;
      context.out(`${isJson() ? JSON.stringify({ bench: 'model', ...flags, seconds, busyPercent }) : text}\n`);
    });
}

/** The time from the first request to the last answer, as the model's server sees it. */
function timeRows({ slots, rows, nodes }: ModelBenchFlags, { executable, interrupt: signal }: Context): Promise<number> {
  let firstMs = Infinity;
  let lastMs = 0;
  let open = 0;
  let mostOpen = 0;
  const model = new ScriptedModel(async () => {
    firstMs = Math.min(firstMs, performance.now());
    mostOpen = Math.max(mostOpen, ++open);
    await pause(requestMs);
    open--;
    lastMs = performance.now();
    return { content: '{"score":3,"why":"It has much debt."}' };
  });
  return withOwnCluster(executable, nodes, async (endpoints, { directory }) => {
    const quorate = [executable, '--endpoints', endpoints.join()];
    const file = join(directory, 'firms.csv');
    await writeFile(file, `name,city\n${Array.from({ length: rows }, (_, at) => `Firm ${at},Oslo\n`).join('')}`);
    const run = `agent run --model bench --base-url ${await model.start()} --concurrency ${slots} --price in=0.15,out=0.6`;
    const worker = spawn(process.execPath, [...quorate, ...run.split(' ')], { stdio: 'ignore' });
    const exit = once(worker, 'exit');
    try {
      const submit = ['task', 'submit', 'rate', '--from', file, '--wait', '--prompt', 'Rate {{name}}', '--fields', 'score: int, why: text'];
      await promisify(execFile)(process.execPath, [...quorate, ...submit], { signal });
      if (mostOpen > slots) throw new Error(`the worker has sent ${mostOpen} requests at once`);
      return lastMs - firstMs;
    } finally {
      worker.kill();
      await exit;
      model.stop();
    }
  });
}
