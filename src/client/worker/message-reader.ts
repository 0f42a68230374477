import { type Backoff, retryPauseMs } from '../../core/backoff.ts';
import { isTemporary } from '../../core/retry.ts';
import { failedWith } from '../answers.ts';
import type { MessageRecord } from '../calls/messages.ts';
import type { QuorateClient } from '../client.ts';
import { pause } from '../timers.ts';

export type MessageHandler = (message: MessageRecord) => unknown;

interface MessageReaderParts {
  readonly client: QuorateClient;
  readonly agentId: string;
  /** Aborts when no further message may be handled. */
  readonly stopping: AbortSignal;
  readonly onIdle: () => void;
  readonly onError: (error: unknown) => void;
}

/** Shorter than the timeouts of proxies. */
const waitMs = 10_000;
const retries: Backoff = { firstMs: 250, maxMs: 30_000 };

/**
 * Hands the stored messages of a worker's agent to a handler, one at a time, and marks each as read once the handler
 * has returned. If the handler throws, it gets the same message again after a pause.
 */
export class MessageReader {
  readonly #parts: MessageReaderParts;
  #handler: MessageHandler | undefined;
  #phase: 'new' | 'waiting' | 'handling' = 'new';
  /** The message that the handler is done with, until the cluster has marked it. */
  #unmarked: number | undefined;

  constructor(parts: MessageReaderParts) {
    this.#parts = parts;
  }

  get isIdle(): boolean {
    return this.#phase !== 'handling';
  }

  set handler(handler: MessageHandler) {
    this.#handler = handler;
  }

  /** Begins to read, if there is a handler. The agent must be registered. */
  start(): void {
    if (this.#phase !== 'new' || this.#handler === undefined) return;
    this.#phase = 'waiting';
    void this.#read();
  }

  async #read(): Promise<void> {
    const { client, agentId, stopping, onError } = this.#parts;
    for (let failures = 0; !stopping.aborted;) {
      try {
        await this.#mark();
        const { items } = await client.messages.list(agentId, { limit: 1, waitMs, signal: stopping });
        const [message] = items;
        if (message === undefined || (await this.#handle(message))) failures = 0;
        else await pause(client.surroundings, retryPauseMs(retries, ++failures), stopping);
      } catch (error) {
        // The worker registers again by itself.
        if (!stopping.aborted && !isTemporary(error) && !failedWith(error, 'unknown_agent', 'not_found')) onError(error);
        await pause(client.surroundings, 4 * retries.firstMs, stopping);
      }
    }
  }

  /** False if the handler has thrown. */
  async #handle(message: MessageRecord): Promise<boolean> {
    const { stopping, onIdle, onError } = this.#parts;
    if (stopping.aborted) return false;
    this.#phase = 'handling';
    try {
      await this.#handler?.(message);
      this.#unmarked = message.number;
      // The next turn of the loop tries again, and reports the failure.
      await this.#mark().catch(() => {});
      return true;
    } catch (error) {
      onError(error);
      return false;
    } finally {
      this.#phase = 'waiting';
      onIdle();
    }
  }

  async #mark(): Promise<void> {
    if (this.#unmarked === undefined) return;
    await this.#parts.client.messages.read(this.#parts.agentId, this.#unmarked);
    this.#unmarked = undefined;
  }
}
