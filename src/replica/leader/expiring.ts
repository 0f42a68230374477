import { failure } from '../../core/errors.ts';
import type { LogIndex } from '../../core/ids.ts';
import { lockBounds } from '../../state/bounds.ts';
import { touchMismatch } from '../../state/key-value.ts';
import { isFromBeforeRestore } from '../../state/locking.ts';
import { refusalOfEnded, keptUntilTs, ticketEnded } from '../../state/locks.ts';
import type { QuestionOf } from '../../wire/questions.ts';
import type { Expiring } from './ttl-timers.ts';

/** Keys with a time to live (docs/guide/workers.md#sessions). */
export const expiringKeys: Expiring<string, QuestionOf<'ttl'>> = {
  noun: 'key',
  namesIn: ({ keys }) => keys.expiring,
  lifeOf(key, { keys }) {
    const entry = keys.get(key);
    return entry?.ttlMs === undefined ? undefined : { version: entry.version, ttlMs: entry.ttlMs };
  },
  changedBy: (event) => (event.kind === 'key' ? event.key : undefined),
  expiryOf: (due) => ({ op: 'ExpireKeys', expired: due.map(({ name, version }) => ({ key: name, version })) }),
  namedBy: ({ key }) => key,
  refusalOf: ({ key, ifVersion }, { keys }) => touchMismatch(keys.get(key), ifVersion),
  replyAbout(key, leftMs, { keys }) {
    const entry = keys.get(key);
    const name = JSON.stringify(key.slice(0, 256));
    if (entry === undefined) return { kind: 'failure', failure: failure('not_found', `there is no key ${name}; it may have expired`) };
    if (entry.ttlMs !== undefined) return { kind: 'ttl', version: entry.version, expiresInMs: Math.min(entry.ttlMs, leftMs) };
    return { kind: 'failure', failure: failure('wrong_state', `the key ${name} has no time to live; write it with one`) };
  },
};

/** The tickets of locks, by their numbers (docs/guide/locks.md). */
export const expiringTickets: Expiring<LogIndex, QuestionOf<'ticket'>> = {
  noun: 'ticket',
  namesIn: ({ locks }) => locks.tickets,
  lifeOf(number, { locks }, nowTs) {
    const ticket = locks.tickets.get(number);
    if (ticket?.ended === 'broken') return { version: number, ttlMs: lockBounds.graceMs };
    // Not by the state's time, which is old in an idle cluster. If the expiry comes too soon, `apply` keeps the slot.
    if (ticket?.ended === 'kept') return { version: number, ttlMs: Math.max(keptUntilTs(ticket) - nowTs(), lockBounds.minTtlMs) };
    return ticket && { version: number, ttlMs: ticket.ttlMs };
  },
  // A grant is no sign of life, and the ticket's expiry may be in the log already.
  changedBy: (event) => (event.kind === 'lock' && event.change !== 'granted' ? event.number : undefined),
  expiryOf: (due) => ({ op: 'ExpireTickets', expired: due.map(({ name }) => ({ number: name })) }),
  namedBy: ({ number }) => number,
  refusalOf({ number }, { locks, index }) {
    const ticket = locks.tickets.get(number);
    if (ticket?.ended !== undefined) return refusalOfEnded(ticket);
    const isVoid = ticket !== undefined && isFromBeforeRestore(ticket, index);
    return isVoid ? failure('not_found', 'the lock was granted before the cluster was restored') : undefined;
  },
  replyAbout(number, _leftMs, { locks }) {
    const ticket = locks.tickets.get(number);
    return ticket === undefined ? { kind: 'failure', failure: ticketEnded } : { kind: 'ticket', fence: ticket.fence };
  },
};
