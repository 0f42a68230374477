import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Command } from 'commander';
import { withOwnCluster } from '../../../daemon/bench/measuring.ts';
import { someOf, wholeNumber } from '../../../daemon/cli/arguments.ts';
import type { Context } from '../../../daemon/cli/context.ts';
import { interrupted } from '../../../daemon/cli/errors.ts';
import { median } from '../../../daemon/cli/median.ts';
import { createClient, createWorker, type QuorateClient } from '../../../src/client/index.ts';
import { defined } from '../../../src/core/assert.ts';
import { SeededRandom } from '../../../src/core/random.ts';
import { commandDoor } from './command-door.ts';
import { type Door, type Feature, type FeatureName, features, type Job } from './features.ts';
import { httpDoor } from './http-door.ts';
import { bridgeDoor, mcpDoor } from './mcp-doors.ts';
import { pythonDoor } from './python-door.ts';
import { typescriptDoor } from './typescript-door.ts';

const doors = { typescript: typescriptDoor, python: pythonDoor, http: httpDoor, command: commandDoor, mcp: mcpDoor, bridge: bridgeDoor };
type DoorName = keyof typeof doors;

const namesOf = <Name extends string>(table: Readonly<Record<Name, unknown>>): Name[] =>
  Object.keys(table).filter((name): name is Name => name in table);
export const doorNames = namesOf(doors);
export const featureNames = namesOf(features);

export interface WidthOptions {
  readonly features: readonly FeatureName[];
  readonly doors: readonly DoorName[];
  /** Runs of the usual size, after one that warms up. */
  readonly rounds: number;
  readonly seed: number;
}

/** The cost of one item through one door, in runs of the usual size and of ten times that. */
interface Cost {
  readonly door: DoorName;
  readonly items: number;
  readonly usualMs: number;
  readonly tenfoldMs: number;
}

const maxGrowth = 2;
const maxTimesBest = 3;

/** Compares each door with itself at the usual size, and with the best door at each size. */
export function marked(costs: readonly Cost[]) {
  const bestUsualMs = Math.min(...costs.map(({ usualMs }) => usualMs));
  const bestTenfoldMs = Math.min(...costs.map(({ tenfoldMs }) => tenfoldMs));
  return costs.map((cost) => {
    const growth = cost.tenfoldMs / cost.usualMs;
    const timesBest = Math.max(cost.usualMs / bestUsualMs, cost.tenfoldMs / bestTenfoldMs);
    return {
      ...cost,
      growth,
      timesBest,
      marks: [...(growth > maxGrowth ? ['GROWS'] : []), ...(timesBest > maxTimesBest ? ['COSTLY'] : [])],
    };
  });
}

const words = [
  'order',
  'invoice',
  '4711',
  'Größe',
  'naïve',
  'привет',
  '注文',
  '請求書',
  '🙂',
  '"quoted"',
  "it's",
  'a\\b',
  '$HOME',
  '{x}',
  '1,5',
  '%s',
];

/** Lines of 1 to 64 words, of which most are short. No command takes one for a flag, a file or JSON. */
const textsOf = (count: number, random: SeededRandom): string[] =>
  Array.from({ length: count }, (_, at) => {
    const drawn = Array.from({ length: 1 + random.below(2 ** random.below(7)) }, () => words[random.below(words.length)]);
    return `item ${at} ${drawn.join(' ')}`;
  });

/** Runs a feature once, and returns the milliseconds for each item. @throws Error if an answer is wrong. */
async function timed(client: QuorateClient, feature: Feature, run: (job: Job) => Promise<unknown>, job: Job): Promise<number> {
  await feature.prepare?.(client, job);
  const startMs = performance.now();
  const [returned] = await Promise.all([run(job), feature.beside?.(client, job)]);
  const tookMs = performance.now() - startMs;
  const answers = (await feature.readBack?.(client, job)) ?? returned;
  const sorted = (all: unknown): string =>
    JSON.stringify(
      [all]
        .flat()
        .map((each) => JSON.stringify(each) ?? '')
        .toSorted(),
    );
  if (sorted(answers) !== sorted(feature.expected?.(job) ?? job.texts))
    throw new Error(`the answers of ${job.name} are wrong: ${JSON.stringify(answers).slice(0, 500)}`);
  return tookMs / job.texts.length;
}

/** The worker that does the children and the rows of all doors. */
function helperOf(client: QuorateClient) {
  const helper = createWorker({ client, agent: { id: 'helper', capabilities: [], concurrency: 50 } });
  helper.onTask('echo', ({ payload }) => Promise.resolve(payload));
  helper.onTask('printer', ({ payload }, context) => Promise.resolve(context.output(String(payload))));
  helper.onTask('family', async ({ payload }, context) => {
    await context.spawn(
      'children',
      [payload].flat().map((text) => ({ type: 'printer', payload: text })),
    );
    await context.join('all', 'children');
  });
  return helper;
}

/** Measures a feature through one door. `costOf` runs it with so many items. */
type Plan = (costOf: (items: number) => Promise<number>, size: number) => Promise<Omit<Cost, 'door'>>;

const usualAndTenfold =
  (rounds: number): Plan =>
  async (costOf, items) => {
    await costOf(items);
    const usual = [];
    while (usual.length < rounds) usual.push(await costOf(items));
    return { items, usualMs: median(usual), tenfoldMs: await costOf(10 * items) };
  };

/** Runs the chosen features through the chosen doors, at the leader of four nodes: votes need so many. */
export function benchWidth(
  options: Omit<WidthOptions, 'rounds'>,
  plan: Plan,
  { executable, interrupt }: Pick<Context, 'executable' | 'interrupt'>,
  onFeature: (name: FeatureName, costs: readonly Cost[]) => void,
): Promise<void> {
  const measure = async (endpoints: readonly string[], { directory: folder }: { readonly directory: string }): Promise<void> => {
    await using stack = new AsyncDisposableStack();
    const client = stack.use(createClient({ endpoints }));
    await stack.adopt(helperOf(client), (helper) => helper.drain()).start();
    const url = defined((await client.status()).leader?.http, 'a cluster that serves has a leader');
    const genesis = await readFile(join(folder, 'genesis.json'), 'utf8');
    const open = new Map<DoorName, Door>();
    for (const door of options.doors) open.set(door, stack.use(await doors[door]({ door, url, genesis, executable, folder })));
    interrupt.throwIfAborted();
    // A run may take longer than the process has after a signal, and the cluster must be removed.
    const stopped = once(interrupt, 'abort').then(() => Promise.reject(interrupted()));
    let runs = 0;
    for (const name of options.features) {
      const feature: Feature = features[name];
      const costs: Cost[] = [];
      for (const [
        door,
        {
          runs: { [name]: run },
        },
      ] of open) {
        if (run === undefined) continue;
        const random = new SeededRandom(options.seed);
        const costOf = (items: number): Promise<number> => {
          const job = { name: `${door}.${name}.${++runs}`, type: `${door}-${name}`, texts: textsOf(items, random) };
          return Promise.race([stopped, timed(client, feature, run, job)]);
        };
        costs.push({ door, ...(await plan(costOf, door === 'command' && feature.hasCommandEach ? feature.size / 10 : feature.size)) });
      }
      onFeature(name, costs);
    }
  };
  return withOwnCluster(executable, 4, measure, ['--votes-auto-approve', 'decision']);
}

/** The median time of `quorate version`. */
async function startMsOf({ executable }: Context): Promise<number> {
  const times = [];
  while (times.length < 5) {
    const startMs = performance.now();
    await promisify(execFile)(process.execPath, [executable, 'version']);
    times.push(performance.now() - startMs);
  }
  return median(times);
}

const legendOf = (startMs: number): string => `Milliseconds for each item, at the usual size and at ten times that.
GROWS: an item costs over ${maxGrowth} times as much in the larger run. COSTLY: at one size it costs over ${maxTimesBest} times the best door.
A command counts with its whole start, and \`quorate version\` alone takes ${startMs.toFixed(0)} ms. Workers and the bridge start before.
`;

const lineOf = ({ door, items, usualMs, tenfoldMs, timesBest, marks }: ReturnType<typeof marked>[number]): string => {
  const costs = `${usualMs.toFixed(3).padStart(9)} at ${String(items).padEnd(3)} ${tenfoldMs.toFixed(3).padStart(9)} at ${String(10 * items).padEnd(4)}`;
  return `${`  ${door.padEnd(10)} ${costs} ${timesBest.toFixed(1).padStart(6)} times the best  ${marks.join(' ')}`.trimEnd()}\n`;
};

export function addWidthBench(bench: Command, context: Context, isJson: () => boolean): void {
  bench
    .command('width')
    .description('the time of each feature through each interface, at a usual size and at ten times that')
    .option('--features <list>', 'comma-separated features', someOf(featureNames), featureNames)
    .option('--doors <list>', 'comma-separated interfaces; mcp is at a node, and bridge is `quorate mcp`', someOf(doorNames), doorNames)
    .option('--rounds <n>', 'runs of the usual size, for a median', wholeNumber(1, 100), 3)
    .option('--seed <n>', 'chooses the inputs', wholeNumber(0, Number.MAX_SAFE_INTEGER), 1)
    .action(async ({ rounds, ...options }: WidthOptions) => {
      if (!isJson()) context.out(legendOf(await startMsOf(context)));
      await benchWidth(options, usualAndTenfold(rounds), context, (feature, costs) => {
        if (!isJson()) context.out(`\n${feature}: ${features[feature].item}\n`);
        for (const row of marked(costs)) context.out(isJson() ? `${JSON.stringify({ bench: 'width', feature, ...row })}\n` : lineOf(row));
      });
    });
}
