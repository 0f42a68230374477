import { fork } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { CliError, exitCodes, interrupted } from '../cli/errors.ts';
import { exitOf } from './loops.ts';

/** A child process that carries out orders, and answers with messages. */
export class OrderProcess<Order extends object | string, Answer> {
  readonly #child;
  readonly #interrupt: AbortSignal;

  constructor(script: URL, interrupt: AbortSignal) {
    this.#child = fork(fileURLToPath(script));
    this.#interrupt = interrupt;
  }

  send(order: Order): void {
    // The end of the process is reported by `ask`.
    this.#child.send(order, () => {});
  }

  /** Sends an order and resolves with the answer. */
  async ask(order: Order): Promise<Answer> {
    this.send(order);
    const lost = once(this.#child, 'exit').then(() => Promise.reject(new CliError(exitCodes.error, 'the process of the worker has ended')));
    const answered = once(this.#child, 'message', { signal: this.#interrupt }).catch(() => Promise.reject(interrupted()));
    const [answer]: Answer[] = await Promise.race([answered, lost]);
    return answer ?? Promise.reject(new TypeError('every answer is a message'));
  }

  /** Sends the last order, after which the process ends. */
  async stop(order: Order): Promise<void> {
    const kill = (): void => void this.#child.kill('SIGKILL');
    if (this.#interrupt.aborted) kill();
    else if (this.#child.connected) this.send(order);
    this.#interrupt.addEventListener('abort', kill);
    await exitOf(this.#child);
    this.#interrupt.removeEventListener('abort', kill);
  }
}
