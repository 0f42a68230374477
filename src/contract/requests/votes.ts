import * as z from 'zod';
import { dayMs } from '../../core/time.ts';
import { requestParts } from '../request-parts.ts';

const { duration, maxWaitMs, viewed, limit } = requestParts;

const voteId = z
  .string()
  .regex(/^[0-9a-f]{64}(\.\d{1,4})?$/, 'must be a vote id: 64 hexadecimal digits, followed by .K for item K of several');

const bytesUpTo = (max: number) =>
  z
    .string()
    .min(1)
    .refine((text) => Buffer.byteLength(text) <= max, `at most ${max} bytes`);
export const voteParams = z.strictObject({ id: voteId });

const timeToVote = z.number().int().min(100).max(604_800_000);

const voteBody = z.strictObject({
  subject: bytesUpTo(256),
  kind: bytesUpTo(64).default('decision'),
  payload: z.unknown().optional(),
  options: z
    .array(bytesUpTo(64))
    .min(2)
    .max(8)
    .refine((options) => new Set(options).size === options.length, 'options must be distinct')
    .default(['approve', 'reject']),
  minSupport: z.number().int().min(1).max(128).optional(),
  timeoutMs: timeToVote.default(5000),
  validMs: z
    .number()
    .int()
    .min(1000)
    .max(365 * dayMs)
    .optional()
    .describe('how long from now the decision may be acted on; by default until a day after the time to vote'),
  bundle: z.boolean().default(true),
  wait: z.number().int().min(0).max(maxWaitMs).optional(),
});

/** The vote of a handler's wait. */
export const awaitedVoteBody = voteBody.omit({ bundle: true, wait: true }).extend({ timeoutMs: timeToVote.default(dayMs) });

export const votesBody = z.union([z.array(voteBody).max(1000), voteBody]);
export const ballotBody = z.strictObject({ choice: bytesUpTo(64) });
export const voteQuery = z.strictObject({ consistency: viewed, wait: duration.optional() });
export const votesQuery = z.strictObject({
  consistency: viewed,
  search: requestParts.search.describe('a part of their subjects or kinds, in any case, or the beginning of their ids'),
  cursor: voteId.optional(),
  limit,
});
export type VoteBody = z.infer<typeof voteBody>;
export type AwaitedVoteBody = z.infer<typeof awaitedVoteBody>;
