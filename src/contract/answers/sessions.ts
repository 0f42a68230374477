import * as z from 'zod';
import { answerParts } from '../answer-parts.ts';

const { index, named, pageOf } = answerParts;

const expiresInMs = z.int().describe('it lasts at least this long from when the request was sent, unless it is written or deleted');
export const lifeAnswer = z.object({ id: z.string(), version: index, expiresInMs });
export const touchedKeyAnswer = z.object({ key: z.string(), version: index, expiresInMs });

export const sessionAnswer = named(
  'Session',
  z.object({
    id: z.string(),
    data: z.unknown(),
    version: index,
    ttlMs: z.int().optional().describe('absent if its key was written without one'),
    expiresInMs: z.int().optional().describe("time left on the leader's timer; absent in lists and local reads"),
  }),
);
export const sessionsAnswer = pageOf(sessionAnswer);
export const deletedSessionAnswer = lifeAnswer.extend({ version: index.describe('index of the deletion'), expiresInMs: z.literal(0) });
