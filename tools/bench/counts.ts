import { existsSync, readFileSync } from 'node:fs';
import { SourceMap } from 'node:module';
import { join } from 'node:path';
import type { Command } from 'commander';
import { benchFolder } from '../../daemon/bench/bench-folder.ts';
import { OrderProcess } from '../../daemon/bench/order-process.ts';
import { someOf, wholeNumber } from '../../daemon/cli/arguments.ts';
import type { Context } from '../../daemon/cli/context.ts';
import { CliError, exitCodes, interrupted } from '../../daemon/cli/errors.ts';
import { pause } from '../../daemon/cli/http.ts';
import { colorsFor, tableText } from '../../daemon/cli/output.ts';
import { freeRange } from '../../daemon/node/addresses.ts';
import { initCluster } from '../../daemon/node/genesis.ts';
import { createClient } from '../../src/client/client.ts';
import type { CountsOrder, Role } from './counts-process.ts';
import type { Tally } from './meters.ts';
import { metricsAt } from './metrics.ts';

/** Returns the function that finds `file:line` in the sources for an offset in a script, also in a bundle. */
function sourcePlaces(): (url: string, offset: number) => string {
  const scripts = new Map<string, (offset: number) => string>();
  return (url, offset) => {
    const placeOf = scripts.getOrInsertComputed(url, () => placesIn(url));
    return placeOf(offset).replace(/^.*node_modules\/|^(\.\.\/)+/, '');
  };
}

function placesIn(url: string): (offset: number) => string {
  if (!url.startsWith('file:') || !existsSync(new URL(`${url}.map`))) return () => url;
  const lineStarts = Array.from(readFileSync(new URL(url), 'utf8').matchAll(/^/gm), ({ index }) => index);
  const map = new SourceMap(JSON.parse(readFileSync(new URL(`${url}.map`), 'utf8')));
  return (offset) => {
    const line = lineStarts.findLastIndex((start) => start <= offset);
    const entry = map.findEntry(line, offset - (lineStarts[line] ?? 0));
    return 'originalSource' in entry ? `${entry.originalSource}:${entry.originalLine + 1}` : url;
  };
}

interface Load {
  readonly unit: 'task' | 'write' | 'second';
  /** Units before the measurements, and in each of them. */
  readonly warmUp: number;
  readonly count: number;
  readonly clients: (endpoints: readonly string[]) => readonly Role[];
}

const tasks = (count: number, inFlight: number, perCall: number): Load => ({
  unit: 'task',
  warmUp: count,
  count,
  clients: (endpoints) => [
    { is: 'submitter', endpoints, inFlight, perCall },
    { is: 'worker', endpoints },
  ],
});

const writes = (count: number, inFlight: number): Load => ({
  unit: 'write',
  warmUp: count,
  count,
  clients: (endpoints) => [{ is: 'writer', endpoints, inFlight }],
});

const loadNames = ['tasks-bulk', 'tasks-singly', 'writes-1', 'writes-256', 'idle'] as const;
type LoadName = (typeof loadNames)[number];

const loads: Readonly<Record<LoadName, Load>> = {
  'tasks-bulk': tasks(4000, 1, 500),
  'tasks-singly': tasks(3000, 64, 1),
  'writes-1': writes(500, 1),
  'writes-256': writes(10_000, 256),
  // Idle links take so long to get their direct connections.
  idle: { unit: 'second', warmUp: 20, count: 5, clients: () => [] },
};

export interface CountsFlags {
  readonly warmUp?: number;
  readonly count?: number;
  readonly top: number;
}

const columns = ['calls', 'bytes', 'commands', 'frames', 'turns', 'cpuMicros'] as const;

/**
 * The cost of one unit of a load in one process. `commands` are those that a node applies or a client sends.
 * `frames` are those that it sends, to peers and over the stream.
 */
export interface Counts extends Readonly<Record<(typeof columns)[number], number>> {
  readonly bench: 'counts';
  readonly load: LoadName;
  readonly per: Load['unit'];
  readonly role: string;
  readonly top: readonly { readonly name: string; readonly place: string; readonly calls: number }[];
}

type Child = OrderProcess<CountsOrder, Tally>;

interface Subject {
  readonly role: string;
  readonly child: Child;
  /** Only a node has one. */
  readonly url?: string;
}

export function addCountsBench(bench: Command, context: Context, isJson: () => boolean): void {
  bench
    .command('counts')
    .description('JavaScript calls, allocated bytes, commands and frames of each process, for a task, a write and an idle second')
    .option('--load <list>', `comma-separated loads: ${loadNames.join(', ')}`, someOf(loadNames), [...loadNames])
    .option('--count <n>', 'tasks, writes or seconds to count over; by default those of the load', wholeNumber(1, 1_000_000))
    .option('--warm-up <n>', 'tasks, writes or seconds before that', wholeNumber(0, 1_000_000))
    .option('--top <n>', 'also list so many of the most-called functions', wholeNumber(0, 10_000), 0)
    .action(async (flags: CountsFlags & { readonly load: readonly LoadName[] }) => {
      for (const load of flags.load) {
        const all = await countLoad(load, flags, context);
        context.out(isJson() ? all.map((counts) => `${JSON.stringify(counts)}\n`).join('') : textOf(load, all, context));
      }
    });
}

function textOf(load: LoadName, all: readonly Counts[], context: Context): string {
  const table = (head: readonly string[], rows: readonly string[][]): string =>
    rows.length === 0 ? '' : `${tableText(head, rows, colorsFor(context))}\n`;
  const head = [`${load}, each ${loads[load].unit}`, ...columns.map((column) => (column === 'cpuMicros' ? 'CPU µs' : column))];
  const rows = all.map((counts) => [counts.role, ...columns.map((column) => String(counts[column]))]);
  const functionsOf = ({ top }: Counts): string[][] => top.map(({ calls, name, place }) => [String(calls), name, place]);
  return table(head, rows) + all.map((counts) => table([counts.role, 'function', 'place'], functionsOf(counts))).join('');
}

/** Runs a load on three new nodes twice, because code allocates more while its calls are counted. */
export async function countLoad(name: LoadName, flags: CountsFlags, context: Pick<Context, 'executable' | 'interrupt'>): Promise<Counts[]> {
  const load = loads[name];
  const { warmUp = load.warmUp, count = load.count } = flags;
  const each = (total = 0): number => Number((total / count).toPrecision(3));
  const placeOf = sourcePlaces();
  return await withSubjects(load, context, async (subjects) => {
    const ask = (order: CountsOrder): Promise<Tally[]> => Promise.all(subjects.map(({ child }) => child.ask(order)));
    const run = (units: number) => (load.unit === 'second' ? pause(1000 * units, context.interrupt) : ask({ run: units }));
    const measure = (): Promise<Tally[]> => run(count).then(() => ask('read'));
    const metrics = () => Promise.all(subjects.map(async ({ url }) => (url === undefined ? undefined : await metricsAt(url))));

    await run(warmUp);
    const before = await metrics();
    await ask({ start: 'use' });
    const uses = await measure();
    const after = await metrics();
    await ask({ start: 'calls' });
    // That has stalled the nodes, which then watch each other more closely for some seconds.
    if (load.unit === 'second') await run(warmUp).then(() => ask('read'));
    const calls = await measure();

    return subjects.map(({ role, url }, i) => {
      const rise = (metric: string): number => (after[i]?.(metric) ?? 0) - (before[i]?.(metric) ?? 0);
      if (rise('quorate_raft_leader_changes_total') > 0)
        throw new CliError(exitCodes.error, 'the leader changed during the measurement', 'measure on an idle machine');
      const functions = Object.entries(calls[i] ?? {}).toSorted(([, a], [, b]) => b - a);
      const callsOf = (prefix: string): number => functions.reduce((sum, [key, n]) => (key.startsWith(prefix) ? sum + n : sum), 0);
      return {
        bench: 'counts',
        load: name,
        per: load.unit,
        role,
        calls: each(callsOf('')),
        bytes: each(uses[i]?.['bytes']),
        commands: each(url === undefined ? callsOf('encodeSessionCommand ') : rise('quorate_raft_proposals_applied_total')),
        // The package `ws` calls `sendFrame` once for each message.
        frames: each(rise('quorate_peer_frames_sent_total') + callsOf('sendFrame ')),
        turns: each(rise('quorate_turns_total')),
        cpuMicros: each(uses[i]?.['cpuMicros']),
        top: functions.slice(0, flags.top).map(([key, n]) => {
          const [, title = key, script = '', offset] = /^(.*) (\S*)@(\d+)$/.exec(key) ?? [];
          return { name: title, place: placeOf(script, Number(offset)), calls: each(n) };
        }),
      };
    });
  });
}

/** Starts three nodes and the clients of a load. Passes on the leader, one follower and the clients. */
async function withSubjects<T>(
  load: Load,
  { executable, interrupt }: Pick<Context, 'executable' | 'interrupt'>,
  use: (subjects: readonly Subject[]) => Promise<T>,
): Promise<T> {
  const children: Child[] = [];
  const start = async (become: Role): Promise<Child> => {
    const child: Child = new OrderProcess(new URL('counts-process.js', import.meta.url), interrupt);
    children.push(child);
    await child.ask({ become });
    return child;
  };
  // The children end with this process.
  const { directory, remove } = benchFolder(() => {});
  try {
    const port = await freeRange(6);
    const { members } = await initCluster({ nodes: 3, directory, httpPort: port, peerPort: port + 3, isToy: true });
    const nodes = await Promise.all(
      members.map(async ({ name, http }) => ({
        url: http,
        child: await start({ is: 'node', executable, directory: join(directory, name) }),
      })),
    );
    const leader = await leaderOf(
      members.map(({ http }) => http),
      interrupt,
    );
    nodes.sort((a, b) => Number(b.url === leader) - Number(a.url === leader));
    const clients = load.clients(nodes.map(({ url }) => url)).map(async (role) => ({ role: role.is, child: await start(role) }));
    const counted = nodes.slice(0, 2).map(({ url, child }) => ({ role: url === leader ? 'leader' : 'follower', url, child }));
    return await use([...counted, ...(await Promise.all(clients))]);
  } finally {
    await Promise.all(children.map((child) => child.stop('stop')));
    await remove();
  }
}

/** Waits until a new cluster has a leader, and returns its URL. */
async function leaderOf(endpoints: readonly string[], signal: AbortSignal): Promise<string | undefined> {
  await using client = createClient({ endpoints });
  for (let tries = 0; tries < 600 && !signal.aborted; tries++) {
    const status = await client.status().catch(() => undefined);
    if (status?.leader) return status.leader.http;
    await pause(100, signal);
  }
  throw signal.aborted ? interrupted() : new CliError(exitCodes.error, 'the new cluster has elected no leader');
}
