import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type * as z from 'zod';
import { createClient } from '../../src/client/index.ts';
import { tokenAnswer } from '../../src/contract/answers/members.ts';
import { pickFields } from '../../src/contract/lenient.ts';
import { membersSchema, statusSchema } from '../cli/answers/status.ts';
import { CliError, exitCodes } from '../cli/errors.ts';
import { CliHttp, pause } from '../cli/http.ts';
import { freeRange } from '../node/addresses.ts';
import { Loops } from './loops.ts';
import { announce } from './progress.ts';
import { lostWrites, Writers } from './writers.ts';

export interface MembersBench {
  readonly executable: string;
  /** Number of clients with one write in flight each. */
  readonly clients: number;
  /** Least time from the start of a client's write to the start of its next one. */
  readonly everyMs: number;
  /** Time between two changes of the cluster's size. */
  readonly secondsPerPhase: number;
  readonly heartbeatMs: number;
  readonly electionTimeoutMs: number;
  readonly interrupt: AbortSignal;
}

export interface PhaseFigures {
  readonly bench: 'members';
  /** `1`, `1 to 3`, `3`, … */
  readonly phase: string;
  readonly seconds: number;
  readonly acknowledged: number;
  /** Longest wait of a client for an acknowledgement. */
  readonly longestWaitMs: number;
  /** Failed writes, each of which was retried. */
  readonly repeated: number;
  readonly electionTimeoutMs: number;
}

export interface LossFigures {
  readonly bench: 'members';
  readonly phase: 'all';
  readonly acknowledged: number;
  /** Acknowledged writes that are missing at the end. */
  readonly lost: number;
}

const execute = promisify(execFile);
/** Time limit of one change of the members, on a machine under load. */
const changeMs = 60_000;

/**
 * Grows a cluster of real daemons from 1 to 3 to 5 nodes and shrinks it to 1 while clients write. Removes the leader
 * first each time. Then reads every acknowledged write from the last node.
 */
export async function benchMembers(options: MembersBench, report: (figures: PhaseFigures) => void): Promise<LossFigures> {
  const cluster = new GrowingCluster(options);
  try {
    await cluster.up();
    const loops = new Loops();
    const writers = new Writers(options.clients);
    const clients = Array.from({ length: options.clients }, () => createClient({ endpoints: cluster.endpoints, timeoutMs: 5_000 }));
    writers.start(loops, options.everyMs, async ({ lane, key, value }) => clients[lane]?.kv.put(key, value));
    const phase = async (name: string, change: () => Promise<void>): Promise<void> => {
      const startedMs = performance.now();
      const acknowledged = writers.acknowledged;
      const repeated = loops.repeated;
      announce(`nodes: ${name}`);
      await change();
      const seconds = (performance.now() - startedMs) / 1000;
      report({
        bench: 'members',
        phase: name,
        seconds,
        acknowledged: writers.acknowledged - acknowledged,
        longestWaitMs: writers.takeLongest().waitMs,
        repeated: loops.repeated - repeated,
        electionTimeoutMs: options.electionTimeoutMs,
      });
    };
    const steady = (): Promise<void> => pause(options.secondsPerPhase * 1000, options.interrupt);
    try {
      await phase('1', steady);
      for (const size of [3, 5]) {
        await phase(`${size - 2} to ${size}`, () => cluster.grow(size));
        await phase(`${size}`, steady);
      }
      for (const size of [3, 1]) {
        await phase(`${size + 2} to ${size}`, () => cluster.shrink(size));
        await phase(`${size}`, steady);
      }
    } finally {
      await loops.stop();
      for (const client of clients) client.close();
    }
    announce('checking the writes');
    const lost = await lostWrites(await cluster.last(), writers.written);
    return { bench: 'members', phase: 'all', acknowledged: writers.acknowledged, lost };
  } finally {
    await cluster.down();
  }
}

/** Five daemons. The first one founds the cluster; the others join and leave. */
class GrowingCluster {
  readonly #options: MembersBench;
  readonly #joined = new Map<string, ChildProcess>();
  #directory = '';
  #httpPort = 0;
  #peerPort = 0;
  endpoints: readonly string[] = [];

  constructor(options: MembersBench) {
    this.#options = options;
  }

  async up(): Promise<void> {
    this.#directory = await mkdtemp(join(tmpdir(), 'quorate-bench-'));
    this.#httpPort = await freeRange(10);
    this.#peerPort = this.#httpPort + 5;
    this.endpoints = Array.from({ length: 5 }, (_, i) => `http://127.0.0.1:${this.#httpPort + i}`);
    const ports = ['--http-port', String(this.#httpPort), '--peer-port', String(this.#peerPort)];
    await this.#dev('up', '--nodes', '1', ...ports, '--detach', ...this.#timing);
  }

  async down(): Promise<void> {
    for (const child of this.#joined.values()) child.kill('SIGKILL');
    await this.#dev('down').catch(() => {});
    await rm(this.#directory, { recursive: true, force: true });
  }

  async grow(size: number): Promise<void> {
    for (let number = size - 1; number <= size; number++) {
      const name = `node-${number}`;
      const { token } = pickFields(tokenAnswer, 'token').parse(
        await this.#until('a token', () => this.#request('POST', '/v1/members/tokens', {})),
      );
      const http = String(this.#httpPort + number - 1);
      const peer = String(this.#peerPort + number - 1);
      const at = ['--data-dir', join(this.#directory, name), '--http-port', http, '--peer-port', peer];
      const args = ['start', ...at, '--join', this.endpoints[0] ?? '', ...this.#timing];
      const env = { ...process.env, QUORATE_JOIN_TOKEN: token };
      this.#joined.set(name, spawn(process.execPath, [this.#options.executable, ...args], { env, stdio: 'ignore' }));
      await this.#until(`${name} to vote`, async () => (await this.#members()).some((member) => member.name === name && member.voter));
    }
  }

  /** Removes the leader until `size` nodes are left. */
  async shrink(size: number): Promise<void> {
    for (let left = size + 1; left >= size; left--) {
      const { nodeId } = await this.#until('a leader', async () => {
        const { leader } = statusSchema.parse(await this.#request('GET', '/v1/status'));
        // The node may still name the one that was removed last.
        return (await this.#members()).find((member) => member.nodeId === leader?.nodeId) ?? false;
      });
      await this.#until('the leader to be removed', async () => {
        const members = await this.#members();
        if (members.length === left) return true;
        await this.#request('DELETE', `/v1/members/${nodeId}`);
        return false;
      });
    }
  }

  /** Returns clients of the last node. */
  async last(): Promise<() => CliHttp> {
    const [last] = await this.#until('the last member', () => this.#members());
    const http = new CliHttp({ endpoints: [last?.http ?? ''], timeoutMs: 10_000, signal: this.#options.interrupt });
    return () => http;
  }

  get #timing(): readonly string[] {
    const { heartbeatMs, electionTimeoutMs } = this.#options;
    return ['--heartbeat', `${heartbeatMs}ms`, '--election-timeout', `${electionTimeoutMs}ms`];
  }

  #dev(...args: string[]): Promise<unknown> {
    return execute(process.execPath, [this.#options.executable, 'dev', ...args, '--dir', this.#directory]);
  }

  async #members(): Promise<z.infer<typeof membersSchema>['items']> {
    return membersSchema.parse(await this.#request('GET', '/v1/members')).items;
  }

  /** Sends a request to a member, and skips nodes that were removed. */
  async #request(method: 'GET' | 'POST' | 'DELETE', path: string, body?: unknown): Promise<unknown> {
    for (const endpoint of this.endpoints) {
      const http = new CliHttp({ endpoints: [endpoint], timeoutMs: 10_000, signal: this.#options.interrupt });
      const status = await http.request('GET', '/v1/status').then(
        (answer) => statusSchema.parse(answer),
        () => undefined,
      );
      if (status === undefined || status.removed || status.leader === null) continue;
      return http.request(method, path, body === undefined ? {} : { body });
    }
    throw new CliError(exitCodes.unavailable, 'no member of the cluster answers');
  }

  /** Asks until the probe neither fails nor returns false. An election may come at any time. */
  async #until<T>(what: string, probe: () => Promise<T | false>): Promise<T> {
    const endMs = performance.now() + changeMs;
    for (;;) {
      const found = await probe().catch((): false => false);
      if (found !== false) return found;
      if (performance.now() > endMs) throw new CliError(exitCodes.timeout, `waited ${changeMs / 1000} s for ${what}`);
      await pause(100, this.#options.interrupt);
      this.#options.interrupt.throwIfAborted();
    }
  }
}
