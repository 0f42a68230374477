import type { Replica } from '../../../src/replica/replica.ts';
import { isTerminal } from '../../../src/tasks/task.ts';
import type { Observer } from '../../invariants/observer.ts';
import type { Connection } from '../clients.ts';
import { ClientContext } from './client-context.ts';
import { startQueueAgents } from './queue-agents.ts';
import { steer, unblockAll } from './queue-operator.ts';
import { Tenant } from './tenants.ts';

/** Tenants that use queues, gates, groups and schedules, with their agents and their operator. */
export class QueueClients {
  readonly #context: ClientContext;

  constructor(connection: Connection, observer: Observer) {
    this.#context = new ClientContext(connection, observer);
  }

  start(tenants: number): void {
    steer(this.#context);
    startQueueAgents(this.#context);
    for (let number = 0; number < tenants; number++) new Tenant(this.#context, number).start();
  }

  /** Stops submitting tasks. The operator helps the rest to their end. */
  drain(): void {
    const context = this.#context;
    context.isOpen = false;
    context.isProviderDown = false;
    const { state } = context;
    if (state !== undefined) unblockAll(context, state);
    context.after(500, () => this.drain());
  }

  /** Number of their unfinished tasks and of their schedules in this node's state. */
  open({ state: { tasks, schedules } }: Replica): number {
    return [...tasks].filter(({ requires, state }) => requires.includes('job') && !isTerminal(state)).length + schedules.size;
  }
}
