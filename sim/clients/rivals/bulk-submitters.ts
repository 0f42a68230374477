import type { QuorateClient } from '../../../src/client/client.ts';
import { QuorateError } from '../../../src/core/errors.ts';
import { taskId } from '../../../src/core/ids.ts';
import { readResult } from '../../../src/wire/commands.ts';
import { decodeReplies } from '../../../src/wire/stream.ts';
import { hold, refusalOf } from '../../violation.ts';
import { type RivalPorts, usual } from './ports.ts';

/** Submits more tasks than the cluster has room for. Each has its name as payload, and must exist exactly once. */
export class BulkSubmitters {
  readonly #ports: RivalPorts;
  readonly #mayRelyOnKeys: boolean;
  /** By name: the id that an answer or a handler has shown, or null if the task was refused for certain. */
  readonly #ids = new Map<string, string | null>();
  #queue: string | undefined;
  #count = 0;

  /** @param mayRelyOnKeys false if idempotency keys expire. Then only ids make a repeat safe. */
  constructor(ports: RivalPorts, mayRelyOnKeys: boolean) {
    this.#ports = ports;
    this.#mayRelyOnKeys = mayRelyOnKeys;
  }

  /** Notes which task has this name. */
  note(name: string, id: string | null): void {
    const known = this.#ids.get(name);
    this.#ids.set(name, id);
    if (known !== undefined)
      hold(
        known === id,
        'one-task-per-submission',
        () => `${name} is ${known ?? 'refused for certain'}, and ${id ?? 'refused for certain'}`,
      );
  }

  /** Repeats a batch until all of it is accepted, unless its first try is refused for certain. */
  async submitAll(client: QuorateClient): Promise<void> {
    const { below, now, pause, observer } = this.#ports;
    const batch = `batch-${this.#count++}`;
    const idempotencyKey = this.#mayRelyOnKeys && below(2) === 0 ? batch : undefined;
    const tasks = Array.from({ length: 3 + below(8) }, (_, at) => {
      const name = `${batch}-${at}`;
      return { ...this.#task(name), id: idempotencyKey === undefined ? name : undefined };
    });
    for (let tries = 0; ; tries++) {
      const sinceMs = now();
      const timeoutMs = 500 * 2 ** below(4);
      const answer = await client.tasks.submitAll(tasks, { idempotencyKey, timeoutMs }).catch(refusalOf);
      if (!(answer instanceof QuorateError)) {
        for (const [at, { id }] of answer.entries()) {
          this.note(`${batch}-${at}`, id);
          observer.submitted(taskId(id));
        }
        return;
      }
      // It fails if its next pause would end too late. Pauses double, and each may be half as long by chance.
      if (answer.code === 'overloaded')
        hold(
          now() - sinceMs > timeoutMs / 4,
          'overload-is-waited-out',
          () => `${batch} failed after ${now() - sinceMs} of ${timeoutMs} ms`,
        );
      if (tries === 0 && answer.isDefinite) {
        for (const { payload } of tasks) this.note(payload, null);
        return;
      }
      await pause(300);
    }
  }

  /** Submits one task with `whenFull: 'wait'`, which must pause for as long as each refusal says. */
  async submitPatiently(): Promise<void> {
    const { now } = this.#ports;
    let dueMs: number | undefined;
    const overhear = (message: Buffer): void => {
      for (const result of (decodeReplies(message) ?? []).flatMap((reply) => readResult(reply[2]) ?? [])) {
        if (dueMs !== undefined)
          hold(now() >= dueMs, 'overload-is-waited-out', () => `a client retried before ${dueMs} ms, at ${now()} ms`);
        const retryAfterMs = result.ok ? undefined : result.failure.data?.['retryAfterMs'];
        dueMs = typeof retryAfterMs === 'number' ? now() + retryAfterMs : undefined;
      }
    };
    const client = this.#ports.client({ onConnect: (socket) => socket.on('message', overhear) });
    const name = `single-${this.#count++}`;
    const answer = await client.tasks.submit(this.#task(name), { whenFull: 'wait' }).catch(refusalOf);
    client.close();
    if (!(answer instanceof QuorateError)) this.note(name, answer.id);
    else if (answer.isDefinite) this.note(name, null);
  }

  /** Tries to create a queue with a small intake, for all later tasks. State versions before 3 have no queues. */
  async narrow(client: QuorateClient): Promise<void> {
    if (this.#queue !== undefined) return;
    const answer = await client.queues.set('narrow', { intake: { count: 4, perMs: 1000, burst: 2 } }).catch(refusalOf);
    if (!(answer instanceof QuorateError)) this.#queue = answer.name;
  }

  #task(name: string) {
    return { ...usual, type: 'batched', payload: name, queue: this.#queue };
  }
}
