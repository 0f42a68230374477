import { type ChildProcess, spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import type { ProcessFamily } from './process-family.ts';

/**
 * Each line of its input lists the families that run. At the end of the input, it has those of the last line killed.
 * If an upgrade has removed the reaper, it kills at least their leaders' groups.
 */
const script = `while read -r line; do left=$line; done
[ -z "$left" ] || "$NODE" "$REAPER" $left || for each in $left; do kill -9 "-\${each%:*}"; done`;

/**
 * Ends the commands of this process if it is killed and can't do so itself. Otherwise they would go on while other
 * agents run the same tasks. A shell holds the other end of a pipe, which ends with this process.
 */
export class Watchdog {
  readonly #families = new Set<ProcessFamily>();
  #shell: ChildProcess | undefined;

  watch(family: ProcessFamily): void {
    this.#families.add(family);
    this.#tell();
  }

  forget(family: ProcessFamily): void {
    this.#families.delete(family);
    this.#tell();
  }

  #tell(): void {
    this.#shell ??= this.#start();
    this.#shell.stdin?.write(`${[...this.#families].map(({ leader, mark }) => `${leader}:${mark}`).join(' ')}\n`);
  }

  #start(): ChildProcess {
    // Not as arguments: a person who kills the worker by a pattern of its command line would hit the shell too.
    const env = { ...process.env, NODE: process.execPath, REAPER: fileURLToPath(new URL('./reaper.js', import.meta.url)) };
    const shell: ChildProcess = spawn('/bin/sh', ['-c', script], { cwd: '/', env, detached: true, stdio: ['pipe', 'ignore', 'ignore'] });
    // Without the shell the commands still run, and the next change starts another.
    for (const event of ['error', 'exit']) shell.on(event, () => (this.#shell = undefined));
    shell.stdin?.on('error', () => {});
    shell.unref();
    return shell;
  }
}
