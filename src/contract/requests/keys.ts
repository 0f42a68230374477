import * as z from 'zod';
import { isReachableKey, keyTtlMs, maxKeyChanges, maxKeyLength } from '../../state/bounds.ts';
import { areOfDifferentKeys, changeRule, isOneChange } from '../../state/commands/transact-keys.ts';
import { requestParts } from '../request-parts.ts';
import { lockCondition } from './locks.ts';

const { index, count, duration, consistency, limit, cursor } = requestParts;

const key = z.string().min(1).max(maxKeyLength).refine(isReachableKey, 'no URL can name this key');
const keyValue = z.string().describe('up to 1 MiB in UTF-8');
export const keyParams = z.strictObject({ '*': key });

export const keyTtl = z
  .int()
  .min(keyTtlMs.min)
  .max(keyTtlMs.max)
  .describe('it is deleted once it was neither written nor renewed for this long');
export const keyBody = z.strictObject({ value: keyValue, ifVersion: index.optional(), ttlMs: keyTtl.optional(), ifHeld: lockCondition });
export const touchCondition = index.optional().describe('only if it still has this version; otherwise nothing is renewed');
export const touchBody = z.strictObject({ key, ifVersion: touchCondition });
const keyChange = z
  .strictObject({ key, value: keyValue.optional(), delete: z.boolean().default(false), ifVersion: index.optional() })
  .refine(isOneChange, changeRule);
export const transactionBody = z.strictObject({
  changes: z.array(keyChange).min(1).max(maxKeyChanges).refine(areOfDifferentKeys, 'each key may be named once'),
  ifHeld: lockCondition,
});

export const keyQuery = z.strictObject({ consistency, index: count(Number.MAX_SAFE_INTEGER).optional(), wait: duration.default(30_000) });
export const keyDeleteQuery = z.strictObject({ ifVersion: count(Number.MAX_SAFE_INTEGER).optional() });
export const prefixQuery = z.strictObject({ consistency, prefix: z.string().max(maxKeyLength).default(''), limit, cursor });
export const keyListQuery = prefixQuery.extend({ search: requestParts.search });
export const watchQuery = z.strictObject({
  consistency,
  prefix: z.string().max(maxKeyLength).default(''),
  cursor: cursor.describe('of the last answer, from any node'),
  wait: duration.default(0),
});
