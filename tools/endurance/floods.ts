import { type ChildProcess, fork } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { createClient } from '../../src/client/index.ts';
import { Loops } from '../../daemon/bench/loops.ts';
import { Writers } from '../../daemon/bench/writers.ts';
import { readGenesis } from '../../daemon/node/genesis.ts';
import { floods, realFloods } from '../../sim/attacks/floods.ts';
import { messageOf } from '../../src/core/errors.ts';
import { post, until } from '../../test/support/polling.ts';
import { ProcessCluster } from '../../test/support/processes/process-cluster.ts';
import { isAlive } from '../../test/support/processes/is-alive.ts';
import { askProbe } from './probing.ts';

// Runs seven real nodes of which two flood the others, F of them, and prints what the honest ones still do:
// `npm run test:floods -- [SECONDS] [FLOOD]`. Each flood is followed by a rest of the same length, with the same load:
// writes and votes. Fails if a process ends, a pause is too long, or the floods take more than half of either.
// It needs Linux.

const honest = [1, 2, 3, 4, 5];
const maxPauseMs = 200;
const flooder = fileURLToPath(new URL('../../test/support/attacks/flooder.js', import.meta.url));
const [seconds = '60', only] = process.argv.slice(2);
const names = Object.keys({ ...floods, ...realFloods }).filter((name) => only === undefined || name.includes(only));
const phaseMs = (Number(seconds) * 1000) / (2 * names.length);

process.env['NODE_OPTIONS'] = `--import ${new URL('pause-probe.js', import.meta.url).href}`;
const cluster = await ProcessCluster.up(7, '--votes-auto-approve', 'load');
const print = (...cells: readonly (string | number)[]): void => {
  const [first = '', ...rest] = cells.map(String);
  process.stdout.write(`${first.padEnd(38)}${rest.map((cell) => cell.padStart(10)).join('')}\n`);
};

async function corrupt(node: number, accomplice: number): Promise<ChildProcess> {
  const { members } = await readGenesis(join(cluster.directory, 'genesis.json'));
  await cluster.dev('kill', node);
  const child = fork(flooder, [cluster.directory, String(node), members[accomplice - 1]?.nodeId ?? '', ...cluster.endpoints]);
  child.on('error', () => void end(1));
  await new Promise((resolve) => child.once('message', resolve));
  return child;
}

/** Value of a metric of each honest node. */
const scrape = (name: string): Promise<number[]> =>
  Promise.all(
    honest.map(async (node) => {
      const answer = await fetch(`${cluster.endpoints[node - 1]}/metrics`, { signal: AbortSignal.timeout(10_000) }).catch(() => undefined);
      return Number(new RegExp(`^${name} (\\S+)`, 'm').exec((await answer?.text()) ?? '')?.[1] ?? Number.NaN);
    }),
  );

/** The longest pause of a node since the last call, in milliseconds. `pause-probe.ts` says what counts. */
function takeLongestPause(node: number): Promise<number> {
  if (!isAlive(cluster.pid(node))) throw new Error(`honest node ${node} has ended`);
  return askProbe(cluster.pid(node), join(cluster.directory, `node-${node}`));
}

const load = new Writers(32);
const loops = new Loops();
const clients = honest.map((node) => createClient({ endpoints: [cluster.endpoints[node - 1] ?? ''], learnVoters: false }));

let decided = 0;

async function vote(node: number): Promise<void> {
  const answer = await post(`${cluster.endpoints[node - 1]}/v1/votes`, { kind: 'load', subject: `${decided}`, wait: 5000 });
  if (answer?.['state'] !== 'decided') throw new Error('the vote is not decided');
  decided++;
}

interface Measured {
  /** A second. */
  readonly writes: number;
  readonly votes: number;
  /** Of the honest node that has most: processor in percent of a core, and longest pause in milliseconds. */
  readonly cpu: number;
  readonly pause: number;
}

async function measure(ms: number): Promise<Measured> {
  const cpu = () => scrape('process_cpu_seconds_total');
  const [before, decidedBefore, sinceMs, used] = [load.acknowledged, decided, performance.now(), await cpu()];
  await new Promise((resolve) => setTimeout(resolve, ms));
  const perSecond = 1000 / (performance.now() - sinceMs);
  const spent = (await cpu()).map((now, node) => now - (used[node] ?? 0));
  return {
    writes: Math.round((load.acknowledged - before) * perSecond),
    votes: Math.round(10 * (decided - decidedBefore) * perSecond) / 10,
    cpu: Math.round(100 * Math.max(...spent) * perSecond),
    pause: Math.round(Math.max(...(await Promise.all(honest.map(takeLongestPause))))),
  };
}

const attackers: ChildProcess[] = [];
async function end(code: number): Promise<never> {
  for (const attacker of attackers) attacker.kill('SIGKILL');
  await cluster.down();
  process.exit(code);
}
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => void end(1));

let isEndured = false;
try {
  attackers.push(await corrupt(6, 7));
  attackers.push(await corrupt(7, 6));
  await until('a leader', () => cluster.leader());
  load.start(
    loops,
    0,
    ({ lane, key, value }) => clients[lane % clients.length]?.kv.put(key, value) ?? Promise.reject(new Error('no client')),
  );
  loops.add(loops.repeat(0, () => vote(1 + (decided % honest.length))));
  await measure(10_000);
  print('flood', 'writes/s', 'at rest', 'votes/s', 'at rest', 'CPU %', 'at rest', 'pause ms', 'at rest', 'MiB');
  const all: (readonly [flooded: Measured, rest: Measured])[] = [];
  for (const name of names) {
    for (const attacker of attackers) attacker.send(name);
    const flooded = await measure(phaseMs);
    for (const attacker of attackers) attacker.send('');
    const rest = await measure(phaseMs);
    const memory = Math.round(Math.max(...(await scrape('process_resident_memory_bytes'))) / 2 ** 20);
    print(name, flooded.writes, rest.writes, flooded.votes, rest.votes, flooded.cpu, rest.cpu, flooded.pause, rest.pause, memory);
    all.push([flooded, rest]);
  }
  const mean = (what: keyof Measured, phase: 0 | 1): number => all.reduce((sum, pair) => sum + pair[phase][what], 0) / all.length;
  const loads = ['writes', 'votes'] as const;
  print('mean', ...loads.flatMap((what) => [mean(what, 0).toFixed(1), mean(what, 1).toFixed(1)]));
  // The work that a flood leaves behind can fall into the rest.
  const pauseMs = Math.max(...all.flat().map(({ pause }) => pause));
  print('longest pause, ms', pauseMs);
  await loops.stop();
  for (const client of clients) client.close();
  const ended = honest.filter((node) => !isAlive(cluster.pid(node)));
  print('honest processes that ended', ended.length);
  isEndured = ended.length === 0 && pauseMs <= maxPauseMs && loads.every((what) => mean(what, 0) > mean(what, 1) / 2);
} catch (error) {
  process.stderr.write(`${messageOf(error)}\n`);
} finally {
  await end(isEndured ? 0 : 1);
}
