import * as z from 'zod';
import { answerParts } from '../answer-parts.ts';

const { text, int, named, pageOf } = answerParts;

export const seatCheckpoint = z
  .object({ seq: z.int(), digest: text, ref: text })
  .describe('an heir with an older state must load `ref` first');

export const groupAnswer = named(
  'Group',
  z.object({
    name: text,
    holder: text.nullable(),
    generation: int,
    fence: int,
    checkpoint: seatCheckpoint.optional(),
    members: z.array(z.object({ id: text, role: z.enum(['primary', 'backup']).optional() })).describe('the first 1000 that are up'),
  }),
);

export const groupsAnswer = pageOf(groupAnswer);
