import { lstatSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname } from 'node:path';
import * as z from 'zod';
import type { WorkerTask } from '../../client/index.ts';
import type { Environment } from '../../core/environment.ts';
import { codeOf, messageOf } from '../../core/errors.ts';
import { decoded } from '../../core/text-encoding.ts';
import { temporaryPath } from '../../process/temporary-files.ts';
import { readUntrusted } from '../../process/untrusted-files.ts';
import { unavailable } from './unavailable.ts';

/** Time between two looks at the usage of a running command. */
const lookMs = 1000;
/** Far more than four units need. */
const maxUsageBytes = 4096;

const usageSchema = z.record(z.string(), z.number());

/**
 * The files that the command of one attempt shares with its worker: the prompt and the predecessors' results, which may
 * be too long for a variable, and its usage. A plain task needs no disk, because no file exists unless it is used.
 */
export class TaskFiles {
  /** Variables for the command. They hide those that the worker has itself. */
  readonly env: Environment;
  readonly #task: WorkerTask;
  readonly #afterFile: string | undefined;
  readonly #promptFile: string | undefined;
  readonly #usageFile: string;
  readonly #timer: NodeJS.Timeout;

  /** @throws WorkerUnavailableError if the folder for temporary files is full or gone. */
  constructor(task: WorkerTask, folder = tmpdir(), prompt?: string) {
    const stem = temporaryPath('task', folder);
    this.#task = task;
    this.#usageFile = `${stem}-usage.json`;
    this.#afterFile = task.after.length === 0 ? undefined : `${stem}-after.json`;
    this.#promptFile = prompt === undefined ? undefined : `${stem}-prompt.txt`;
    if (this.#afterFile !== undefined) this.#write(this.#afterFile, JSON.stringify(task.after));
    if (this.#promptFile !== undefined) this.#write(this.#promptFile, prompt ?? '');
    this.env = {
      QUORATE_QUEUE: task.queue,
      QUORATE_CORRELATION: task.correlation,
      TRACEPARENT: task.traceparent,
      TRACESTATE: task.tracestate,
      BAGGAGE: task.baggage,
      QUORATE_AFTER_FILE: this.#afterFile,
      QUORATE_PROMPT_FILE: this.#promptFile,
      QUORATE_USAGE_FILE: this.#usageFile,
    };
    // A file that is half written is read again the next time.
    this.#timer = setInterval(() => this.readUsage(), lookMs).unref();
  }

  /** Reports the last usage and removes the files. */
  close(): void {
    clearInterval(this.#timer);
    this.readUsage();
    this.#remove();
  }

  #remove(): void {
    for (const file of [this.#usageFile, this.#afterFile, this.#promptFile])
      try {
        if (file !== undefined && lstatSync(file, { throwIfNoEntry: false }) !== undefined) rmSync(file, { force: true, recursive: true });
      } catch {
        // The command has made it a folder that can't be entered.
      }
  }

  #write(file: string, text: string): void {
    try {
      writeFileSync(file, text, { flag: 'wx', mode: 0o600 });
    } catch (error) {
      this.#remove();
      throw unavailable(this.#task, `no file can be written in ${dirname(file)}: ${messageOf(error)}`);
    }
  }

  /** Reports the usage that the file has now. Returns why it was ignored, if it was. */
  readUsage(): string | undefined {
    try {
      // Most commands report none, and an exception is dear.
      if (lstatSync(this.#usageFile, { throwIfNoEntry: false }) === undefined) return undefined;
      const bytes = readUntrusted(dirname(this.#usageFile), basename(this.#usageFile), maxUsageBytes);
      const { data } = usageSchema.safeParse(JSON.parse(decoded(bytes)));
      if (data === undefined) return 'it must be JSON such as {"usd": 0.12}';
      this.#task.usage(data);
      return undefined;
    } catch (error) {
      return codeOf(error) === 'ENOENT' || codeOf(error) === 'ENOTDIR' ? undefined : messageOf(error);
    }
  }
}
