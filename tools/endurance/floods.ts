import { type ChildProcess, fork } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { createClient } from '../../src/client/index.ts';
import { Loops } from '../../daemon/bench/loops.ts';
import { Writers } from '../../daemon/bench/writers.ts';
import { median } from '../../daemon/cli/median.ts';
import { readGenesis } from '../../daemon/node/genesis.ts';
import { floods, realFloods } from '../../sim/attacks/floods.ts';
import { messageOf } from '../../src/core/errors.ts';
import { judged } from '../../test/support/judged-build.ts';
import { post, until } from '../../test/support/polling.ts';
import { ProcessCluster } from '../../test/support/processes/process-cluster.ts';
import { isAlive } from '../../test/support/processes/is-alive.ts';
import { gaugeMachine, type MachineReading } from './machine-gauge.ts';
import { askProbe } from './probing.ts';

// Runs seven real nodes of which two flood the others, F of them, and prints what the honest ones still do:
// `npm run test:floods -- [SECONDS] [FLOOD…]`. The load is writes and votes. It is measured for SECONDS before each
// flood, during it, and from 10 s after its end. Each flood is judged alone. A FLOOD is a part of the name of a flood
// to run, and BUILT names another built checkout for the nodes. It needs Linux.
//
// The cores of a virtual machine change their speed by a third within seconds. So each rate is divided by the speed of
// its phase, and the table shows both. If the host has withheld the cores, the flood gets no verdict.

const honest = [1, 2, 3, 4, 5];
const maxPauseMs = 200;
const recoveryMs = 10_000;
/** The least rates, beside those before the flood. */
const least = { during: 0.5, after: 0.9 };
/** The same for votes, during a flood and after it. They have one caller, whose rate varies more. */
const leastVotes = 0.5;
const maxStolen = 0.05;
const flooder = fileURLToPath(new URL('../../test/support/attacks/flooder.js', import.meta.url));
const [seconds = '10', ...only] = process.argv.slice(2);
const phaseMs = Number(seconds) * 1000;
const known = Object.keys({ ...floods, ...realFloods });
const names = known.filter((name) => only.length === 0 || only.some((part) => name.includes(part)));
if (!(phaseMs > 0) || names.length === 0) {
  process.stderr.write(`usage: npm run test:floods -- [SECONDS] [FLOOD…]\nthe floods are:\n${known.map((name) => `  ${name}\n`).join('')}`);
  process.exit(2);
}

process.env['NODE_OPTIONS'] = `${process.env['NODE_OPTIONS'] ?? ''} --import ${new URL('pause-probe.js', import.meta.url).href}`;
const cluster = await ProcessCluster.of(judged, 7, '--votes-auto-approve', 'load');
const print = (...cells: readonly (string | number)[]): void => {
  const [first = '', ...rest] = cells.map(String);
  process.stdout.write(`${first.padEnd(38)}${rest.map((cell) => cell.padStart(10)).join('')}\n`);
};

async function corrupt(node: number, accomplice: number): Promise<ChildProcess> {
  const { members } = await readGenesis(join(cluster.directory, 'genesis.json'));
  await cluster.dev('kill', node);
  const args = [cluster.directory, String(node), members[accomplice - 1]?.nodeId ?? '', ...cluster.endpoints];
  // Linux divides the cores among sessions. In this one, a flooder would take its time from the load.
  const child = fork(flooder, args, { detached: true });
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

const sessions: number[] = [];
let decided = 0;

async function vote(node: number): Promise<void> {
  const answer = await post(`${cluster.endpoints[node - 1]}/v1/votes`, { kind: 'load', subject: `${decided}`, wait: 5000 });
  if (answer?.['state'] !== 'decided') throw new Error('the vote is not decided');
  decided++;
}

interface Measured extends MachineReading {
  /** A second. */
  readonly writes: number;
  readonly votes: number;
  /** Of the honest node that has most: processor in percent of a core, and longest pause in milliseconds. */
  readonly cpu: number;
  readonly pause: number;
}

async function measure(ms: number): Promise<Measured> {
  const cpu = () => scrape('process_cpu_seconds_total');
  const used = await cpu();
  const writesBefore = load.acknowledged;
  const decidedBefore = decided;
  const sinceMs = performance.now();
  const machine = await gaugeMachine(ms);
  const perSecond = 1000 / (performance.now() - sinceMs);
  const writes = (load.acknowledged - writesBefore) * perSecond;
  const votes = (decided - decidedBefore) * perSecond;
  const spent = (await cpu()).map((now, node) => now - (used[node] ?? 0));
  return {
    ...machine,
    writes,
    votes,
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

/** The last calm phases that the host has left alone, which are the measure of the next flood. */
const calm: Measured[] = [];

function keepIfCalm(phase: Measured): void {
  if (phase.stolen <= maxStolen) calm.push(phase);
  if (calm.length > 3) calm.shift();
}

const usual = (of: (phase: Measured) => number): number => median(calm.map(of));

/** Runs a flood, and prints its row. Returns what it has missed. */
async function judge(name: string): Promise<readonly string[]> {
  for (const attacker of attackers) attacker.send({ name, sessions });
  const during = await measure(phaseMs);
  for (const attacker of attackers) attacker.send({ name: '', sessions: [] });
  const recovery = await measure(recoveryMs);
  const after = await measure(phaseMs);
  const ratioIn = (phase: Measured, what: 'writes' | 'votes'): number =>
    phase[what] / phase.speed / usual((before) => before[what] / before.speed);
  const writes = [
    { what: 'writes during it', ratio: ratioIn(during, 'writes'), limit: least.during },
    { what: 'writes after it', ratio: ratioIn(after, 'writes'), limit: least.after },
  ];
  const votes = [
    { what: 'votes during it', ratio: ratioIn(during, 'votes'), limit: leastVotes },
    { what: 'votes after it', ratio: ratioIn(after, 'votes'), limit: leastVotes },
  ];
  const pauseMs = Math.max(during.pause, recovery.pause, after.pause);
  const memory = Math.round(Math.max(...(await scrape('process_resident_memory_bytes'))) / 2 ** 20);
  const cells = (ratios: typeof writes): string[] => ratios.map(({ ratio }) => ratio.toFixed(2));
  const writeCells = [Math.round(usual((before) => before.writes)), ...cells(writes)];
  const voteCells = [usual((before) => before.votes).toFixed(1), ...cells(votes)];
  const speeds = [during, after].map(({ speed }) => (speed / usual((before) => before.speed)).toFixed(2));
  print(name, ...writeCells, ...voteCells, speeds.join(' '), during.cpu, pauseMs, memory);
  // A cluster that is still stalled would let the next floods pass.
  if (ratioIn(after, 'writes') >= least.during) keepIfCalm(after);
  const stolen = Math.max(during.stolen, after.stolen);
  if (stolen > maxStolen) return [`${name}: no verdict, because the machine's host took ${Math.round(100 * stolen)} % of its time`];
  // Without a rate before the flood, the ratio is no finite number.
  const low = [...writes, ...votes].filter(({ ratio, limit }) => !Number.isFinite(ratio) || ratio < limit);
  const misses = low.map(({ what, ratio, limit }) => `${name}: ${what} were ${ratio.toFixed(2)} of those before; the limit is ${limit}`);
  if (pauseMs > maxPauseMs) misses.push(`${name}: a node paused for ${pauseMs} ms; the limit is ${maxPauseMs} ms`);
  return misses;
}

let isEndured = false;
try {
  attackers.push(await corrupt(6, 7));
  attackers.push(await corrupt(7, 6));
  await until('a leader', () => cluster.leader());
  // A session's number is the index of its opening, which comes just before its first write.
  for (const client of clients) sessions.push((await client.kv.put('first', 'write')).version - 1);
  load.start(
    loops,
    0,
    ({ lane, key, value }) => clients[lane % clients.length]?.kv.put(key, value) ?? Promise.reject(new Error('no client')),
  );
  loops.add(loops.repeat(0, () => vote(1 + (decided % honest.length))));
  await measure(10_000);
  print('flood', 'writes/s', 'during', 'after', 'votes/s', 'during', 'after', 'speeds', 'CPU %', 'pause ms', 'MiB');
  const misses: string[] = [];
  for (let i = 0; i < 2; i++) keepIfCalm(await measure(phaseMs));
  if (calm.length === 0) throw new Error("the machine's host takes too much of its time for a measurement");
  for (const name of names) misses.push(...(await judge(name)));
  await loops.stop();
  for (const client of clients) client.close();
  for (const miss of misses) process.stdout.write(`MISSED ${miss}\n`);
  isEndured = misses.length === 0;
} catch (error) {
  process.stderr.write(`${messageOf(error)}\n`);
} finally {
  await end(isEndured ? 0 : 1);
}
