import type { Random } from '../../src/core/random.ts';
import type { Replica } from '../../src/replica/replica.ts';
import { startClaimers } from './claimers.ts';
import { type ClientPorts, Connection, type WorkloadCounts } from './clients.ts';
import { KeyClients } from './key-clients.ts';
import type { Burst } from '../plan/load.ts';
import type { Clients } from '../plan/plan.ts';
import type { SessionChecks } from '../invariants/sessions.ts';
import { startModels } from './models.ts';
import { SessionClients } from './session-clients.ts';
import { TaskClients } from './task-clients.ts';
import { QueueClients } from './work/queue-clients.ts';

/**
 * The basic clients of a world: some write and read keys, one submits tasks, agents claim and finish them. Reports
 * their requests and answers to the invariants and the history.
 */
export class Workload {
  readonly counts: WorkloadCounts = {
    writes: 0,
    writesAcknowledged: 0,
    reads: 0,
    tasksSubmitted: 0,
    tasksAcknowledged: 0,
    completions: 0,
    failures: 0,
  };
  readonly #connection: Connection;
  readonly #keys: KeyClients;
  readonly #tasks: TaskClients;
  readonly #sessions: SessionClients;
  readonly #makeQueueClients: () => QueueClients;
  #queues: QueueClients | undefined;
  readonly #ports: ClientPorts;
  #stopClaimers: (() => void) | undefined;
  #stopModels: (() => void) | undefined;

  constructor(ports: ClientPorts, tenantsRandom: Random, sessionsRandom: Random, sessionChecks: SessionChecks) {
    this.#sessions = new SessionClients({ ...ports, random: sessionsRandom }, sessionChecks);
    this.#makeQueueClients = () => new QueueClients(new Connection({ ...ports, random: tenantsRandom }), ports.observer);
    this.#ports = ports;
    this.#connection = new Connection(ports);
    this.#keys = new KeyClients(this.#connection, ports.history, ports.observer, this.counts);
    this.#tasks = new TaskClients(this.#connection, ports.history, ports.observer, this.counts);
  }

  start({
    writers,
    readers,
    agents,
    people,
    tenants = 0,
    sessions = 0,
    rivals = 0,
    claimers = 0,
    models = 0,
    keys,
    areJoined = false,
  }: Clients): void {
    this.#connection.joins = areJoined;
    if (keys !== undefined) this.#keys.size = keys;
    this.#sessions.start(sessions);
    const soon = (withinUs: number, job: () => void): void => this.#connection.after(this.#connection.below(withinUs), job);
    for (let client = 0; client < writers; client++) soon(100_000, () => this.#keys.write(client));
    for (let client = 0; client < readers; client++) soon(100_000, () => this.#keys.read(writers + client));
    if (tenants > 0) (this.#queues = this.#makeQueueClients()).start(tenants);
    this.#stopClaimers = startClaimers(this.#ports, claimers);
    if (models > 0) this.#stopModels = startModels(this.#ports, this.counts, models);
    if (agents === 0) return;
    // If all agents here have lost a task without requirements, it would wait for the workers of `People`, which never
    // claim its type. The agents of tenants would take it, and not tell the history.
    soon(200_000, () => this.#tasks.submit(people + tenants + rivals + claimers + models === 0 ? [] : ['a']));
    soon(200_000, () => this.#tasks.read());
    for (let i = 0; i < agents; i++) soon(100_000, () => this.#tasks.register(i));
  }

  burst({ count, of, bytes }: Burst): void {
    for (let sent = 0; sent < count; sent++) {
      if (of === 'writes') this.#keys.writeNew(bytes);
      else this.#tasks.submitOne(['a'], `"${'.'.repeat(Math.max(0, bytes - 2))}"`);
    }
  }

  /** Stops submitting tasks; agents go on until the queue is empty. */
  drain(): void {
    this.#tasks.drain();
    this.#sessions.drain();
    this.#queues?.drain();
    this.#stopClaimers?.();
    this.#stopModels?.();
  }

  /** The basic client submits tasks again. */
  resume(): void {
    this.#tasks.resume();
  }

  /** Number of tasks that have not ended in this node's state. */
  open(replica: Replica): number {
    return this.#tasks.open(replica) + (this.#queues?.open(replica) ?? 0);
  }
}
