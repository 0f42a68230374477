import { QuorateError } from '../../core/errors.ts';
import type { LogIndex } from '../../core/ids.ts';
import type { Freshness } from '../../replica/requests/reads.ts';
import type { Requests } from '../../replica/requests/requests.ts';
import { refusalOfEnded, type Ticket } from '../../state/locks.ts';
import type { ClusterState } from '../../state/state.ts';
import type { Interruption, LockService } from '../service.ts';
import { settle, type Waits } from '../waits.ts';

/** Serves the clients of locks between their commands: it renews their tickets, and tells them of their turn. */
export class LockServer implements LockService {
  readonly #replica: { readonly state: ClusterState; readonly requests: Pick<Requests, 'ask' | 'read'> };
  readonly #waits: Pick<Waits, 'until'>;

  constructor(replica: { readonly state: ClusterState; readonly requests: Pick<Requests, 'ask' | 'read'> }, waits: Pick<Waits, 'until'>) {
    this.#replica = replica;
    this.#waits = waits;
  }

  async renew(lock: string, id: string, signal?: Interruption, by?: string): Promise<Ticket> {
    const ticket = await this.#ticketOf(lock, id, signal);
    const question = { kind: 'ticket', number: ticket.number } as const;
    const { fence } = await settle<{ fence: number | undefined }>(
      (done) => this.#replica.requests.ask(question, undefined, done, by),
      signal,
      false,
    );
    return { ...ticket, fence };
  }

  async waitForTurn(lock: string, id: string, waitMs: number, signal?: Interruption): Promise<Ticket> {
    const { number } = await this.#ticketOf(lock, id, signal);
    const find = (): Ticket | undefined => this.#replica.state.locks.tickets.get(number);
    await this.#waits.until(`ticket ${number}`, () => !isWaiting(find()), waitMs, signal);
    return existing(find());
  }

  async waitForEnd(lock: string, id: string, waitMs: number, signal?: Interruption): Promise<Ticket> {
    const { number } = await this.#ticketOf(lock, id, signal);
    const find = (): Ticket | undefined => this.#replica.state.locks.tickets.get(number);
    await this.#waits.until(`ticket ${number}`, () => !isLiving(find()), waitMs, signal);
    return existing(find());
  }

  async waitForChange(lock: string, version: LogIndex, waitMs: number, signal?: Interruption, as?: Freshness): Promise<void> {
    const hasChanged = (): boolean => {
      const present = this.#replica.state.locks.get(lock);
      return present === undefined ? version > 0 : present.version > version;
    };
    await this.#waits.until(`lock ${lock}`, hasChanged, waitMs, signal, as);
  }

  async #ticketOf(lock: string, id: string, signal: Interruption | undefined): Promise<Ticket> {
    const find = (): Ticket | undefined => this.#replica.state.locks.ticketOf(lock, id);
    // The client may have taken its ticket at a node that is ahead of this one.
    if (find() === undefined) await settle((done) => this.#replica.requests.read('linearizable', undefined, done), signal, false);
    return existing(find());
  }
}

const isWaiting = (ticket: Ticket | undefined): boolean => ticket !== undefined && ticket.fence === undefined;

const isLiving = (ticket: Ticket | undefined): boolean => ticket !== undefined && ticket.ended === undefined;

function existing(ticket: Ticket | undefined): Ticket {
  if (ticket === undefined || !isLiving(ticket)) throw new QuorateError(refusalOfEnded(ticket));
  return ticket;
}
