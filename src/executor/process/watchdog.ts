import { type ChildProcess, spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import type { ClientOptions } from '../../client/types.ts';
import type { ProcessFamily } from './process-family.ts';

/** All that the reaper needs to tell the cluster that a worker has died. */
export interface CrashNotice {
  readonly client: Pick<ClientOptions, 'endpoints' | 'context' | 'token' | 'tls' | 'learnVoters'>;
  readonly agent: string;
  readonly registrations: readonly { readonly generation: number; readonly cell: number | undefined }[];
}

/**
 * Each line of its input lists the families that run, or has the notice after a `!`. At the end of the input, it gives
 * the last of each to the reaper. The notice has a token, so it goes only through pipes. If an upgrade has removed the
 * reaper, the script kills at least the leaders' groups.
 */
const script = `left= notice=
while read -r line; do case $line in !*) notice=\${line#?};; *) left=$line;; esac; done
[ -z "$left$notice" ] || printf %s "$notice" | "$NODE" "$REAPER" $left || for each in $left; do kill -9 "-\${each%:*}"; done`;

/**
 * Ends the commands of this process if it is killed and can't do so itself. Otherwise they would go on while other
 * agents run the same tasks. A shell holds the other end of a pipe, which ends with this process.
 */
class Watchdog {
  readonly #families = new Set<ProcessFamily>();
  #shell: ChildProcess | undefined;
  #notice = '';

  /** Sets what the cluster is told once the commands have ended. Undefined: nothing. */
  setNotice(notice: CrashNotice | undefined): void {
    this.#notice = notice === undefined ? '' : Buffer.from(JSON.stringify(notice)).toString('base64');
    if (this.#shell !== undefined) this.#shell.stdin?.write(`!${this.#notice}\n`);
    else if (notice !== undefined) this.#tell();
  }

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
    shell.stdin?.write(`!${this.#notice}\n`);
    shell.unref();
    return shell;
  }
}

export const watchdog = new Watchdog();
