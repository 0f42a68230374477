import { execFile, spawn } from 'node:child_process';
import { mkdir, mkdtempDisposable, readdir, readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { checkEtcd, withEtcd } from '../../daemon/bench/etcd.ts';
import { exitOf } from '../../daemon/bench/loops.ts';
import type { Context } from '../../daemon/cli/context.ts';
import { interrupted } from '../../daemon/cli/errors.ts';
import { pause } from '../../daemon/cli/http.ts';
import { Background } from '../../daemon/machine/background.ts';
import { freeRange } from '../../daemon/node/addresses.ts';
import { withCommit } from '../build/built-commit.ts';

const nodes = 3;

export interface IdleOptions {
  /** The commit to compare with, or the path of its executable. */
  readonly beside: string;
  /** After a start, code is still compiled and memory freed. */
  readonly settleSeconds: number;
  readonly seconds: number;
}

/** The cost of some processes while they have nothing to do. */
interface IdleUse {
  /** Of one core, for all of them. */
  readonly percent: number;
  readonly wakeUpsPerSecond: number;
  readonly privateMegabytes: number;
}

export interface IdleRow {
  readonly figure: string;
  readonly own: number;
  readonly other: number;
  readonly ratio: number;
  readonly target: number | undefined;
}

type Pids = readonly number[];

/** Starts something for the time of a measurement, and returns its processes. */
type Start = (executable: string, folder: string, ends: (() => Promise<unknown>)[]) => Promise<Pids>;

const run = (executable: string, home: string, ...args: readonly string[]): Promise<unknown> =>
  promisify(execFile)(process.execPath, [executable, ...args], { cwd: home, env: { HOME: home, PATH: process.env['PATH'] } });

const portsFrom = (port: number, count: number): readonly string[] => ['--http-port', `${port}`, '--peer-port', `${port + count}`];

const startCluster: Start = async (executable, folder, ends) => {
  await run(
    executable,
    folder,
    'cluster',
    'init',
    '--nodes',
    `${nodes}`,
    '--dir',
    'cluster',
    ...portsFrom(await freeRange(2 * nodes), nodes),
  );
  return Array.from({ length: nodes }, (_, at) => {
    const daemon = spawn(process.execPath, [executable, 'start', '--data-dir', `cluster/node-${at + 1}`], { cwd: folder, stdio: 'ignore' });
    const ended = exitOf(daemon);
    ends.push(() => {
      daemon.kill('SIGKILL');
      return ended;
    });
    return daemon.pid ?? 0;
  });
};

const startMachine: Start = async (executable, folder, ends) => {
  ends.push(() => run(executable, folder, 'down'));
  await run(executable, folder, 'up', ...portsFrom(await freeRange(2), 1));
  await run(executable, folder, 'agent', 'run', '--detach', '--id', 'idle', '--exec', 'cat');
  const pidIn = async (path: string): Promise<number> => (await new Background(join(folder, '.local/share/quorate', path)).pid()) ?? 0;
  return await Promise.all(['cluster/node', 'workers/idle'].map(pidIn));
};

/** Runs this build, another and etcd at the same time, because the machine's speed varies. It needs Linux. */
export async function benchIdle(options: IdleOptions, context: Context): Promise<readonly IdleRow[]> {
  const { beside } = options;
  await checkEtcd(context.env);
  const compare = (other: string): Promise<readonly IdleRow[]> =>
    withEtcd(nodes, context, (_target, etcd) => measureAll(other, etcd, options, context));
  return await withCommit(beside, context.interrupt, compare);
}

async function measureAll(
  other: string,
  etcd: Pids,
  options: IdleOptions,
  { executable, interrupt }: Context,
): Promise<readonly IdleRow[]> {
  await using temporary = await mkdtempDisposable(join(tmpdir(), 'quorate-bench-'));
  const root = temporary.path;
  const ends: (() => Promise<unknown>)[] = [];
  try {
    const groups = [etcd];
    for (const start of [startCluster, startMachine])
      for (const program of [executable, other]) {
        const folder = join(root, `${groups.length}`);
        await mkdir(folder);
        groups.push(await start(program, folder, ends));
      }
    await pause(1000 * options.settleSeconds, interrupt);
    const uses = await Promise.all(groups.map((pids) => useOf(pids, options.seconds, interrupt)));
    if (interrupt.aborted) throw interrupted();
    return rowsOf(uses, options.beside);
  } finally {
    await Promise.allSettled(ends.map((end) => end()));
  }
}

function rowsOf([etcd, cluster, formerCluster, machine, formerMachine]: readonly IdleUse[], beside: string): readonly IdleRow[] {
  const row = (figure: string, key: keyof IdleUse, uses: readonly (IdleUse | undefined)[], each: number, target?: number): IdleRow => {
    const [own = 0, other = 0] = uses.map((use) => (use?.[key] ?? 0) / each);
    return { figure, own, other, ratio: own / other, target };
  };
  return [
    row(`a node of three, % of a core, beside ${beside}`, 'percent', [cluster, formerCluster], nodes, 0.6),
    row('the same beside a member of etcd', 'percent', [cluster, etcd], nodes, 1.5),
    row(`the node of quorate up and one worker, % of a core, beside ${beside}`, 'percent', [machine, formerMachine], 1, 0.35),
    row(`a node's private memory, MB, beside ${beside}`, 'privateMegabytes', [cluster, formerCluster], nodes, 0.95),
    row(`wake-ups a second of a node of three, beside ${beside}`, 'wakeUpsPerSecond', [cluster, formerCluster], nodes),
  ];
}

async function useOf(pids: Pids, seconds: number, interrupt: AbortSignal): Promise<IdleUse> {
  const before = await countsOf(pids);
  await pause(1000 * seconds, interrupt);
  const after = await countsOf(pids);
  return {
    percent: (after.runNs - before.runNs) / 1e7 / seconds,
    wakeUpsPerSecond: (after.sleeps - before.sleeps) / seconds,
    privateMegabytes: after.privateBytes / 1e6,
  };
}

/** The sums over all threads. The times in `stat` count only hundredths of a second. */
async function countsOf(pids: Pids): Promise<{ runNs: number; sleeps: number; privateBytes: number }> {
  const sums = { runNs: 0, sleeps: 0, privateBytes: 0 };
  const fieldOf = async (path: string, name: string): Promise<number> =>
    Number(new RegExp(`^${name}:\\s*(\\d+)`, 'm').exec(await readFile(path, 'utf8'))?.[1]);
  for (const pid of pids) {
    sums.privateBytes += 1024 * (await fieldOf(`/proc/${pid}/status`, 'RssAnon'));
    for (const thread of await readdir(`/proc/${pid}/task`)) {
      sums.runNs += Number.parseInt(await readFile(`/proc/${pid}/task/${thread}/schedstat`, 'utf8'), 10);
      sums.sleeps += await fieldOf(`/proc/${pid}/task/${thread}/status`, 'voluntary_ctxt_switches');
    }
  }
  return sums;
}
