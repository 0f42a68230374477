import { readFileSync } from 'node:fs';
import { Worker } from 'node:worker_threads';
import { failure } from '../../core/errors.ts';
import { type OnVerdict, type ResultChecker, type ResultToCheck, refusalOfMisfit } from './result-gate.ts';

/** Limit of the text that waits for its check. */
const maxWaitingLength = 32 * 1024 * 1024;
const maxHeapMb = 256;
/** The thread ends after this time without work, because it takes tens of megabytes. */
const idleMs = 30_000;

interface Waiting {
  readonly length: number;
  readonly done: OnVerdict;
}

const lengthOf = ({ schema, result }: ResultToCheck): number => 1024 + schema.length + result.length;

/** Checks results against their schemas in a thread, so that no user's schema can hold up the node. */
export class SchemaThread {
  /** Read at the start, because an upgrade may remove the package under a running node. */
  readonly #program = readFileSync(new URL('../bundle/schema-checker.cjs', import.meta.resolve('quorate')));
  /** The thread answers in this order. */
  readonly #waiting: Waiting[] = [];
  #waitingLength = 0;
  #thread: Worker | undefined;
  #idle: NodeJS.Timeout | undefined;

  readonly check: ResultChecker = (question, done) => {
    const length = lengthOf(question);
    if (this.#waitingLength + length > maxWaitingLength)
      return done(failure('overloaded', 'too many results wait for the check against their schemas'));
    this.#waiting.push({ length, done });
    this.#waitingLength += length;
    clearTimeout(this.#idle);
    this.#thread ??= this.#start();
    return this.#thread.postMessage(question, []);
  };

  /** Refuses the results that wait, so that their workers send them again. */
  stop(why = 'the node stops'): void {
    clearTimeout(this.#idle);
    void this.#thread?.removeAllListeners('message').terminate();
    this.#thread = undefined;
    this.#waitingLength = 0;
    for (const { done } of this.#waiting.splice(0)) done(failure('unavailable', `the result was not checked: ${why}`));
  }

  #start(): Worker {
    const thread = new Worker(this.#program.toString(), {
      eval: true,
      execArgv: [],
      resourceLimits: { maxOldGenerationSizeMb: maxHeapMb },
    });
    thread.on('message', (flaw: string | undefined) => this.#answer(flaw));
    thread.on('error', (error: NodeJS.ErrnoException) => {
      if (thread !== this.#thread) return;
      if (error.code === 'ERR_WORKER_OUT_OF_MEMORY') this.#answer(`the check against the task's schema takes over ${maxHeapMb} MiB`);
      this.stop(error.message);
    });
    thread.unref();
    return thread;
  }

  #answer(flaw: string | undefined): void {
    const oldest = this.#waiting.shift();
    this.#waitingLength -= oldest?.length ?? 0;
    if (this.#waiting.length === 0) this.#idle = setTimeout(() => this.stop(), idleMs).unref();
    oldest?.done(refusalOfMisfit(flaw));
  }
}
