import { spawn, spawnSync } from 'node:child_process';
import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import { exitOf } from '../../daemon/bench/loops.ts';
import { lanes } from '../../daemon/bench/measuring.ts';
import type { Context } from '../../daemon/cli/context.ts';
import { CliError, exitCodes, interrupted } from '../../daemon/cli/errors.ts';
import { pause } from '../../daemon/cli/http.ts';
import { median } from '../../daemon/cli/median.ts';
import { freeRange } from '../../daemon/node/addresses.ts';
import { initCluster } from '../../daemon/node/genesis.ts';
import { createClient } from '../../src/client/client.ts';
import { metricsAt } from './metrics.ts';

const nodes = 3;
const writes = 200_000;
const keys = 100_000;
const inFlight = 256;
/** After a start, code is still compiled and memory freed. */
const settleSeconds = 100;
const idleSeconds = 10;

export interface Footprint {
  /** Time that `quorate version` takes, or `node -e 0`. */
  readonly versionMs: number;
  /** From the start of three new nodes to the answer to their first write. */
  readonly firstWriteMs: number;
  /** The rest are those of the node that takes most. */
  readonly idlePercent: number;
  readonly idleMegabytes: number;
  readonly busyMegabytes: number;
}

/** A kind of cluster. The commands are arguments of Node.js. */
interface Subject {
  readonly version: readonly string[];
  readonly nodes: readonly (readonly string[])[];
  /** Makes all writes. */
  fill(endpoints: readonly string[]): Promise<void>;
}

type Prepare = (directory: string, port: number, context: Context) => Promise<Subject>;

const writeOf = (i: number): readonly [key: string, value: string] => [`bench-${i % keys}`, String(i).padEnd(256, 'v')];

const quorate: Prepare = async (directory, port, { executable, interrupt }) => {
  const { members } = await initCluster({ nodes, directory, httpPort: port, peerPort: port + nodes, isToy: true });
  return {
    version: [executable, 'version'],
    nodes: members.map(({ name }) => [executable, 'start', '--data-dir', join(directory, name)]),
    fill: async (endpoints) => {
      const client = createClient({ endpoints });
      let next = 0;
      const write = async (): Promise<boolean> => next < writes && (await client.kv.put(...writeOf(next++)).then(() => true));
      const { failed } = await lanes(inFlight, write, interrupt).finally(() => client.close());
      if (failed > 0) throw new CliError(exitCodes.error, `${failed} of ${writes} writes have failed`);
    },
  };
};

const bare: Prepare = async (directory, port, { interrupt }) => {
  const beside = (name: string): string => fileURLToPath(new URL(name, import.meta.url));
  const outfile = beside('footprint-node.bundle.js');
  // A bundle like the executable, because loading the modules one by one would take longer than all else.
  const banner = { js: "const require=process.getBuiltinModule('module').createRequire(import.meta.url);" };
  const options = { bundle: true, minify: true, format: 'esm', platform: 'node', banner } as const;
  await build({ ...options, entryPoints: [beside('footprint-node.js')], external: ['level'], outfile });
  return {
    version: ['-e', '0'],
    nodes: Array.from({ length: nodes }, (_, i) => [outfile, join(directory, String(i)), String(port), String(i)]),
    fill: async ([url]) => {
      for (let next = 0; next < writes; next += inFlight) {
        const body = JSON.stringify(Array.from({ length: inFlight }, (_, i) => writeOf(next + i)));
        await fetch(`${url}/writes`, { method: 'PUT', body, signal: interrupt });
      }
    },
  };
};

/**
 * Measures what a cluster of three takes to start, to idle and after many writes, in turn with three bare processes.
 * Returns the medians.
 */
export async function benchFootprint(rounds: number, context: Context): Promise<Record<'quorate' | 'bare', Footprint>> {
  const all: (readonly [Footprint, Footprint])[] = [];
  for (let round = 0; round < rounds; round++) all.push([await measureAnew(quorate, context), await measureAnew(bare, context)]);
  const mediansOf = (which: 0 | 1): Footprint => {
    const of = (key: keyof Footprint): number => Math.round(10 * median(all.map((pair) => pair[which][key]))) / 10;
    return {
      versionMs: of('versionMs'),
      firstWriteMs: of('firstWriteMs'),
      idlePercent: of('idlePercent'),
      idleMegabytes: of('idleMegabytes'),
      busyMegabytes: of('busyMegabytes'),
    };
  };
  return { quorate: mediansOf(0), bare: mediansOf(1) };
}

async function measureAnew(prepare: Prepare, context: Context): Promise<Footprint> {
  await using temporary = await mkdtempDisposable(join(tmpdir(), 'quorate-bench-'));
  const directory = temporary.path;
  const port = await freeRange(2 * nodes);
  const endpoints = Array.from({ length: nodes }, (_, i) => `http://127.0.0.1:${port + i}`);
  return await measure(await prepare(directory, port, context), endpoints, context);
}

async function measure(subject: Subject, endpoints: readonly string[], { interrupt }: Context): Promise<Footprint> {
  const askedMs = performance.now();
  spawnSync(process.execPath, subject.version);
  const versionMs = performance.now() - askedMs;
  const uses = () => Promise.all(endpoints.map(useOf));
  const megabytes = async (): Promise<number> => Math.max(...(await uses()).map(({ bytes }) => bytes / 1e6));
  const startedMs = performance.now();
  const daemons = subject.nodes.map((args) => spawn(process.execPath, args, { stdio: 'ignore' }));
  try {
    // Not by the client, whose pauses between tries would count.
    const first = { method: 'PUT', body: '{"value":""}', signal: interrupt };
    while ((await fetch(`${endpoints[0]}/v1/kv/first`, first).catch(() => undefined))?.ok !== true) {
      if (interrupt.aborted) throw interrupted();
      if (daemons.some(({ exitCode }) => exitCode !== null)) throw new CliError(exitCodes.error, 'a node has ended at its start');
      await pause(20, interrupt);
    }
    const firstWriteMs = performance.now() - startedMs;

    await pause(settleSeconds * 1000, interrupt);
    const before = await uses();
    await pause(idleSeconds * 1000, interrupt);
    const idlePercent = Math.max(...(await uses()).map(({ cpuMs }, at) => (cpuMs - (before[at]?.cpuMs ?? 0)) / (10 * idleSeconds)));
    const idleMegabytes = await megabytes();

    if (interrupt.aborted) throw interrupted();
    await subject.fill(endpoints);
    return { versionMs, firstWriteMs, idlePercent, idleMegabytes, busyMegabytes: await megabytes() };
  } finally {
    for (const daemon of daemons) daemon.kill('SIGKILL');
    await Promise.all(daemons.map(exitOf));
  }
}

export async function useOf(url: string): Promise<{ readonly cpuMs: number; readonly bytes: number }> {
  const valueOf = await metricsAt(url);
  return { cpuMs: 1000 * valueOf('process_cpu_seconds_total'), bytes: valueOf('process_resident_memory_bytes') };
}
