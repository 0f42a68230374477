import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';

/**
 * Tells a signal to this process alone from one to its whole group, as a terminal sends it. Node.js doesn't show a
 * signal's sender. So a shell in the same group prints the signals that it gets, and an empty line for each question.
 */
export class GroupSignals {
  readonly #shell: ChildProcessByStdio<Writable, Readable, null>;
  readonly #lines: AsyncIterator<string, unknown>;
  readonly #seen = new Set<string>();
  /** The last question. Each waits for the one before it. */
  #asked: Promise<unknown>;

  constructor(signals: readonly NodeJS.Signals[]) {
    const traps = signals.map((signal) => `trap 'echo ${signal}; trapped=1' ${signal.slice('SIG'.length)}`);
    const loop = 'while trapped=; do if read -r question; then echo; elif [ -z "$trapped" ]; then exit; fi; done';
    this.#shell = spawn('/bin/sh', ['-c', [...traps, loop].join('\n')], { cwd: '/', env: {}, stdio: ['pipe', 'pipe', 'ignore'] });
    this.#shell.on('error', () => {}).stdin.on('error', () => {});
    this.#lines = createInterface({ input: this.#shell.stdout })[Symbol.asyncIterator]();
    this.#asked = this.#catchUp();
  }

  /** Resolves once the shell notices signals. */
  async ready(): Promise<void> {
    await this.#asked;
  }

  /** Whether the whole group has got this signal since the last such question. */
  hasGot(signal: NodeJS.Signals): Promise<boolean> {
    const answer = this.#asked.then(() => this.#catchUp()).then(() => this.#seen.delete(signal));
    this.#asked = answer;
    return answer;
  }

  close(): void {
    this.#shell.kill('SIGKILL');
  }

  async #catchUp(): Promise<void> {
    this.#shell.stdin.write('\n');
    for (let line = await this.#lines.next(); line.done !== true && line.value !== ''; line = await this.#lines.next())
      this.#seen.add(line.value);
  }
}
