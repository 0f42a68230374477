import { spawn } from 'node:child_process';
import { existsSync, readFileSync, realpathSync, renameSync, writeFileSync } from 'node:fs';
import { open, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import * as z from 'zod';
import { messageOf } from '../../src/core/errors.ts';
import { counted } from '../../src/core/text.ts';
import type { Genesis } from '../../src/index.ts';
import { countByRegion, textOfByRegion, totalOf } from '../../src/placement/layout.ts';
import { factsOf, holdsFiles, isOfThisBoot, signalIfThere } from '../../src/process/process-list.ts';
import { type Status, statusSchema } from '../cli/answers/status.ts';
import { CliError, exitCodes, interrupted, usageError } from '../cli/errors.ts';
import { makeDirectory } from '../cli/files.ts';
import { CliHttp, pause } from '../cli/http.ts';
import { logVariable } from '../cli/log-limit.ts';
import { adminTokenFile, readToken } from '../cli/operator-token.ts';
import type { RegionPlan } from '../cli/regions.ts';
import { withoutSettings } from '../cli/settings.ts';
import { checkFree } from '../node/addresses.ts';
import { chaosCuts, faultsFile, faultsOf, parsePartition } from '../node/faults/link-faults.ts';

const recordSchema = z.strictObject({
  nodes: z.array(z.strictObject({ name: z.string(), pid: z.int().positive(), http: z.string() })),
  /** Arguments of every node, for `restart`. */
  startFlags: z.array(z.string()),
  /** Settings of every node that are no arguments, because all users can read those. */
  variables: z.record(z.string(), z.string()).optional(),
});

type DevRecord = z.infer<typeof recordSchema>;
type DevNode = DevRecord['nodes'][number];

/** Time that a daemon has to stop before it is killed. */
const stopMs = 10_000;
/** Includes elections. A machine under load needs most of it. */
const readyMs = 60_000;
const pollMs = 100;

export interface UpOptions {
  /** If absent, those of an existing cluster, else 3. */
  readonly nodes: number | undefined;
  /** If absent, those of an existing cluster, else 1. */
  readonly cells?: number | undefined;
  /** Ports given by the user. An existing cluster keeps its own. */
  readonly httpPort: number | undefined;
  readonly peerPort: number | undefined;
  readonly guardMembership: boolean | undefined;
  /** In place of `nodes`. If absent, those of an existing cluster, else none. */
  readonly regions?: RegionPlan | undefined;
  /** The round trip between two regions. */
  readonly rttMs?: number | undefined;
  readonly startFlags: readonly string[];
  readonly notifyUrl?: string | undefined;
  /** Whether the daemons outlive this process. */
  readonly detach: boolean;
}

export interface NodeRow {
  readonly name: string;
  readonly http: string;
  readonly process: string;
  readonly pid?: number;
  readonly role?: string | undefined;
  readonly term?: number | undefined;
}

/**
 * A cluster for development: daemons on this machine as separate processes. `dev.json` in the cluster's directory
 * records them, so that another process can stop them. A recorded pid counts only while its command line contains the
 * node's directory, because pids are reused.
 */
export class DevCluster {
  readonly #directory: string;
  readonly #executable: string;
  readonly #interrupt: AbortSignal;
  /** Whether the daemons run without this process. Always true for a cluster that another process started. */
  #isDetached = true;

  constructor(directory: string, executable: string, interrupt: AbortSignal) {
    this.#directory = realOf(resolve(directory));
    this.#executable = executable;
    this.#interrupt = interrupt;
  }

  /** Starts all nodes and waits until a leader serves. If that fails, stops them again. */
  async up(options: UpOptions): Promise<readonly Status[]> {
    const running = (await this.#record())?.nodes.filter((node) => this.#isAlive(node)) ?? [];
    if (running.length > 0)
      throw new CliError(
        exitCodes.conflict,
        `a cluster already runs in ${this.#directory}`,
        '`quorate dev restart NODE` starts a stopped node, `quorate dev down` stops all',
      );
    const cells = await this.#cells(await this.#genesis(options), options.cells);
    const members = cells.flatMap((genesis) => genesis.members);
    await checkFree(members.flatMap(({ http, peer }) => [new URL(http).host, peer]));
    const delay = options.rttMs === undefined ? [] : ['--dev-rtt', `${options.rttMs}ms`];
    const isOpen = process.env['QUORATE_INSECURE_OPEN'];
    const record: DevRecord = {
      nodes: [],
      startFlags: [...options.startFlags, ...delay, ...(isOpen ? ['--insecure-open', isOpen] : [])],
      ...(options.notifyUrl !== undefined && { variables: { QUORATE_NOTIFY_URL: options.notifyUrl } }),
    };
    this.#isDetached = options.detach;
    await this.#setFaults(members.map(({ name }) => name));
    try {
      for (const member of members) {
        record.nodes.push({ name: member.name, pid: await this.#spawn(member.name, record), http: member.http });
        this.#write(record);
      }
      const statuses: Status[] = [];
      for (const cell of cells)
        statuses.push(...(await this.#ready(record.nodes.filter((node) => cell.members.some(({ name }) => name === node.name)))));
      return statuses;
    } catch (error) {
      await this.down();
      throw error;
    }
  }

  /** Resolves when `dev down` has stopped the cluster or this process is interrupted. */
  async untilDown(): Promise<void> {
    while (!this.#interrupt.aborted && existsSync(this.#recordPath)) await pause(500, this.#interrupt);
  }

  /** Stops all nodes and returns how many were running. Kills a node that takes too long. */
  async down(): Promise<number> {
    const running = (await this.#record())?.nodes.filter((node) => this.#isAlive(node)) ?? [];
    for (const node of running) {
      signalIfThere(node.pid, 'SIGTERM');
      // A paused process doesn't handle SIGTERM.
      signalIfThere(node.pid, 'SIGCONT');
    }
    await this.#gone(running, stopMs);
    for (const node of running) if (this.#isAlive(node)) signalIfThere(node.pid, 'SIGKILL');
    await this.#gone(running, stopMs);
    await rm(this.#recordPath, { force: true });
    return running.length;
  }

  /** Every node with its process and, if it answers, its role. */
  async nodes(): Promise<readonly NodeRow[]> {
    const { record } = await this.#node(1);
    return await Promise.all(
      record.nodes.map(async (node) => {
        const { name, http, pid } = node;
        if (!this.#isAlive(node)) return { name, http, process: 'stopped' };
        const { role, term } = (await this.#status(node)) ?? {};
        return { name, http, process: factsOf(pid)?.isFrozen === true ? 'paused' : 'running', pid, role, term };
      }),
    );
  }

  /** Path of a node's log. A restarted node appends to it. */
  async logOf(number: number): Promise<string> {
    return this.#logPath((await this.#node(number)).node.name);
  }

  async kill(number: number): Promise<string> {
    const node = await this.#running(number);
    signalIfThere(node.pid, 'SIGKILL');
    await this.#gone([node], stopMs);
    return node.name;
  }

  async signal(number: number, signal: 'SIGSTOP' | 'SIGCONT'): Promise<string> {
    const node = await this.#running(number);
    signalIfThere(node.pid, signal);
    return node.name;
  }

  /**
   * Cuts exactly the links of `text` (see `parsePartition`), or restores all links without it. Returns the names of the
   * nodes.
   */
  async partition(text: string | undefined): Promise<readonly string[]> {
    const record = await this.#record();
    if (record === undefined) {
      const commands = (text === undefined ? ['quorate chaos stop'] : chaosCuts(text)).map((line) => `\`${line}\``).join(' and ');
      const next = `on nodes that were started with --allow-chaos true, use ${commands}; or start a cluster with \`quorate dev up\``;
      throw new CliError(exitCodes.notFound, `no cluster of \`quorate dev up\` runs in ${this.#directory}`, next);
    }
    const names = record.nodes.map(({ name }) => name);
    await this.#setFaults(names, text);
    return names;
  }

  /** Stops the node if it runs, starts it, also with another release, and waits until it answers. */
  async restart(number: number, executable = this.#executable): Promise<string> {
    const { record, node } = await this.#node(number);
    if (this.#isAlive(node)) {
      signalIfThere(node.pid, 'SIGTERM');
      signalIfThere(node.pid, 'SIGCONT');
      await this.#gone([node], stopMs);
      if (this.#isAlive(node)) signalIfThere(node.pid, 'SIGKILL');
      await this.#gone([node], stopMs);
    }
    const started = { ...node, pid: await this.#spawn(node.name, record, executable) };
    this.#note(started);
    const endMs = performance.now() + readyMs;
    while ((await this.#status(started)) === undefined) await this.#nextPoll([started], endMs);
    return node.name;
  }

  async #setFaults(names: readonly string[], text?: string): Promise<void> {
    const faults = faultsOf(names, text === undefined ? () => false : parsePartition(text, names.length));
    for (const [name, lost] of faults) {
      const path = join(this.#directory, name, faultsFile);
      if (text === undefined) await rm(path, { force: true });
      else await writeFile(`${path}.new`, JSON.stringify(lost)).then(() => rename(`${path}.new`, path));
    }
  }

  async #ready(nodes: readonly DevNode[]): Promise<readonly Status[]> {
    const endMs = performance.now() + readyMs;
    for (;;) {
      const found = await Promise.all(nodes.map(async (node) => ({ node, status: await this.#status(node) })));
      // A founder that was removed from the cluster never hears a leader.
      const members = found.filter(({ status }) => status?.removed !== true);
      const statuses = members.flatMap(({ status }) => (status === undefined || status.leader === null ? [] : [status]));
      const leader = statuses.find((status) => status.role === 'leader');
      if (
        statuses.length === members.length &&
        leader !== undefined &&
        // A founder that missed the first election counts only once the others have taken it in.
        statuses.every(({ term, lost }) => term === leader.term && lost === null) &&
        (await this.#serves(members.map(({ node }) => node)))
      ) {
        return statuses;
      }
      await this.#nextPoll(nodes, endMs);
    }
  }

  /** Whether a linearizable read succeeds, which needs a leader that has committed in its term. */
  async #serves(nodes: readonly DevNode[]): Promise<boolean> {
    try {
      await this.#http(nodes).request('GET', '/v1/members', { query: { consistency: 'linearizable' } });
      return true;
    } catch {
      return false;
    }
  }

  async #nextPoll(nodes: readonly DevNode[], endMs: number): Promise<void> {
    await pause(pollMs, this.#interrupt);
    if (this.#interrupt.aborted) throw interrupted();
    const dead = nodes.find((node) => !this.#isAlive(node));
    if (dead !== undefined)
      throw new CliError(exitCodes.error, `${dead.name} ended: ${await this.#lastWords(dead.name)}`, `see ${this.#logPath(dead.name)}`);
    if (performance.now() > endMs) {
      throw new CliError(
        exitCodes.unavailable,
        `the nodes were not ready within ${readyMs / 1000} s`,
        `see the logs in ${this.#directory}/node-*/log`,
      );
    }
  }

  async #status(node: DevNode): Promise<Status | undefined> {
    try {
      return statusSchema.parse(await this.#http([node]).request('GET', '/v1/status'));
    } catch {
      return undefined;
    }
  }

  #http(nodes: readonly DevNode[]): CliHttp {
    const tokenFile = join(this.#directory, adminTokenFile);
    const token = existsSync(tokenFile) ? readToken(tokenFile) : undefined;
    return new CliHttp({ endpoints: nodes.map(({ http }) => http), token, timeoutMs: 1_000 * nodes.length, signal: this.#interrupt });
  }

  async #lastWords(name: string): Promise<string> {
    const text = await readFile(this.#logPath(name), 'utf8').catch(() => '');
    return text.trimEnd().split('\n').at(-1)?.slice(0, 500) ?? '';
  }

  /** The genesis of each cell, from that of the first. */
  async #cells(first: Genesis, wanted: number | undefined): Promise<readonly Genesis[]> {
    const { genesisFileOf, readGenesis } = await import('../node/genesis.ts');
    const of = first.cell?.of ?? 1;
    if (of !== (wanted ?? of))
      throw new CliError(
        exitCodes.conflict,
        `the cluster in ${this.#directory} has ${counted(of, 'cell')}, not ${wanted}`,
        `use another --dir, or remove ${this.#directory} if its data is not needed`,
      );
    return await Promise.all(Array.from({ length: of }, (_, cell) => readGenesis(join(this.#directory, genesisFileOf(cell)))));
  }

  async #genesis({ nodes, cells, httpPort, peerPort, guardMembership, regions, rttMs }: UpOptions): Promise<Genesis> {
    // Imported here because it loads a whole node, which the other commands don't need.
    const { initCells, readGenesis } = await import('../node/genesis.ts');
    const path = join(this.#directory, 'genesis.json');
    const noRegions = (): CliError =>
      usageError('--rtt is the round trip between regions, and the cluster has none', 'create it with --regions a=3,b=3,c=2');
    if (!existsSync(path)) {
      if (rttMs !== undefined && regions === undefined) throw noRegions();
      const count = regions === undefined ? (nodes ?? 3) : totalOf(regions.nodes);
      const ports = { httpPort: httpPort ?? 7401, peerPort: peerPort ?? 7501 };
      await initCells({ nodes: count, cells, directory: this.#directory, ...ports, guardMembership, regions, isToy: true });
      // The directory often lies in a repository, and has the nodes' keys.
      await writeFile(join(this.#directory, '.gitignore'), '*\n');
    }
    const genesis = await readGenesis(path);
    const remove = `use another --dir, or remove ${this.#directory} if its data is not needed`;
    const found = genesis.layout === undefined ? 'no regions' : `the regions ${textOfByRegion(countByRegion(genesis.members))}`;
    if (regions !== undefined && found !== `the regions ${textOfByRegion(regions.nodes)}`)
      throw new CliError(
        exitCodes.conflict,
        `the cluster in ${this.#directory} has ${found}, not ${textOfByRegion(regions.nodes)}`,
        remove,
      );
    if (rttMs !== undefined && genesis.layout === undefined) throw noRegions();
    const size = genesis.members.length;
    if (nodes !== undefined && size !== nodes)
      throw new CliError(exitCodes.conflict, `the cluster in ${this.#directory} has ${counted(size, 'node')}, not ${nodes}`, remove);
    const [first] = genesis.members;
    const isOther = (wanted: number | undefined, address = ''): boolean => wanted !== undefined && !address.endsWith(`:${wanted}`);
    if (isOther(httpPort, first?.http) || isOther(peerPort, first?.peer)) {
      throw new CliError(
        exitCodes.conflict,
        `${this.#directory} holds a cluster with other ports (${first?.http ?? ''}, ${first?.peer ?? ''})`,
        remove,
      );
    }
    return genesis;
  }

  async #spawn(name: string, { startFlags, variables }: DevRecord, executable = this.#executable): Promise<number> {
    const dataDir = join(this.#directory, name);
    await makeDirectory(dataDir, 0o700);
    await using log = await open(this.#logPath(name), 'a');
    try {
      const args = [
        executable,
        'start',
        '--data-dir',
        dataDir,
        '--dev-faults',
        ...startFlags,
        ...(this.#isDetached ? [] : ['--stop-on-stdin-end']),
      ];
      // Each node has its own process group, so that Ctrl-C reaches only this process, which then stops the nodes. The
      // stdin pipe closes when this process ends, even if it is killed.
      const child = spawn(process.execPath, args, {
        detached: true,
        env: { ...withoutSettings(process.env), ...variables, [logVariable]: this.#logPath(name) },
        stdio: [this.#isDetached ? 'ignore' : 'pipe', log.fd, log.fd],
      });
      await new Promise<void>((onSpawn, onError) => {
        child.once('spawn', onSpawn).once('error', onError);
      });
      child.unref();
      return child.pid ?? 0;
    } catch (error) {
      throw new CliError(exitCodes.error, `cannot start ${name}: ${messageOf(error)}`);
    }
  }

  async #node(number: number): Promise<{ record: DevRecord; node: DevNode }> {
    const record = await this.#record();
    if (record === undefined)
      throw new CliError(exitCodes.notFound, `no cluster runs in ${this.#directory}`, 'start one with `quorate dev up --nodes 3`');
    const node = record.nodes[number - 1];
    if (node === undefined) throw new CliError(exitCodes.notFound, `there is no node ${number}`, `choose 1 to ${record.nodes.length}`);
    return { record, node };
  }

  async #running(number: number): Promise<DevNode> {
    const { node } = await this.#node(number);
    if (!this.#isAlive(node))
      throw new CliError(exitCodes.conflict, `${node.name} is not running`, `start it with \`quorate dev restart ${number}\``);
    return node;
  }

  async #gone(nodes: readonly DevNode[], withinMs: number): Promise<void> {
    const endMs = performance.now() + withinMs;
    while (nodes.some((node) => this.#isAlive(node)) && performance.now() < endMs) await pause(50);
  }

  #isAlive({ name, pid }: DevNode): boolean {
    const { commandLine } = factsOf(pid) ?? {};
    // A dying process has no command line, but after a reboot the pid may also be that of a kernel's thread.
    if (commandLine === undefined || commandLine === '') return holdsFiles(pid) && isOfThisBoot(this.#recordPath);
    return commandLine.includes(` ${join(this.#directory, name)} `);
  }

  #logPath(name: string): string {
    return join(this.#directory, name, 'log');
  }

  get #recordPath(): string {
    return join(this.#directory, 'dev.json');
  }

  async #record(): Promise<DevRecord | undefined> {
    const text = await readFile(this.#recordPath, 'utf8').catch(() => undefined);
    if (text === undefined) return undefined;
    try {
      return recordSchema.parse(JSON.parse(text));
    } catch (error) {
      throw new CliError(exitCodes.error, `${this.#recordPath} is not valid`, 'stop the daemons by hand and remove the file', {
        cause: error,
      });
    }
  }

  /** Reads the record again and writes it in one go: other commands may be restarting other nodes. */
  #note(started: DevNode): void {
    const { nodes, ...rest } = recordSchema.parse(JSON.parse(readFileSync(this.#recordPath, 'utf8')));
    this.#write({ ...rest, nodes: nodes.map((node) => (node.name === started.name ? started : node)) });
  }

  #write(record: DevRecord): void {
    const path = `${this.#recordPath}.${process.pid}`;
    writeFileSync(path, `${JSON.stringify(record, undefined, 2)}\n`, { mode: 0o600 });
    renameSync(path, this.#recordPath);
  }
}

/** The path without symbolic links, so that a directory has one name. Its end need not exist yet. */
const realOf = (path: string): string => (existsSync(path) ? realpathSync(path) : join(realOf(dirname(path)), basename(path)));
