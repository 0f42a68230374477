import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { checkAnswers, expectDescribed } from '../api/described.ts';
import { logTo, makeDirectory, removeDirectory } from './daemon-logs.ts';
import { executable } from './executable.ts';

/** Daemons in one directory that a test starts one by one, each with flags or a script of its own. */
export class Daemons {
  readonly directory = makeDirectory();
  readonly #running = new Map<string, ChildProcess>();

  start(name: string, flags: readonly string[], script = executable): void {
    checkAnswers();
    const args = [script, 'start', '--data-dir', join(this.directory, name), ...flags];
    this.#running.set(name, spawn(process.execPath, args, { stdio: logTo(this.directory, name) }));
  }

  /** Resolves when their processes have ended. */
  async kill(...names: string[]): Promise<void> {
    const killed = names.flatMap((name) => this.#running.get(name) ?? []).filter((child) => child.kill('SIGKILL'));
    await Promise.all(killed.map((child) => once(child, 'exit')));
  }

  async down(): Promise<void> {
    await this.kill(...this.#running.keys());
    removeDirectory(this.directory);
    await expectDescribed();
  }
}
