import { type ChildProcess, spawn } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse, stringify } from 'smol-toml';
import type { Build } from '../build.ts';
import { checkAnswers, expectDescribed } from '../api/described.ts';
import { json, until } from '../polling.ts';
import { logTo, makeDirectory, removeDirectory } from './daemon-logs.ts';
import { executable, inProcess, type Outcome, servedCommand } from './executable.ts';
import { freePorts } from './ports.ts';

/** Flags with which a stall of 2 s causes no election. A leader that is killed is still replaced at once. */
export const steady = ['--election-timeout', '3s'];

/** A cluster of real processes on loopback, started and stopped by the `dev` commands. */
export class ProcessCluster {
  readonly directory: string;
  readonly endpoints: readonly string[];
  readonly #joined: ChildProcess[] = [];

  private constructor(directory: string, endpoints: readonly string[]) {
    this.directory = directory;
    this.endpoints = endpoints;
  }

  static up(nodes: number, ...flags: string[]): Promise<ProcessCluster> {
    return ProcessCluster.withKeys({}, nodes, ...flags);
  }

  /** A cluster of another build, such as a release. Its answers are not compared with its `/openapi.json`. */
  static async of(build: Build, nodes: number, ...flags: string[]): Promise<ProcessCluster> {
    const directory = makeDirectory();
    return new ProcessCluster(directory, await build.createCluster(directory, nodes, ...flags));
  }

  /** A cluster with these keys in the node.toml of each node. */
  static async withKeys(keys: Readonly<Record<string, string>>, nodes: number, ...flags: string[]): Promise<ProcessCluster> {
    checkAnswers();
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
    return new ProcessCluster(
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
