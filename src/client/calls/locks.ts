import { nodeTooOld, orNone } from '../answers.ts';
import { checkLockName } from '../arguments.ts';
import { type HeldLock, holdLock, type LockObserver, type LockOptions } from './hold-lock.ts';
import type { ReadOptions, WriteOptions } from '../types.ts';
import type { Requester } from './requester.ts';
import { watchKey, type WatchOptions } from './watches.ts';

export interface LockWaiterRecord {
  readonly owner?: string;
  readonly value?: string;
  /** Id of the token that it uses. */
  readonly token?: string;
  readonly ttlMs: number;
  /** The date at which it joined the line, or for a holder, got the lock. */
  readonly since: string;
}

export interface LockHolderRecord extends LockWaiterRecord {
  readonly fence: number;
}

export interface LockRecord {
  readonly name: string;
  /** Index of its last change; 0 if it is free. */
  readonly version: number;
  /** Absent if it is free. */
  readonly slots?: number;
  readonly holders: readonly LockHolderRecord[];
  /** In the order in which they get the lock. */
  readonly waiters: readonly LockWaiterRecord[];
}

function pathOf(name: string): string {
  checkLockName(name);
  return `/v1/locks/${encodeURIComponent(name)}`;
}

/** A free lock has a record too, so a node that finds none doesn't know the route. */
function known(record: LockRecord | undefined): LockRecord {
  if (record === undefined) throw nodeTooOld('a lock', undefined);
  return record;
}

export const lockCalls = (via: Requester) => ({
  /** The holders and waiters of a lock. A free lock has none. */
  get: async (name: string, options: ReadOptions = {}): Promise<LockRecord> =>
    known(await via.get<LockRecord>(pathOf(name), options).catch(orNone)),
  /** All locks that are held and begin with `prefix`, in order, fetched page by page. */
  list: (prefix = '', options: ReadOptions = {}): AsyncGenerator<LockRecord> => via.list('/v1/locks', options, { prefix }),
  /** Yields the lock now and after every change. Changes in quick succession may arrive as one. */
  async *watch(name: string, options: WatchOptions = {}): AsyncGenerator<LockRecord> {
    const path = pathOf(name);
    for await (const record of watchKey<LockRecord>(via, name, () => path, options)) yield known(record);
  },
});

/** The calls of `quorate lock` and its watchdog. */
export const ticketCalls = (via: Requester) => ({
  hold: <T>(name: string, options: LockOptions, work: (lock: HeldLock) => Promise<T>, observer: LockObserver): Promise<T> =>
    holdLock(via, name, options, work, observer),
  giveBack: async (lock: string, ticket: string, options: WriteOptions): Promise<void> => {
    await via.write({ op: 'ReturnTicket', lock, ticket }, options);
  },
});
