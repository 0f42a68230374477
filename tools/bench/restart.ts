import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createClient } from '../../src/index.ts';
import type { Context } from '../../daemon/cli/context.ts';
import { pause } from '../../daemon/cli/http.ts';
import { exitOf, inParallel } from '../../daemon/bench/loops.ts';
import { freeRange } from '../../daemon/node/addresses.ts';
import { initCluster } from '../../daemon/node/genesis.ts';

export interface RestartBenchFlags {
  readonly commands: number;
  readonly valueBytes: number;
  readonly rounds: number;
}

export interface RestartFigures {
  readonly bench: 'restart';
  readonly commands: number;
  /** Time from the start of the process until its client port answers. */
  readonly answersMs: number;
  /** Time until a client can write again. */
  readonly servesMs: number;
}

/** Larger than any log of this benchmark, so that no snapshot replaces the commands. */
const snapshotBytes = 2 ** 40;
const keys = 100_000;

/** Kills a node with many commands in its log, restarts it, and measures when it serves again. */
export async function benchRestart(
  { commands, valueBytes, rounds }: RestartBenchFlags,
  { executable, interrupt }: Context,
  report: (figures: RestartFigures) => void,
): Promise<void> {
  await using temporary = await mkdtempDisposable(join(tmpdir(), 'quorate-bench-'));
  const directory = temporary.path;
  const port = await freeRange(2);
  const url = `http://127.0.0.1:${port}`;
  const dataDir = join(directory, 'node-1');
  const start = (): ChildProcess => {
    const args = ['start', '--data-dir', dataDir, '--stop-on-stdin-end', '--log-level', 'warn', '--snapshot-bytes', String(snapshotBytes)];
    return spawn(process.execPath, [executable, ...args], { stdio: ['pipe', 'ignore', 'inherit'] });
  };
  /** Returns milliseconds from now. */
  const until = async (isReached: (response: Response) => boolean): Promise<number> => {
    const beganMs = performance.now();
    while (!(await fetch(`${url}/readyz`).then(isReached, () => false))) await pause(10, interrupt);
    return Math.round(performance.now() - beganMs);
  };
  let node: ChildProcess | undefined;
  try {
    await initCluster({ nodes: 1, directory, httpPort: port, peerPort: port + 1 });
    node = start();
    await until(({ ok }) => ok);
    const client = createClient({ endpoints: [url], learnVoters: false });
    await inParallel(commands, (i) => client.kv.put(`key-${i % keys}`, String(i).padEnd(valueBytes, 'v'))).finally(() => client.close());
    for (let round = 0; round < rounds; round++) {
      node.kill('SIGKILL');
      await exitOf(node);
      node = start();
      const answersMs = await until(() => true);
      const servesMs = answersMs + (await until(({ ok }) => ok));
      report({ bench: 'restart', commands, answersMs, servesMs });
    }
  } finally {
    node?.kill('SIGKILL');
    if (node !== undefined) await exitOf(node);
  }
}
