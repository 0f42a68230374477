import type { QuorateClient } from '../../../src/client/client.ts';
import type { CallOptions } from '../../../src/client/types.ts';
import { QuorateError } from '../../../src/core/errors.ts';
import { hold, refusalOf } from '../../violation.ts';
import type { Uplink } from '../uplink.ts';
import type { RivalPorts } from './ports.ts';

export type Call<T> = (client: QuorateClient, options: CallOptions) => Promise<T>;

/** The longest timeout of a call. */
export const maxTimeoutMs = 1600;
/** Timers of one stream are shared, and the shares of endpoints are rounded up. */
const graceMs = 300;

/** A client with short timeouts. It aborts calls, and its stream breaks, while they are on their way. */
export class ImpatientClient {
  readonly #ports: RivalPorts;
  readonly client: QuorateClient;
  readonly #uplink: Uplink;

  /** @param node the only node that it knows; by default it knows all. */
  constructor(ports: RivalPorts, node?: number) {
    this.#ports = ports;
    this.#uplink = ports.uplink();
    this.client = ports.client({ onConnect: (socket) => this.#uplink.add(socket) }, node);
  }

  /** Makes a call that must end with its timeout or its signal, or at most `lateMs` after them. */
  async call<T>(what: string, call: Call<T>, lateMs = 0): Promise<T | QuorateError> {
    const { below, pause, spawn } = this.#ports;
    const timeoutMs = maxTimeoutMs >> below(4);
    const soonMs = below(4 ** below(4));
    const caller = new AbortController();
    const after = (ms: number, job: () => void): void => spawn(pause(ms).then(job));
    const isAborted = below(5) === 0;
    if (isAborted) after(soonMs, () => caller.abort());
    if (below(8) === 0) after(soonMs + below(2), () => this.#uplink.breakFor(below(10) === 0 ? below(2000) : 0));
    let isOpen = true;
    const withinMs = (isAborted ? soonMs + 1 : timeoutMs + graceMs) + lateMs;
    after(withinMs, () => hold(!isOpen, 'answered-in-time', () => `${what} has not ended after ${withinMs} ms`));
    const answer = await call(this.client, { timeoutMs, signal: caller.signal }).catch(refusalOf);
    isOpen = false;
    if (answer instanceof QuorateError) {
      const isWrong = ['internal', 'session_expired'].includes(answer.code) || (answer.code === 'aborted' && !caller.signal.aborted);
      hold(!isWrong, 'errors-are-told', () => `${what} ended as ${answer.code}: ${answer.message}`);
    }
    return answer;
  }
}
