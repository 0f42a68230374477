import * as z from 'zod';
import { ticketEnds } from '../../state/locks.ts';
import { answerParts } from '../answer-parts.ts';

const { index, text, int, date, named } = answerParts;

const fence = int.describe('higher than the fence of every earlier holder of the lock');

const waiter = z.object({
  owner: text.optional(),
  value: text.optional(),
  token: text.optional().describe('id of the token that took the ticket'),
  ttlMs: int,
  since: date,
});

const holder = waiter.extend({
  fence,
  ended: z
    .enum(ticketEnds)
    .optional()
    .describe('it holds the lock no more, but its slot is still taken: for the grace of a break, or until keptUntil'),
  keptUntil: date.optional().describe('its slot stays taken until then, because of `quorate lock --hold`'),
});

export const lockAnswer = named(
  'Lock',
  z.object({
    name: text,
    version: index.describe('index of its last change; 0 if it is free'),
    slots: int.optional().describe('absent if it is free'),
    holders: z.array(holder).describe('oldest first'),
    waiters: z.array(waiter).describe('in the order in which they get the lock'),
  }),
);

export const brokenLockAnswer = named(
  'BrokenLock',
  z.object({
    index,
    name: text,
    broken: z.array(holder).describe('the holders as they were before the break; none if the lock was free'),
    graceMs: int.describe('the lock passes on after this time, even if they have not stopped'),
  }),
);

const standing = { name: text, state: z.enum(['holding', 'waiting']), fence: fence.optional() };

export const standingAnswer = named('TicketStanding', z.object(standing));

export const ticketAnswer = named(
  'Ticket',
  z.object({ ...standing, expiresInMs: int.describe('the ticket lasts at least this long from when the request was sent') }),
);
