import * as z from 'zod';
import { sessionPrefix } from '../../core/reserved-names.ts';
import { isReachableKey, maxKeyLength } from '../../state/bounds.ts';
import { requestParts } from '../request-parts.ts';
import { keyTtl, touchCondition } from './keys.ts';

const { index } = requestParts;

export const sessionParams = z.strictObject({
  id: z
    .string()
    .min(1)
    .max(maxKeyLength - sessionPrefix.length)
    .refine(isReachableKey, 'no URL can name this session'),
});

const data = z
  .unknown()
  .refine((value) => value !== undefined, 'is required')
  .describe('any JSON value');
export const sessionBody = z.strictObject({ data, ttlMs: keyTtl, ifVersion: index.optional() });
export const sessionTouchBody = z.strictObject({ ifVersion: touchCondition }).default({});
