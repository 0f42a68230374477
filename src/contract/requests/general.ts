import * as z from 'zod';
import { switched } from '../history.ts';
import { requestParts } from '../request-parts.ts';

const { count, durationText, msOf, consistency, viewed, limit, cursor } = requestParts;

export const readQuery = z.strictObject({ consistency });
export const viewQuery = z.strictObject({ consistency: viewed });
export const maxAgeQuery = z.strictObject({
  maxAge: durationText.transform(msOf).describe("read this node's state if it is at most this old, otherwise linearizably"),
});

export const noQuery = z.strictObject({});
export const emptyBody = z.strictObject({}).optional();
export const readyQuery = z.strictObject({ verbose: z.string().optional() });
export const historyQuery = z.strictObject({ consistency: viewed, limit: count(1000).pipe(z.number().min(1)).optional() });
export const snapshotQuery = z.strictObject({ history: switched.default(true).describe('false leaves the history out') });
export const pagesQuery = z.strictObject({ consistency, limit, cursor });
export const searchedPagesQuery = pagesQuery.extend({ search: requestParts.search });
