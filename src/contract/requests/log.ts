import * as z from 'zod';
import { requestParts } from '../request-parts.ts';

const { count, limit } = requestParts;

export const logQuery = z.strictObject({
  after: count(Number.MAX_SAFE_INTEGER).optional().describe('begin after this index; default: the last entries'),
  limit,
});

export const logOutlinesQuery = z.strictObject({
  of: z.enum(['self', 'voters']).default('self').describe('with `voters`, the node also asks the other voters'),
});
