import * as z from 'zod';
import { answerParts } from '../answer-parts.ts';

const { index, named } = answerParts;

export const replicationAnswer = named(
  'Replication',
  z.object({
    leader: z.string().describe("the leader's id"),
    term: z.int(),
    commitIndex: index,
    pendingEntries: z.int().describe("indices in the leader's log that are not committed yet"),
    members: z.array(
      z.object({
        nodeId: z.string(),
        name: z.string(),
        role: z.enum(['leader', 'follower', 'learner']),
        region: z.string().nullable(),
        zone: z.string().nullable(),
        state: z.enum(['replicate', 'probe', 'snapshot']).describe('probe: the leader is finding out where their logs agree'),
        matchIndex: index.describe('the last index on its disk; 0 until it has told this leader'),
        lagEntries: z.int().describe('committed indices that it lacks'),
        lagMs: z.int().describe('time since the first of them was committed, or since this leader began'),
        lastContactMs: z.int().describe('time since the leader last heard it, or since this leader began'),
      }),
    ),
  }),
);
