import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';
import { exitOf } from '../../../daemon/bench/loops.ts';
import type { DoorSetting } from './features.ts';

/** A program that uses the cluster, and prints lines. */
export class LineProcess {
  readonly #child: ChildProcessByStdio<Writable, Readable, Readable>;
  readonly #lines: AsyncIterator<string>;
  #errors = '';

  constructor(program: string, args: readonly string[], { url, folder }: DoorSetting, variables: NodeJS.ProcessEnv = {}) {
    this.#child = spawn(program, args, { cwd: folder, env: { ...process.env, QUORATE_ENDPOINTS: url, ...variables } });
    this.#child.stderr.on('data', (text) => (this.#errors = `${this.#errors}${text}`.slice(-2000)));
    this.#lines = createInterface({ input: this.#child.stdout })[Symbol.asyncIterator]();
  }

  /** @throws Error if the program has ended. */
  async line(): Promise<string> {
    const { done, value } = await this.#lines.next();
    if (done === true) throw new Error(`${this.#child.spawnargs.join(' ')} has ended: ${this.#errors}`);
    return value;
  }

  /** Writes a line of JSON, and returns the next line. */
  ask(request: object): Promise<string> {
    this.#child.stdin.write(`${JSON.stringify(request)}\n`);
    return this.line();
  }

  async end(): Promise<void> {
    this.#child.kill('SIGKILL');
    await exitOf(this.#child);
  }
}
