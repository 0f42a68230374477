import type { LogIndex } from '../core/ids.ts';
import { versionWith } from '../core/state-rules.ts';
import type { LockChange } from '../tasks/events.ts';
import { fenceOf } from '../tasks/task.ts';
import { lockBounds } from './bounds.ts';
import type { CellNames } from './facts.ts';
import { type Field, Flaw, since, text, where, whole } from './field.ts';
import { isLockName, keptUntilTs, type Lock, lockNameRule, type Ticket } from './locks.ts';
import { type CommandOutcome, type ApplyContext, refused } from './apply-context.ts';
import { isOfOldCluster } from './successor.ts';

// The rules that the commands of locks and the fenced writes of keys share (docs/decisions/0100-locks.md).

/** A grant of a lock, as a write names it. */
export interface LockGrant {
  readonly name: string;
  readonly fence: number;
}

export const lockName = where(text(1, lockBounds.nameLength), isLockName, lockNameRule);

const grant: Field<LockGrant> = {
  size: 1,
  read(values, at) {
    const pair = values[at];
    if (!Array.isArray(pair) || pair.length !== 2) return new Flaw('expected the name of a lock and a fence');
    const name = lockName.read(pair, 0);
    if (name instanceof Flaw) return name.in('name');
    const fence = whole(0).read(pair, 1);
    return fence instanceof Flaw ? fence.in('fence') : { name, fence };
  },
  write: ({ name, fence }, to) => void to.push([name, fence]),
};

/** The condition of a write that only a present holder may make. */
export const ifHeld = since(8, grant);

/** The names that choose the cell of a write. Only the lock's own cell knows its holders. */
export const withLock = (keys: readonly string[], held: LockGrant | undefined): CellNames => ({
  keys: held === undefined ? keys : [...keys, held.name],
});

/** The old cluster may have given the lock to others since its backup. The ticket still waits out its time. */
export const isFromBeforeRestore = ({ fence }: Ticket, index: LogIndex): boolean => fence !== undefined && isOfOldCluster(fence, index);

/** Rejects the write of a former holder. */
export function lackOfLock({ locks, index }: ApplyContext, wanted: LockGrant | undefined): CommandOutcome | undefined {
  if (wanted === undefined) return undefined;
  const holder = locks.get(wanted.name)?.tickets.find(({ fence }) => fence === wanted.fence);
  if (holder !== undefined && holder.ended === undefined && !isFromBeforeRestore(holder, index)) return undefined;
  return refused('lock_lost', `the lock ${wanted.name} is not held under fence ${wanted.fence}`);
}

export function emitTicket({ events, index, ts }: ApplyContext, { lock, number, owner, fence }: Ticket, change: LockChange): void {
  events.push({ kind: 'lock', index, ts, lock, number, change, owner, fence });
}

const isRevokedWaiter = ({ tokens, version }: ApplyContext, { fence, by }: Ticket): boolean =>
  fence === undefined && by !== undefined && tokens.retired.has(by) && version >= versionWith.brokenLocks;

/** Removes the waiters whose tokens have ended. A holder stays, because its work may still run. */
export function dropRevokedWaiters(context: ApplyContext): void {
  for (const lock of context.locks.all())
    if (lock.tickets.some((ticket) => isRevokedWaiter(context, ticket))) lineUp(context, lock, lock.tickets);
}

/** Stores a lock with these tickets, and gives each free slot to the next of them whose token has not ended. */
export function lineUp(context: ApplyContext, { name, slots }: Pick<Lock, 'name' | 'slots'>, line: readonly Ticket[]): void {
  const { locks, index, ts } = context;
  let grants = 0;
  for (const ticket of line) if (isRevokedWaiter(context, ticket)) emitTicket(context, ticket, 'revoked');
  const entitled = line.filter((ticket) => !isRevokedWaiter(context, ticket));
  const tickets = entitled.map((ticket, place) => {
    if (place >= slots || ticket.fence !== undefined) return ticket;
    const holder = { ...ticket, fence: fenceOf(index, grants++), sinceTs: ts };
    emitTicket(context, holder, 'granted');
    return holder;
  });
  locks.put({ name, slots, version: index, tickets });
}

/**
 * Ends tickets. All of a lock go before its slots pass on, so that no ticket that ends here is granted. A holder whose
 * `holdMs` isn't over keeps its slot.
 */
export function endTickets(context: ApplyContext, ended: ReadonlySet<Ticket>, change: 'released' | 'expired'): void {
  const isKept = (ticket: Ticket): boolean => ticket.fence !== undefined && ticket.ended !== 'broken' && context.ts < keptUntilTs(ticket);
  const remainsOf = (ticket: Ticket): readonly Ticket[] => (isKept(ticket) ? [{ ...ticket, ended: 'kept' }] : []);
  for (const ticket of ended) emitTicket(context, ticket, isKept(ticket) ? 'kept' : change);
  for (const lock of new Set(Array.from(ended, (ticket) => context.locks.lockOf(ticket))))
    lineUp(
      context,
      lock,
      lock.tickets.flatMap((ticket) => (ended.has(ticket) ? remainsOf(ticket) : ticket)),
    );
}
