import type { Replica } from '../../../src/replica/replica.ts';
import { isTerminal } from '../../../src/tasks/task.ts';
import type { Observer } from '../../invariants/observer.ts';
import type { Connection } from '../clients.ts';
import { startHands } from './hands.ts';
import { Office } from './office.ts';
import { steer, windUp } from './steering.ts';
import { Tenant } from './tenants.ts';

/** Tenants that use queues, gates, groups and schedules, with their agents and their operator. */
export class QueueClients {
  readonly #office: Office;

  constructor(connection: Connection, observer: Observer) {
    this.#office = new Office(connection, observer);
  }

  start(tenants: number): void {
    steer(this.#office);
    startHands(this.#office);
    for (let number = 0; number < tenants; number++) new Tenant(this.#office, number).start();
  }

  /** Stops submitting tasks. The operator helps the rest to their end. */
  drain(): void {
    const office = this.#office;
    [office.isOpen, office.isProviderDown] = [false, false];
    const { state } = office;
    if (state !== undefined) windUp(office, state);
    office.after(500, () => this.drain());
  }

  /** Number of their unfinished tasks and of their schedules in this node's state. */
  open({ state: { tasks, schedules } }: Replica): number {
    return [...tasks].filter(({ requires, state }) => requires.includes('job') && !isTerminal(state)).length + schedules.size;
  }
}
