import * as z from 'zod';
import { httpUrl } from './url.ts';

// `abort` lets `untilFirstFlaw` end a list at a text of the wrong form.
const name = z.string().regex(/^[\x21-\x7e]{1,128}$/, { error: 'must be 1 to 128 visible ASCII characters', abort: true });
const url = httpUrl.regex(/^[\x21-\x7e]+$/, { abort: true });
const count = z.int().min(0);
/** A `Date` can hold it. */
const time = count.max(8e15);

/** A request to promote a node, in a file. */
export const requestSchema = z.strictObject({
  oldCluster: name,
  epoch: count,
  nodeId: name,
  http: url,
  term: count,
  index: count,
  newCluster: z.uuid(),
  notAfterMs: time,
  signatures: z.array(z.strictObject({ key: name, signature: name })).max(99),
});

/** Limit of the addresses at which a promotion is shown. */
export const maxOldMembers = 256;

/** A promotion in a genesis or a request. */
export const promotionSchema = requestSchema.extend({ atMs: time, seal: name, oldMembers: z.array(url).max(maxOldMembers) });

/** A node's answer to the question whether another may be promoted. */
export const standingSchema = z.object({
  clusterId: name,
  promotions: z.array(promotionSchema).describe('those that led to this cluster, or the one that ended it'),
  node: z
    .object({
      nodeId: name,
      logEnd: z.object({ term: count, index: count }),
      isWhole: z.boolean().describe('false if it lost its store or its log, or has an empty one'),
      leaderMs: count.describe('time since it last heard a leader, or since its start'),
    })
    .optional()
    .describe('absent if a promotion has ended its cluster'),
});
