import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect } from 'chai';
import type { QuorateClient } from '../../../src/quorate.ts';
import { json, until } from '../../support/polling.ts';
import { logTo, makeDirectory, removeDirectory } from '../../support/processes/daemon-logs.ts';
import { freePorts } from '../../support/processes/ports.ts';
import { startPython } from '../../support/processes/python.ts';
import { judged } from '../../support/judged-build.ts';

/** One real node of the judged build, with default settings, and the programs that a test starts beside it. */
export class Stage {
  readonly folder = makeDirectory();
  readonly url: string;
  readonly client: QuorateClient;
  readonly library: Awaited<ReturnType<typeof judged.library>>;
  readonly #ports: readonly string[];
  readonly #workers: ChildProcess[] = [];
  #dataDir = join(this.folder, 'cluster', 'node-1');
  #node: ChildProcess | undefined;

  private constructor(port: number, library: Stage['library']) {
    this.url = `http://127.0.0.1:${port}`;
    this.#ports = [`--http-port=${port}`, `--peer-port=${port + 1}`];
    this.library = library;
    this.client = library.createClient({ endpoints: [this.url] });
  }

  static async up(): Promise<Stage> {
    const stage = new Stage(await freePorts(2), await judged.library());
    await judged.run('cluster', 'init', '--nodes=1', `--dir=${join(stage.folder, 'cluster')}`, ...stage.#ports);
    await stage.#start();
    return stage;
  }

  /** Writes a file, and returns its path. */
  file(name: string, content: string | Uint8Array): string {
    writeFileSync(join(this.folder, name), content);
    return join(this.folder, name);
  }

  command(...args: readonly string[]): Promise<string> {
    return judged.runIn({ cwd: this.folder }, `--endpoints=${this.url}`, ...args);
  }

  /** Runs a program that has `client`, and `given` as JSON. Returns what it prints as JSON. */
  async python<Printed>(program: string, given: unknown): Promise<Printed> {
    const child = this.#python(`from quorate import Client\nclient = Client()\ngiven = json.load(sys.stdin)\n${program}`);
    child.stdin.end(JSON.stringify(given));
    const [printed, errors, [code]] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'exit')]);
    expect(code, errors).to.equal(0);
    return JSON.parse(printed);
  }

  /** Starts a worker of Python with these handlers. */
  pythonWorker(handlers: string): void {
    const child = this.#python(`from quorate import Worker\nworker = Worker(concurrency=4)\n${handlers}\nworker.run()`);
    child.stderr.resume();
    this.#workers.push(child);
  }

  shellWorker(type: string, command: string): void {
    const args = [`--endpoints=${this.url}`, 'agent', 'run', `--id=${type}`, `--types=${type}`, '--concurrency=2', `--exec=${command}`];
    this.#workers.push(spawn(process.execPath, [judged.executable, ...args], { cwd: this.folder, stdio: logTo(this.folder, type) }));
  }

  async stopWorkers(): Promise<void> {
    await Promise.all(this.#workers.splice(0).map((worker) => end(worker, 'SIGTERM')));
  }

  async restart(): Promise<void> {
    await end(this.#node, 'SIGKILL');
    await this.#start();
  }

  /** Replaces the node by one that is restored from a plain backup. */
  async restoreBackup(): Promise<void> {
    await this.command('snapshot', 'save', 'backup');
    await end(this.#node, 'SIGKILL');
    this.#dataDir = join(this.folder, 'restored');
    await judged.runIn({ cwd: this.folder }, 'snapshot', 'restore', 'backup', `--data-dir=${this.#dataDir}`, ...this.#ports);
    await this.#start();
  }

  async down(): Promise<void> {
    this.client.close();
    await Promise.all([...this.#workers, this.#node].map((child) => end(child, 'SIGKILL')));
    removeDirectory(this.folder);
  }

  #python(program: string) {
    return startPython(`import json, sys\n${program}`, { QUORATE_ENDPOINTS: this.url, FOLDER: this.folder }, join(judged.root, 'sdk'));
  }

  async #start(): Promise<void> {
    this.#node = spawn(process.execPath, [judged.executable, 'start', `--data-dir=${this.#dataDir}`], {
      stdio: logTo(this.folder, 'node'),
    });
    await until('the node to serve', async () => (await json(`${this.url}/v1/tasks?limit=1`))?.['items']);
  }
}

async function end(child: ChildProcess | undefined, signal: NodeJS.Signals): Promise<void> {
  if (child?.kill(signal) === true) await once(child, 'exit');
}
