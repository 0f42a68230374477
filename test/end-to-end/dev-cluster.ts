import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { parse, stringify } from 'smol-toml';
import { expectDescribed } from '../api/described.ts';
import { runWith } from '../daemon/run.ts';
import { logTo, makeDirectory, removeDirectory } from './daemon-logs.ts';
import { exitCodes } from '../../daemon/cli/errors.ts';
import { freeRange } from '../../daemon/node/addresses.ts';
import { codeOf } from '../../src/core/errors.ts';
import { json, served, until } from './polling.ts';

export { json, served, until };

const execute = promisify(execFile);
export const executable = fileURLToPath(new URL('../../../bin/quorate.js', import.meta.url));

/** Flags with which a stall of 2 s causes no election. A leader that is killed is still replaced at once. */
export const steady = ['--election-timeout', '3s'];

export interface Outcome {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** Runs the real executable to its end. */
export async function quorate(...args: string[]): Promise<Outcome> {
  try {
    const { stdout, stderr } = await execute(process.execPath, [executable, ...args], { env: { ...process.env, NO_COLOR: '1' } });
    return { code: 0, stdout, stderr };
  } catch (error) {
    const { code, stdout, stderr } = error as { code: number; stdout: string; stderr: string };
    return { code, stdout, stderr };
  }
}

/** Runs a command line inside this process, which saves the start of the executable. Its daemons are real processes. */
export async function inProcess(...args: string[]): Promise<Outcome> {
  const { code, out, err } = await runWith({ executable }, ...args);
  return { code, stdout: out, stderr: err };
}

/** Like `until`, for a probe that costs more than a request. */
export const untilSlowly = <T>(what: string, probe: () => Promise<T | undefined>): Promise<T> =>
  until(what, async () => (await probe()) ?? new Promise<undefined>((resolve) => setTimeout(() => resolve(undefined), 300)));

/** The first of `size` free ports. Test processes that run side by side get different ones. */
export async function freePorts(size: number): Promise<number> {
  const worker = Number(process.env['MOCHA_WORKER_ID'] ?? 0);
  for (;;) {
    const first = await freeRange(size);
    const blocks = [first, first + size - 1].map((port) => Math.floor(port / 1000) % 2);
    if (blocks.every((block) => block === worker % 2)) return first;
  }
}

export const posting = (body: unknown): RequestInit => ({
  method: 'POST',
  headers: { 'content-type': 'application/json' },
  body: JSON.stringify(body),
});

export const post = (url: string, body: unknown): Promise<Record<string, unknown> | undefined> => json(url, posting(body));

/** Like `served`, for a command line. */
export const servedCommand = (...args: string[]): Promise<Outcome> =>
  untilSlowly(`\`${args.join(' ')}\` to be served`, async () => {
    const outcome = await inProcess(...args);
    return outcome.code === exitCodes.unavailable || outcome.code === exitCodes.timeout ? undefined : outcome;
  });

/** Codes of errors that pass with an election. */
export const passing: ReadonlySet<unknown> = new Set(['no_quorum', 'no_leader', 'outcome_unknown']);

/** The same for a call of the library. Also, no vote is opened until the node hears a quorum. */
export const servedCall = <T>(call: () => Promise<T>): Promise<T> =>
  until('a call to be served', () =>
    call().catch((error: unknown) => {
      if (passing.has(codeOf(error))) return undefined;
      throw error;
    }),
  );

/** Resolves when the node has acknowledged the write. */
export async function putKey(endpoint: string | undefined, key: string, value: string): Promise<void> {
  const answer = await served(`${endpoint}/v1/kv/${key}`, { method: 'PUT', body: JSON.stringify({ value }) });
  if (answer['version'] === undefined) throw new Error(`${key} was not written: ${JSON.stringify(answer)}`);
}

/** A cluster of real processes on loopback, started and stopped by the `dev` commands. */
export class DevCluster {
  readonly directory: string;
  readonly endpoints: readonly string[];
  readonly #joined: ChildProcess[] = [];

  private constructor(directory: string, endpoints: readonly string[]) {
    this.directory = directory;
    this.endpoints = endpoints;
  }

  static up(nodes: number, ...flags: string[]): Promise<DevCluster> {
    return DevCluster.withKeys({}, nodes, ...flags);
  }

  /** A cluster with these keys in the node.toml of each node. */
  static async withKeys(keys: Readonly<Record<string, string>>, nodes: number, ...flags: string[]): Promise<DevCluster> {
    const directory = makeDirectory();
    const first = await freePorts(2 * nodes);
    const ports = ['--http-port', String(first), '--peer-port', String(first + nodes)];
    if (Object.keys(keys).length > 0) {
      await inProcess('cluster', 'init', '--nodes', String(nodes), '--dir', directory, ...ports);
      for (let node = 1; node <= nodes; node++) {
        const path = join(directory, `node-${node}`, 'node.toml');
        writeFileSync(path, stringify({ ...parse(readFileSync(path, 'utf8')), ...keys }));
      }
    }
    const up = await inProcess('dev', 'up', '--nodes', String(nodes), '--dir', directory, ...ports, '--detach', ...flags);
    if (up.code !== 0) throw new Error(`dev up failed: ${up.stderr}`);
    return new DevCluster(
      directory,
      Array.from({ length: nodes }, (_, i) => `http://127.0.0.1:${first + i}`),
    );
  }

  dev(command: string, node: number): Promise<Outcome> {
    return inProcess('dev', command, String(node), '--dir', this.directory);
  }

  pid(node: number): number {
    const { nodes } = JSON.parse(readFileSync(join(this.directory, 'dev.json'), 'utf8')) as { nodes: { pid: number }[] };
    return nodes[node - 1]?.pid ?? 0;
  }

  /** The last lines of a node's log, to explain a failure. */
  logEnd(node: number): string {
    return readFileSync(join(this.directory, `node-${node}`, 'log'), 'utf8')
      .split('\n')
      .slice(-6)
      .join('\n');
  }

  /** Starts a node that joins through this member. Returns its endpoint. */
  async join(name: string, base: string, ...flags: string[]): Promise<string> {
    const token = await servedCommand('--endpoints', base, 'member', 'token');
    if (token.code !== 0) throw new Error(`no token: ${token.stderr}`);
    const port = await freePorts(2);
    const ports = ['--http-port', String(port), '--peer-port', String(port + 1)];
    const args = ['start', '--data-dir', join(this.directory, name), '--join', base, '--token', token.stdout.trim(), ...ports, ...flags];
    this.#joined.push(spawn(process.execPath, [executable, ...args], { stdio: logTo(this.directory, name) }));
    return `http://127.0.0.1:${port}`;
  }

  /** Waits until the node at this endpoint knows the named member as a voter. */
  async votes(name: string, endpoint: string): Promise<void> {
    await until(`${name} to become a voter`, async () => {
      const members = ((await json(`${endpoint}/v1/status`))?.['members'] ?? []) as { name: string; voter: boolean }[];
      return members.some((member) => member.name === name && member.voter) ? true : undefined;
    });
  }

  /** Number (from 1) of the leader, as the other nodes report it. */
  leader(): Promise<number> {
    return until('a leader', async () => {
      for (const endpoint of this.endpoints) {
        const status = await json(`${endpoint}/v1/status`);
        const leader = status?.['leader'] as { http: string } | null | undefined;
        const at = this.endpoints.indexOf(leader?.http ?? '');
        if (at < 0) continue;
        const own = await json(`${this.endpoints[at]}/v1/status`);
        if (own?.['role'] === 'leader') return at + 1;
      }
      return undefined;
    });
  }

  /** Kills the nodes that `join` has started. */
  killJoined(): void {
    for (const child of this.#joined) child.kill('SIGKILL');
  }

  async down(): Promise<void> {
    this.killJoined();
    await inProcess('dev', 'down', '--dir', this.directory);
    removeDirectory(this.directory);
    await expectDescribed();
  }
}
