import type { AgentValues, ValueChanges } from '../../core/agent-values.ts';
import { isTemporary } from '../../core/retry.ts';
import { failedWith } from '../answers.ts';

/**
 * The values that a worker publishes in one cell. Nodes keep values only in memory, and only for one registration. So
 * this class remembers them, and publishes again whichever the answer to a heartbeat lacks.
 */
export class WorkerValues {
  readonly #send: (changes: ValueChanges) => Promise<unknown>;
  /** Null stays until a node has shown that the value is gone. */
  readonly #wanted = new Map<string, string | null>();
  /** The last request. One at a time, so that none overtakes another. */
  #last: Promise<unknown> = Promise.resolve();
  #unanswered = 0;

  constructor(send: (changes: ValueChanges) => Promise<unknown>) {
    this.#send = send;
  }

  /** After an outage or a lost registration it rejects, but keeps the changes for a later `repair`. */
  async publish(changes: ValueChanges): Promise<void> {
    const remember = (): void => {
      for (const [name, text] of Object.entries(changes)) this.#wanted.set(name, text || null);
    };
    const sent = this.#last.then(() =>
      this.#send(changes).then(remember, (error: unknown) => {
        if (mayPass(error)) remember();
        throw error;
      }),
    );
    this.#unanswered++;
    this.#last = sent.catch(() => {}).then(() => this.#unanswered--);
    await sent;
  }

  /** Publishes the values that differ from those of a node. Rejects only if a repeat can't help. */
  async repair(known: AgentValues = {}): Promise<void> {
    if (this.#wanted.size === 0 || this.#unanswered > 0) return;
    const found = new Map(Object.entries(known));
    for (const [name, text] of this.#wanted) if (text === null && !found.has(name)) this.#wanted.delete(name);
    const differing = [...this.#wanted].filter(([name, text]) => text !== found.get(name));
    if (differing.length === 0) return;
    await this.publish(Object.fromEntries(differing)).catch((error: unknown) => {
      if (!mayPass(error)) throw error;
    });
  }
}

const mayPass = (error: unknown): boolean => isTemporary(error) || failedWith(error, 'stale_generation', 'unknown_agent');
