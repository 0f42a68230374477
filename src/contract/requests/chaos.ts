import * as z from 'zod';

/** Long enough to watch autopilot replace a voter. */
const forMs = z.int().min(100).max(900_000).describe('the fault ends after this time at the latest');
const peers = z.array(z.string().max(128)).min(1).max(128).optional().describe('names of members; by default all others');

export const faultBody = z.discriminatedUnion('kind', [
  z.strictObject({ kind: z.literal('kill'), forMs }),
  z.strictObject({ kind: z.literal('pause'), forMs }),
  z.strictObject({ kind: z.literal('cut'), forMs, peers, direction: z.enum(['both', 'in', 'out']).default('both') }),
  z.strictObject({ kind: z.literal('delay'), forMs, peers, delayMs: z.int().min(1).max(10_000) }),
  z.strictObject({ kind: z.literal('memory'), forMs, megabytes: z.int().min(4).max(65_536) }),
  z.strictObject({ kind: z.literal('processor'), forMs, percent: z.int().min(1).max(95) }),
  z.strictObject({ kind: z.literal('disk'), forMs }),
]);
