import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createClient, type QuorateClient } from '../../src/client/index.ts';
import { statusSchema } from '../cli/answers/status.ts';
import type { Context } from '../cli/context.ts';
import { CliHttp, pause } from '../cli/http.ts';
import { freeRange } from '../node/addresses.ts';
import { initCluster } from '../node/genesis.ts';
import { exitOf, inParallel } from './loops.ts';
import { announce } from './progress.ts';
import { type LinkSpeed, SlowLink } from './slow-link.ts';

export interface SnapshotBenchFlags {
  readonly megabytes: number;
  readonly valueBytes: number;
  /** Of the links between the nodes, in milliseconds. */
  readonly roundTrip: number;
  readonly mbit: number;
}

type Report = (figures: Readonly<Record<string, string | number>>, text: string) => void;

const megabyte = 1_000_000;

/**
 * Grows a cluster with a large state from one node to three while a client writes: fills it, takes a snapshot, and
 * sends it to two empty nodes, one after the other. The longest pause of a process matters most, because it delays
 * heartbeats.
 */
export async function benchSnapshot(flags: SnapshotBenchFlags, context: Context, report: Report): Promise<void> {
  const { megabytes, valueBytes, roundTrip: roundTripMs, mbit: mbitPerSecond } = flags;
  await using temporary = await mkdtempDisposable(join(tmpdir(), 'quorate-bench-'));
  const directory = temporary.path;
  const bench = new SnapshotBench(directory, { port: await freeRange(6), speed: { roundTripMs, mbitPerSecond } }, context, report);
  try {
    await bench.begin();
    announce(`writing ${megabytes} MB`);
    await bench.fill(megabytes, valueBytes);
    announce('taking a snapshot');
    await bench.take();
    for (const name of ['node-2', 'node-3']) await bench.join(name);
  } finally {
    await bench.end();
  }
}

class SnapshotBench {
  readonly #directory: string;
  readonly #port: number;
  readonly #speed: LinkSpeed;
  readonly #links: SlowLink[] = [];
  readonly #context: Context;
  readonly #report: Report;
  readonly #nodes: ChildProcess[] = [];
  readonly #leader: string;
  readonly #client: QuorateClient;

  constructor(directory: string, { port, speed }: { readonly port: number; readonly speed: LinkSpeed }, context: Context, report: Report) {
    this.#directory = directory;
    this.#port = port;
    this.#speed = speed;
    this.#context = context;
    this.#report = report;
    this.#leader = `http://127.0.0.1:${port}`;
    this.#client = createClient({ endpoints: [this.#leader], learnVoters: false, timeoutMs: 120_000 });
    context.interrupt.addEventListener('abort', () => this.#client.close());
  }

  async begin(): Promise<void> {
    const peerPort = await this.#link(this.#port + 1);
    await initCluster({ nodes: 1, directory: join(this.#directory, 'founder'), httpPort: this.#port, peerPort });
    this.#start(join(this.#directory, 'founder', 'node-1'), {}, '--peer-port', `${this.#port + 1}`);
    await this.#until(async () => (await this.#status(this.#leader))?.role === 'leader');
  }

  async fill(megabytes: number, valueBytes: number): Promise<void> {
    const each = Math.ceil((megabytes * megabyte) / 2 / valueBytes);
    const value = 'v'.repeat(valueBytes);
    const beganMs = performance.now();
    await inParallel(each, (i) => this.#client.kv.put(`key-${i}`, value));
    // The JSON of a payload has two more characters, the quotation marks.
    await inParallel(each, (i) => this.#client.tasks.submit({ id: `task-${i}`, type: 'bench', payload: value.slice(2) }));
    await this.#tell('fill', this.#leader, performance.now() - beganMs, { megabytes, keys: each, tasks: each });
  }

  /** Takes and downloads a snapshot. The answer starts when the snapshot is durable; then the file follows. */
  async take(): Promise<void> {
    await this.#client.kv.put('last', 'one');
    await pauseSeconds(this.#leader);
    const writes = this.#keepWriting();
    const beganMs = performance.now();
    const body = await this.#http(this.#leader).download('/v1/snapshot?history=false');
    await this.#tell('take', this.#leader, performance.now() - beganMs, {});
    const downloadMs = performance.now();
    let bytes = 0;
    for await (const piece of body) bytes += piece.length;
    await this.#tell('download', this.#leader, performance.now() - downloadMs, { fileBytes: bytes, ...(await writes()) });
  }

  async join(name: string): Promise<void> {
    announce(`sending the snapshot to ${name}`);
    const index = this.#nodes.length;
    const port = this.#port + 2 * index;
    const url = `http://127.0.0.1:${port}`;
    const answer = await this.#http(this.#leader).request('POST', '/v1/members/tokens', { body: { ttlMs: 600_000 } });
    const token = typeof answer === 'object' && answer !== null && 'token' in answer ? String(answer.token) : '';
    const termBefore = (await this.#status(this.#leader))?.term ?? 0;
    await pauseSeconds(this.#leader);
    const writes = this.#keepWriting();
    const beganMs = performance.now();
    const peerPort = await this.#link(port + 1);
    this.#start(
      join(this.#directory, name),
      { QUORATE_JOIN: this.#leader, QUORATE_JOIN_TOKEN: token },
      '--http-port',
      `${port}`,
      '--peer-port',
      `${port + 1}`,
      '--advertise-peer',
      `127.0.0.1:${peerPort}`,
    );
    await this.#until(async () => (await this.#status(url))?.members.some((member) => member.name === name && member.voter) === true);
    const status = await this.#status(this.#leader);
    const pauses = await pauseSeconds(url);
    const figures = {
      node: name,
      followerPauseMs: Math.round(pauses * 1000),
      termBefore,
      termAfter: status?.term ?? 0,
      ...(await writes()),
    };
    await this.#tell('install', this.#leader, performance.now() - beganMs, figures);
  }

  async end(): Promise<void> {
    this.#client.close();
    for (const link of this.#links) link.close();
    for (const node of this.#nodes) node.kill('SIGKILL');
    await Promise.all(this.#nodes.map(exitOf));
  }

  /** Returns the port at which other nodes reach this one. */
  async #link(peerPort: number): Promise<number> {
    const link = await SlowLink.to(peerPort, this.#speed);
    this.#links.push(link);
    return link.port;
  }

  #start(dataDir: string, variables: Readonly<Record<string, string>>, ...flags: string[]): void {
    const args = [this.#context.executable, 'start', '--data-dir', dataDir, '--stop-on-stdin-end', '--log-level', 'warn', ...flags];
    this.#nodes.push(spawn(process.execPath, args, { env: { ...process.env, ...variables }, stdio: ['pipe', 'ignore', 'inherit'] }));
  }

  /** Writes continuously until the returned function is called, which returns the slowest write. */
  #keepWriting(): () => Promise<{ readonly writes: number; readonly slowestWriteMs: number }> {
    const over = new AbortController();
    let writes = 0;
    let slowestWriteMs = 0;
    const ended = (async () => {
      while (!over.signal.aborted) {
        const beganMs = performance.now();
        await this.#client.kv.put('busy', String(writes++));
        slowestWriteMs = Math.max(slowestWriteMs, Math.round(performance.now() - beganMs));
      }
    })();
    // A failure is reported when the step ends.
    ended.catch(() => {});
    return async () => {
      over.abort();
      await ended;
      return { writes, slowestWriteMs };
    };
  }

  async #tell(step: string, url: string, ms: number, figures: Readonly<Record<string, string | number>>): Promise<void> {
    const all = { step, seconds: Number((ms / 1000).toFixed(1)), leaderPauseMs: Math.round((await pauseSeconds(url)) * 1000), ...figures };
    this.#report(
      all,
      Object.entries(all)
        .map(([name, value]) => `${name} ${value}`)
        .join('  '),
    );
  }

  #http(url: string): CliHttp {
    return new CliHttp({ endpoints: [url], timeoutMs: 30_000, signal: this.#context.interrupt });
  }

  async #status(url: string) {
    try {
      return statusSchema.parse(await this.#http(url).request('GET', '/v1/status'));
    } catch {
      return undefined;
    }
  }

  async #until(condition: () => Promise<boolean>): Promise<void> {
    while (!(await condition())) {
      this.#context.interrupt.throwIfAborted();
      await pause(100, this.#context.interrupt);
    }
  }
}

/** Returns the node's longest pause since the last call. */
async function pauseSeconds(url: string): Promise<number> {
  const text = await (await fetch(`${url}/metrics`)).text();
  return Number(/^quorate_longest_pause_seconds (\S+)$/m.exec(text)?.[1] ?? Number.NaN);
}
