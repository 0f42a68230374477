import * as z from 'zod';
import { answerParts } from '../answer-parts.ts';

const { index, text, ms, node, named, listOf } = answerParts;

export const memberAnswer = named(
  'Member',
  z.object({
    nodeId: text,
    name: text,
    http: text,
    peer: text,
    voter: z.boolean(),
    labels: z.record(text, text).optional(),
    spare: z.boolean().optional(),
  }),
);

export const membersAnswer = listOf(memberAnswer);
export const tokenAnswer = z.object({ token: text, ttlMs: ms });
const roster = z.object({ index, members: z.array(memberAnswer) });
export const rosterAnswer = z.object({ roster, by: text, signature: text, clusterId: text });

export const joinedAnswer = rosterAnswer.omit({ clusterId: true }).extend({
  genesis: z.looseObject({ version: z.literal(1), clusterId: text }),
  cells: z
    .array(z.object({ clusterId: text, voters: z.array(z.object({ nodeId: text, http: text, first: text.optional() })) }))
    .optional()
    .describe('the voters of all cells, if there are several'),
});

export const leftAnswer = z.object({ name: text, removed: z.boolean().describe('false if it stops although it is still a member') });
export const transferAnswer = z.object({ leader: node });

export const memberDrainedAnswer = z.object({ name: z.string(), clientsGone: z.boolean().describe('false if the time was up first') });
