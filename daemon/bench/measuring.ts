import { execFile, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { build } from 'hdr-histogram-js';
import { freeRange } from '../node/addresses.ts';
import { readGenesis } from '../node/genesis.ts';
import { exitCodes, interrupted } from '../cli/errors.ts';
import { benchFolder } from './bench-folder.ts';
import { announce } from './progress.ts';

const execute = promisify(execFile);

/** Calls in flight while a new cluster warms up. */
export const warmUpCalls = 64;

/** Options that all measurements of a cluster have. */
export interface ClusterBench {
  /** Path of the script that starts daemons. */
  readonly executable: string;
  readonly interrupt: AbortSignal;
  readonly nodes: number;
  /** Duration of each measurement. */
  readonly seconds: number;
  /** Length of each value or payload. */
  readonly valueBytes: number;
}

export interface OwnCluster {
  readonly directory: string;
  /** Runs a `dev` command on it. */
  readonly dev: (...args: string[]) => Promise<unknown>;
}

/**
 * Runs a measurement on a new cluster of real daemons on loopback, and removes it afterwards. Passes the client ports
 * in the order of the nodes. `flags` are those of `dev up`, and `settings` environment variables of the daemons.
 */
export async function withOwnCluster<T>(
  executable: string,
  nodes: number,
  measure: (endpoints: readonly string[], cluster: OwnCluster) => Promise<T>,
  flags: readonly string[] = [],
  settings: Readonly<Record<string, string>> = {},
): Promise<T> {
  const env = { ...process.env, ...settings };
  // In a process group of its own, which Ctrl-C and a second hangup don't reach.
  const apart = { env, stdio: 'ignore', detached: true } as const;
  const { directory, remove } = benchFolder(() => void spawnSync(process.execPath, devArgs('down'), apart));
  const devArgs = (...args: string[]): string[] => [executable, 'dev', ...args, '--dir', directory];
  const dev = (...args: string[]) => execute(process.execPath, devArgs(...args), { env });
  try {
    const cells = flags.includes('--cells') ? Number(flags[flags.indexOf('--cells') + 1]) : 1;
    const ports = ['--http-port', String(await freeRange(cells * nodes)), '--peer-port', String(await freeRange(cells * nodes))];
    announce(nodes === 1 ? 'starting a node' : `starting ${nodes} nodes`);
    await dev('up', '--nodes', String(nodes), ...ports, ...flags, '--detach').catch((error: unknown) => {
      const { code, signal } = Object(error);
      throw code === exitCodes.interrupted || signal === 'SIGINT' ? interrupted() : error;
    });
    const { members } = await readGenesis(join(directory, 'genesis.json'));
    return await measure(
      members.map(({ http }) => http),
      { directory, dev },
    );
  } finally {
    announce('removing the cluster');
    await once(spawn(process.execPath, devArgs('down'), apart), 'exit').catch(() => {});
    await remove();
  }
}

export interface LatencyFigures {
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly p999Ms: number;
}

/** Figures that all measurements of a cluster have. */
export interface ClusterFigures extends LatencyFigures {
  readonly nodes: number;
  /** Calls in flight. */
  readonly outstanding: number;
  readonly valueBytes: number;
  readonly opsPerSecond: number;
  readonly failed: number;
  readonly durability: 'sync';
}

/** Histogram of durations from a microsecond to a minute. */
export class Latencies {
  readonly #histogram = build({ numberOfSignificantValueDigits: 3, highestTrackableValue: 60_000_000 });

  get count(): number {
    return this.#histogram.totalCount;
  }

  record(ms: number): void {
    this.#histogram.recordValue(Math.min(60_000_000, Math.max(1, Math.round(ms * 1000))));
  }

  get figures(): LatencyFigures {
    const at = (percentile: number): number => Math.round(this.#histogram.getValueAtPercentile(percentile) / 10) / 100;
    return { p50Ms: at(50), p99Ms: at(99), p999Ms: at(99.9) };
  }
}

export interface LaneFigures {
  readonly figures: LatencyFigures & { readonly opsPerSecond: number };
  readonly failed: number;
}

/** Keeps `outstanding` calls in flight until one of them is the last. */
export async function lanes(outstanding: number, call: () => Promise<boolean>, interrupt: AbortSignal): Promise<LaneFigures> {
  const latencies = new Latencies();
  let failed = 0;
  const startedMs = performance.now();
  const lane = async (): Promise<void> => {
    for (let goesOn = true; goesOn && !interrupt.aborted;) {
      const beganMs = performance.now();
      try {
        goesOn = await call();
        if (goesOn) latencies.record(performance.now() - beganMs);
      } catch {
        failed++;
      }
    }
  };
  await Promise.all(Array.from({ length: outstanding }, lane));
  if (interrupt.aborted) throw interrupted();
  const opsPerSecond = Math.round((1000 * latencies.count) / (performance.now() - startedMs));
  return { figures: { ...latencies.figures, opsPerSecond }, failed };
}
