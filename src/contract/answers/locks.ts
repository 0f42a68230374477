import * as z from 'zod';
import { answerParts } from './parts.ts';

const { index, text, int, date, named } = answerParts;

const fence = int.describe('higher than the fence of every earlier holder of the lock');

const waiter = z.object({
  owner: text.optional(),
  value: text.optional(),
  token: text.optional().describe('id of the token that took the ticket'),
  ttlMs: int,
  since: date,
});

export const lockAnswer = named(
  'Lock',
  z.object({
    name: text,
    version: index.describe('index of its last change; 0 if it is free'),
    slots: int.optional().describe('absent if it is free'),
    holders: z.array(waiter.extend({ fence })).describe('oldest first'),
    waiters: z.array(waiter).describe('in the order in which they get the lock'),
  }),
);

export const ticketAnswer = named(
  'Ticket',
  z.object({
    name: text,
    state: z.enum(['holding', 'waiting']),
    fence: fence.optional(),
    expiresInMs: int.describe('the ticket lasts at least this long from when the request was sent'),
  }),
);
