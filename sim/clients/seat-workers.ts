import { Worker } from '../../src/client/worker/worker.ts';
import { failure, QuorateError } from '../../src/core/errors.ts';
import { type AgentId, agentId } from '../../src/core/ids.ts';
import type { Observer } from '../invariants/observer.ts';
import { evaluated, Violation } from '../violation.ts';
import type { UserPorts } from './key-and-event-users.ts';

export interface SeatWorkerPorts extends Pick<UserPorts, 'client' | 'call' | 'pause' | 'fail'> {
  readonly onError: (what: string, error: unknown) => void;
  readonly below: (bound: number) => number;
  readonly observer: Pick<Observer, 'stopped'>;
}

const ttlMs = 3000;

/**
 * Two workers of the client library that share the seat of a group. They never both believe that they hold it
 * (docs/guide/agents.md, "Groups"), although the holder's network fails at times: an answer is slow, and then none
 * arrives.
 */
export class SeatWorkers {
  readonly #ports: SeatWorkerPorts;
  readonly #workers = new Map<AgentId, Worker>();

  constructor(ports: SeatWorkerPorts) {
    this.#ports = ports;
  }

  /** @param isCalm true in a world without faults. */
  start(isCalm: boolean): void {
    for (const id of ['deputy-0', 'deputy-1']) void this.#serve(agentId(id), isCalm);
  }

  async #serve(id: AgentId, isCalm: boolean): Promise<void> {
    const { call, pause, below, onError, observer } = this.#ports;
    const client = this.#ports.client();
    const agent = { id, capabilities: [], group: 'deputies', ttlMs };
    const worker = new Worker({ client, agent, onError: (error) => onError(`worker ${id}`, error) });
    this.#workers.set(id, worker);
    worker.onSeat(({ isHolder }) => isHolder && this.#check(id));
    const { heartbeat } = client.agents;
    let isCutOff = false;
    let cancelCheck = (): void => {};
    client.agents.heartbeat = async (name, generation, report, options) => {
      if (isCutOff) throw new QuorateError(failure('unavailable', 'the network is down'));
      cancelCheck();
      cancelCheck = client.surroundings.after(ttlMs / 1.2, () => this.#checkSilent(id));
      const answer = await heartbeat(name, generation, report, options);
      if (isCalm || answer.seat?.isHolder !== true || below(8) > 0) return answer;
      observer.stopped(id, generation);
      isCutOff = true;
      void pause(2 * ttlMs).then(() => (isCutOff = false));
      await pause(below(ttlMs / 3));
      return answer;
    };
    while (!(await call(`start ${id}`, () => worker.start().then(() => true)))) await pause(500);
  }

  /** By a clock that is a fifth faster, the time to live has passed since the worker sent its last heartbeat. */
  #checkSilent(id: AgentId): void {
    evaluated('one-worker-in-the-seat');
    if (this.#workers.get(id)?.seat?.isHolder === true)
      this.#ports.fail(new Violation('one-worker-in-the-seat', `${id} believes that it holds the seat, which may have moved`));
  }

  #check(holder: AgentId): void {
    evaluated('one-worker-in-the-seat');
    for (const [id, { seat }] of this.#workers)
      if (id !== holder && seat?.isHolder === true)
        this.#ports.fail(new Violation('one-worker-in-the-seat', `${holder} takes the seat while ${id} believes that it holds it`));
  }
}
