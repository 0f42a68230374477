import * as z from 'zod';
import { lockBounds } from '../../state/bounds.ts';
import { isLockName, lockNameRule } from '../../state/locks.ts';
import { requestParts } from '../request-parts.ts';

const { index, whole, duration } = requestParts;

const name = z.string().refine(isLockName, lockNameRule);
/** Two clients with the same short id would both take the lock for their own. */
const ticket = z.string().regex(/^[A-Za-z0-9][\w-]{15,127}$/, 'must be 16 to 128 random letters and digits, such as a UUID');

export const lockParams = z.strictObject({ name });
export const ticketParams = z.strictObject({ name, ticket });

export const ticketBody = z.strictObject({
  slots: whole(1, lockBounds.tickets).default(1).describe('holders at a time; all clients of the lock must name the same number'),
  ttlMs: whole(lockBounds.minTtlMs, lockBounds.maxTtlMs)
    .default(lockBounds.defaultTtlMs)
    .describe('the ticket ends once it was not renewed for this long'),
  queue: z.boolean().default(true).describe('false: if no slot is free, fail with lock_busy'),
  owner: z.string().max(lockBounds.ownerLength).optional().describe('names the client for people'),
  value: z.string().max(lockBounds.valueLength).optional().describe("for readers of the lock, such as a leader's address"),
});

export const turnQuery = z.strictObject({
  wait: duration.default(0).describe("how long to wait for the lock; at most a quarter of the ticket's ttlMs counts"),
});

export const endQuery = z.strictObject({ wait: duration.default(0).describe('how long to wait for the end of the ticket') });

export const lockCondition = z
  .strictObject({ name, fence: index })
  .optional()
  .describe('only if this lock is still held under this fence; otherwise the write fails with lock_lost');
