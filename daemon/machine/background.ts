import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createReadStream } from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import * as z from 'zod';
import { defined } from '../../src/core/assert.ts';
import type { Environment } from '../../src/core/environment.ts';
import { holdsFiles, signalIfThere, startOf, stillRuns } from '../../src/process/process-list.ts';
import { interrupted } from '../cli/errors.ts';
import { pause } from '../cli/http.ts';
import { limitLog, logVariable } from '../cli/log-limit.ts';
import { readRecord, writeRecord } from './home.ts';
import { installationSchema, presentInstallation } from './installation.ts';

const recordSchema = z.object({ pid: z.int().positive(), start: z.string().optional(), installation: installationSchema.optional() });

export const pollMs = 50;

/** A run of this program that outlasts its terminal. Its folder has its log and the record of its process. */
export class Background {
  readonly log: string;
  readonly #record: string;
  /** The length of the log when this object started the process. */
  #logStart = 0;
  #exitCode: number | undefined;

  constructor(folder: string) {
    this.log = join(folder, 'log');
    this.#record = join(folder, 'process.json');
  }

  /** Undefined unless it runs. */
  async running(): Promise<z.infer<typeof recordSchema> | undefined> {
    const record = await readRecord(this.#record, recordSchema);
    return record !== undefined && stillRuns(record, this.#record) ? record : undefined;
  }

  async pid(): Promise<number | undefined> {
    return (await this.running())?.pid;
  }

  /** Known only if this object started the process, and it has ended. */
  get exitCode(): number | undefined {
    return this.#exitCode;
  }

  async start(executable: string, args: readonly string[], cwd: string, given: Environment): Promise<void> {
    const installation = await presentInstallation(executable);
    const env = { ...given, [logVariable]: this.log };
    limitLog(this.log);
    await using log = await open(this.log, 'a', 0o600);
    this.#logStart = (await log.stat()).size;
    const child = spawn(process.execPath, [executable, ...args], { cwd, env, detached: true, stdio: ['ignore', log.fd, log.fd] });
    child.once('exit', (code) => (this.#exitCode = code ?? undefined));
    await once(child, 'spawn');
    child.unref();
    const pid = defined(child.pid, 'a process that has started has a pid');
    await writeRecord(this.#record, { pid, start: startOf(pid), installation }).catch((error: unknown) => {
      // No command could find it again.
      child.kill('SIGKILL');
      throw error;
    });
  }

  /** Returns false if it wasn't running. The program ends itself by force if it can't stop in time. */
  async stop(signal?: AbortSignal): Promise<boolean> {
    const pid = await this.pid();
    if (pid === undefined) return false;
    signalIfThere(pid, 'SIGTERM');
    // A frozen process handles no signal.
    signalIfThere(pid, 'SIGCONT');
    while (holdsFiles(pid)) {
      if (signal?.aborted === true) throw interrupted(`process ${pid} is still stopping`);
      await pause(pollMs, signal);
    }
    return true;
  }

  /** The lines of the log since the start. */
  async output(): Promise<readonly string[]> {
    return (await text(createReadStream(this.log, { start: this.#logStart }))).split('\n').slice(0, -1);
  }

  /** The message with which it has ended. */
  async lastWords(): Promise<string> {
    return (await this.output()).at(-1)?.replace(/^quorate: /, '') ?? 'it has ended without a message';
  }
}
