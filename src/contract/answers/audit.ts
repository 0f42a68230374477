import * as z from 'zod';
import { answerParts } from '../answer-parts.ts';

const { index, text, node } = answerParts;

const chain = text.describe('hash chain up to this index, hexadecimal');

export const auditAnswer = z.object({
  renewals: z.array(index).describe('the entries that began an epoch with the same members'),
  clusterId: text,
  after: z.object({ index, chain }),
  erased: z.boolean().optional().describe('true if the entries up to `after` are left out for an erasure'),
  entries: z.array(z.object({ index, term: z.int(), kind: text, count: z.int(), data: text.describe('base64'), chain })),
  heads: z.array(z.object({ node, index, chain, signature: text.describe('base64') })),
  sessions: z.array(z.object({ id: index, by: text })).describe('the tokens of open sessions, unless there are no entries'),
});
