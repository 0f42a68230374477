import * as z from 'zod';
import { answerParts } from './answer-parts.ts';
import { gapsAnswer, historyCursor, historyFilterFields } from './history.ts';
import { readQuery } from './requests/general.ts';

const { text, count, ms, date, missingCells } = answerParts;

export const statsQuery = readQuery.extend({
  ...historyFilterFields,
  by: z
    .string()
    .regex(/^(queue|type|agent|state|label:.{1,256})$/, 'must be queue, type, agent, state or label:NAME')
    .optional()
    .describe('makes `groups`: queue, type, agent, state or label:NAME'),
  stepMs: z.coerce
    .number()
    .int()
    .min(1000)
    .max(Number.MAX_SAFE_INTEGER)
    .optional()
    .describe('makes `buckets` of this length, from `since` on'),
  count: z.enum(['ends', 'tasks']).default('ends').describe('with tasks, an end that was retried or dismissed adds only its usage'),
  maxCauses: z.coerce.number().int().min(1).max(10_000).optional().describe('limit of `causes`; 100 by default'),
  cursor: historyCursor.optional(),
});

const tally = z.object({
  succeeded: count,
  dead: count,
  cancelled: count,
  expired: count,
  ran: count.describe('those that have ended at an agent'),
  waitedMs: ms.describe('the sum for these, before their last attempts'),
  durationMs: ms.describe('the sum for these, of their last attempts'),
  usage: z.record(text, z.number()).describe('of all attempts, by unit'),
});

export const statsAnswer = z.object({
  total: tally,
  groups: z.array(tally.extend({ key: text.describe('empty for tasks without an agent, or without the label') })),
  buckets: z.array(tally.extend({ at: date })).describe('those with ends, the oldest first'),
  causes: z
    .array(
      z.object({
        cause: text.describe('the error, with … in place of numbers, ids and quoted texts'),
        count,
        task: text.describe('the newest with this cause'),
        lastAt: date,
      }),
    )
    .describe('of dead and expired tasks: the most frequent ones, in that order'),
  cursor: text.optional().describe('there are older ends: repeat the request with it, and add the answers'),
  gaps: gapsAnswer,
  missingCells,
});

export type EndTally = z.infer<typeof tally>;
export type HistoryStats = z.infer<typeof statsAnswer>;
