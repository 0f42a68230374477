import { spawn, spawnSync } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Context } from '../daemon/cli/context.ts';
import { pause } from '../daemon/cli/http.ts';
import { exitOf } from '../daemon/commands/bench/loops.ts';
import { lanes, median } from '../daemon/commands/bench/measuring.ts';
import { freeRange } from '../daemon/node/addresses.ts';
import { initCluster } from '../daemon/node/genesis.ts';
import { createClient } from '../src/client/client.ts';
import { settleSeconds, useOf } from './packages.ts';

const [nodes, writes, keys, inFlight] = [3, 200_000, 100_000, 256];
const idleSeconds = 10;

export interface Footprint {
  /** Time that `quorate version` takes. */
  readonly versionMs: number;
  /** From the start of three new nodes to the answer to their first write. */
  readonly firstWriteMs: number;
  /** The rest are those of the node that takes most. */
  readonly idlePercent: number;
  readonly idleMegabytes: number;
  readonly busyMegabytes: number;
}

/** Measures what a cluster of three takes to start, to idle and after many writes. Returns the medians. */
export async function benchFootprint(rounds: number, context: Context): Promise<Footprint> {
  const all: Footprint[] = [];
  for (let round = 0; round < rounds; round++) {
    const directory = await mkdtemp(join(tmpdir(), 'quorate-bench-'));
    try {
      all.push(await measure(directory, context));
    } finally {
      await rm(directory, { recursive: true, force: true });
    }
  }
  const of = (key: keyof Footprint): number => Math.round(10 * median(all.map((one) => one[key]))) / 10;
  return {
    versionMs: of('versionMs'),
    firstWriteMs: of('firstWriteMs'),
    idlePercent: of('idlePercent'),
    idleMegabytes: of('idleMegabytes'),
    busyMegabytes: of('busyMegabytes'),
  };
}

async function measure(directory: string, { executable, interrupt }: Context): Promise<Footprint> {
  const askedMs = performance.now();
  spawnSync(process.execPath, [executable, 'version']);
  const versionMs = performance.now() - askedMs;
  const port = await freeRange(2 * nodes);
  const { members } = await initCluster({ nodes, directory, httpPort: port, peerPort: port + nodes, isToy: true });
  const endpoints = members.map(({ http }) => http);
  const uses = () => Promise.all(endpoints.map(useOf));
  const megabytes = async (): Promise<number> => Math.max(...(await uses()).map(({ bytes }) => bytes / 1e6));
  const client = createClient({ endpoints });
  const startedMs = performance.now();
  const daemons = members.map(({ name }) =>
    spawn(process.execPath, [executable, 'start', '--data-dir', join(directory, name)], { stdio: 'ignore' }),
  );
  try {
    // Not by the client, whose pauses between tries would count.
    const first = { method: 'PUT', body: '{"value":""}', signal: interrupt };
    while ((await fetch(`${endpoints[0]}/v1/kv/first`, first).catch(() => undefined))?.ok !== true) await pause(20, interrupt);
    const firstWriteMs = performance.now() - startedMs;

    await pause(settleSeconds * 1000, interrupt);
    const before = await uses();
    await pause(idleSeconds * 1000, interrupt);
    const idlePercent = Math.max(...(await uses()).map(({ cpuMs }, at) => (cpuMs - (before[at]?.cpuMs ?? 0)) / (10 * idleSeconds)));
    const idleMegabytes = await megabytes();

    let next = 0;
    const write = async (): Promise<boolean> => {
      if (next >= writes) return false;
      await client.kv.put(`bench-${next++ % keys}`, 'v'.repeat(256));
      return true;
    };
    await lanes(inFlight, write, interrupt);
    return { versionMs, firstWriteMs, idlePercent, idleMegabytes, busyMegabytes: await megabytes() };
  } finally {
    client.close();
    for (const daemon of daemons) daemon.kill('SIGKILL');
    await Promise.all(daemons.map(exitOf));
  }
}
