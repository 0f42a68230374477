import * as z from 'zod';
import type { NodeService } from '../../node/service.ts';
import { answerParts } from '../answers.ts';
import { route, type Route } from '../route.ts';
import { noQuery } from '../schemas.ts';

const { index, named } = answerParts;

const replicationAnswer = named(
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

export const replicationRoute = (node: NodeService): Route =>
  route({
    method: 'GET',
    path: '/v1/replication',
    needs: 'read',
    summary: 'How far each member is behind the log, and when the leader last heard it',
    query: noQuery,
    answers: { 200: replicationAnswer },
    handle: async ({ signal }) => ({ body: await node.replication({ signal }) }),
  });
