import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Context } from '../daemon/cli/context.ts';
import { pause } from '../daemon/cli/http.ts';
import { exitOf } from '../daemon/commands/bench/loops.ts';
import { median, withOwnCluster } from '../daemon/commands/bench/measuring.ts';

/** The use of a process so far. */
interface Use {
  readonly cpuMs: number;
  readonly bytes: number;
}

export interface PackagesFigures {
  readonly bench: 'packages';
  /** Its name in the report. */
  readonly process: string;
  /** Processor time until it is ready. */
  readonly startMs: number;
  readonly megabytes: number;
  /** Share of a core when idle. */
  readonly idlePercent: number;
}

type Measured = Omit<PackagesFigures, 'bench' | 'process'>;
type Measure = (ready: Use, use: () => Promise<Use>) => Promise<Measured>;

/** After a start, code is still compiled and memory freed. */
export const settleSeconds = 5;

/** Compares an idle node with the packages that it can't do without. */
export async function benchPackages(
  { rounds, seconds }: { readonly rounds: number; readonly seconds: number },
  { executable, interrupt }: Context,
  report: (figures: PackagesFigures) => void,
): Promise<void> {
  const measure: Measure = async (ready, use) => {
    await pause(settleSeconds * 1000, interrupt);
    const before = await use();
    await pause(seconds * 1000, interrupt);
    const { cpuMs, bytes } = await use();
    return { startMs: ready.cpuMs, megabytes: bytes / 1e6, idlePercent: (cpuMs - before.cpuMs) / (10 * seconds) };
  };
  const kinds = {
    'Node.js alone': () => withProcess(undefined, measure),
    'with libp2p and LevelDB': () => withProcess('store', measure),
    'a node of Quorate': () => withOwnCluster(executable, 1, async ([url = '']) => await measure(await useOf(url), () => useOf(url))),
  };
  for (const [process, run] of Object.entries(kinds)) {
    const all: Measured[] = [];
    for (let round = 0; round < rounds; round++) all.push(await run());
    const of = (key: keyof Measured): number => Math.round(10 * median(all.map((one) => one[key]))) / 10;
    report({ bench: 'packages', process, startMs: of('startMs'), megabytes: of('megabytes'), idlePercent: of('idlePercent') });
  }
}

async function withProcess(store: string | undefined, measure: Measure): Promise<Measured> {
  const directory = await mkdtemp(join(tmpdir(), 'quorate-bench-'));
  const child = fork(fileURLToPath(new URL('packages-process.js', import.meta.url)), store === undefined ? [] : [join(directory, store)]);
  const report = async (): Promise<Use> => {
    const [use]: Use[] = await once(child, 'message');
    if (use === undefined) throw new Error('a process told nothing');
    return use;
  };
  try {
    const ready = await report();
    return await measure(ready, async () => {
      child.send('use');
      return await report();
    });
  } finally {
    child.kill();
    await exitOf(child);
    await rm(directory, { recursive: true, force: true });
  }
}

export async function useOf(url: string): Promise<Use> {
  const text = await (await fetch(`${url}/metrics`)).text();
  const valueOf = (name: string): number => Number(new RegExp(`^${name}(?:\\{.*\\})? (.*)$`, 'm').exec(text)?.[1]);
  return { cpuMs: 1000 * valueOf('process_cpu_seconds_total'), bytes: valueOf('process_resident_memory_bytes') };
}
