import { failure, QuorateError } from '../../core/errors.ts';
import { checkLockName } from '../arguments.ts';
import { type HeldLock, holdLock, type LockOptions, type LockWrapper } from './hold-lock.ts';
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
  /** It holds the lock no more, but its slot is still taken: for the grace of a break, or until `keptUntil`. */
  readonly ended?: 'broken' | 'kept';
  /** The date until which its slot stays taken, because of `quorate lock --hold`. */
  readonly keptUntil?: string;
}

export interface BrokenLockRecord {
  readonly index: number;
  readonly name: string;
  /** The holders as they were before the break. None if the lock was free. */
  readonly broken: readonly LockHolderRecord[];
  /** The lock passes on after this time, even if they have not stopped. */
  readonly graceMs: number;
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

export const lockCalls = (via: Requester) => ({
  /** The holders and waiters of a lock. A free lock has none. */
  get: async (name: string, options: ReadOptions = {}): Promise<LockRecord> => await via.get(pathOf(name), options),
  /** All locks that are held and begin with `prefix`, in order, fetched page by page. */
  list: (prefix = '', options: ReadOptions = {}): AsyncGenerator<LockRecord> => via.list('/v1/locks', options, { prefix }),
  /** Yields the lock now and after every change. Changes in quick succession may arrive as one. */
  async *watch(name: string, options: WatchOptions = {}): AsyncGenerator<LockRecord> {
    const path = pathOf(name);
    for await (const record of watchKey<LockRecord>(via, name, () => path, options)) {
      // A free lock has a record too.
      if (record === undefined) throw new QuorateError(failure('not_found', `the endpoint doesn't serve ${path}`));
      yield record;
    }
  },
  /**
   * Ends the present holders, and refuses their fences. The lock passes on when they have stopped, or after `graceMs`
   * even if they still work. It needs the scope `admin`.
   */
  break: async (name: string, options: WriteOptions = {}): Promise<BrokenLockRecord> =>
    await via.send('POST', `${pathOf(name)}/break`, undefined, options),
});

/** The calls of `quorate lock` and its watchdog. */
export const ticketCalls = (via: Requester) => ({
  hold: <T>(name: string, options: LockOptions, work: (lock: HeldLock) => Promise<T>, wrapper: LockWrapper): Promise<T> =>
    holdLock(via, name, options, work, wrapper),
  giveBack: async (lock: string, ticket: string, options: WriteOptions): Promise<void> => {
    await via.write({ op: 'ReturnTicket', lock, ticket }, options);
  },
});
