import { defined } from '../core/assert.ts';
import { type Failure, failure } from '../core/errors.ts';
import type { LogIndex } from '../core/ids.ts';
import { upgradeKeys } from '../core/permit.ts';
import { isReachableKey, lockBounds } from './bounds.ts';

/** One client's place in the line of a lock. It ends when the client leaves, or renews it no more. */
export interface Ticket {
  readonly lock: string;
  /** Chosen by its client, and shown to no other: it permits a release. */
  readonly id: string;
  /** Index of the command that made it. */
  readonly number: LogIndex;
  readonly ttlMs: number;
  /** The client's words about itself, such as its host and process. */
  readonly owner: string | undefined;
  readonly value: string | undefined;
  /** The token that made it. */
  readonly by: string | undefined;
  /** Set once it holds the lock. It is higher than the fence of every earlier holder. */
  readonly fence: number | undefined;
  /** When it was made, and then when it got the lock. */
  readonly sinceTs: number;
  /** Its slot stays taken for at least this long after the grant, unless the lock is broken. */
  readonly holdMs: number | undefined;
  /** Set once a holder has ended, while its slot is still taken. Its fence and its renewals are refused. */
  readonly ended: TicketEnd | undefined;
}

/**
 * - `broken`: an administrator has ended it. The slot passes on after the grace, or when the ticket is returned.
 * - `kept`: it was returned or has expired before its `holdMs` was over.
 */
export const ticketEnds = ['broken', 'kept'] as const;
export type TicketEnd = (typeof ticketEnds)[number];

/** The log's time until which the slot of a holder stays taken. */
export const keptUntilTs = ({ sinceTs, holdMs = 0 }: Ticket): number => sinceTs + holdMs;

/** A lock exists while it has a ticket. Exactly its first `slots` tickets have a fence. */
export interface Lock {
  readonly name: string;
  readonly slots: number;
  /** Index of its last change. */
  readonly version: LogIndex;
  /** In order of arrival. */
  readonly tickets: readonly Ticket[];
}

/** Each cell has its own keys of an upgrade, so a lock with such a name could have a holder in each. */
export const isLockName = (name: string): boolean =>
  name !== '' &&
  name.length <= lockBounds.nameLength &&
  isReachableKey(name) &&
  !/[\p{Cc}\p{Cs}]/u.test(name) &&
  !name.startsWith(upgradeKeys);
export const lockNameRule = `must have 1 to ${lockBounds.nameLength} characters, no control character, and not be . or .. or begin with ${upgradeKeys}`;

export const ticketEnded = failure('not_found', 'the lock has no such ticket; it may have expired');

export const ticketBroken = failure('not_found', 'an administrator has broken it');

/** The answer to the client of a ticket that has ended. */
export const refusalOfEnded = (ticket: Ticket | undefined): Failure => (ticket?.ended === 'broken' ? ticketBroken : ticketEnded);

/** The locks that have a holder. They are replaced, never changed. */
export class Locks {
  readonly #byName = new Map<string, Lock>();
  readonly #tickets = new Map<LogIndex, Ticket>();

  /** The tickets of all locks by their numbers, in an order that differs between nodes. */
  get tickets(): ReadonlyMap<LogIndex, Ticket> {
    return this.#tickets;
  }

  get(name: string): Lock | undefined {
    return this.#byName.get(name);
  }

  /** In order of their creation. */
  all(): readonly Lock[] {
    return [...this.#byName.values()];
  }

  ticketOf(name: string, id: string): Ticket | undefined {
    return this.#byName.get(name)?.tickets.find((ticket) => ticket.id === id);
  }

  lockOf(ticket: Ticket): Lock {
    return defined(this.#byName.get(ticket.lock), 'a ticket has its lock');
  }

  /** Only for `apply`. A lock without tickets is removed. */
  put(lock: Lock): void {
    const kept = new Set(lock.tickets);
    for (const ticket of this.#byName.get(lock.name)?.tickets ?? []) if (!kept.has(ticket)) this.#tickets.delete(ticket.number);
    for (const ticket of lock.tickets) this.#tickets.set(ticket.number, ticket);
    if (lock.tickets.length === 0) this.#byName.delete(lock.name);
    else this.#byName.set(lock.name, lock);
  }
}
