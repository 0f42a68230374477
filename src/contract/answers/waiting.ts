import * as z from 'zod';
import { answerParts } from '../answer-parts.ts';

const { text, named, listOf } = answerParts;

export const waitingAnswer = listOf(
  named(
    'Waiting',
    z.object({
      gate: z.enum([
        'approval',
        'after',
        'budget',
        'task-budget',
        'batch-budget',
        'batch',
        'outage',
        'paused',
        'agent',
        'rest',
        'review',
        'landing',
        'agreement',
        'stall',
      ]),
      agent: text.optional().describe('the agent that rests'),
      queue: text,
      batch: text.optional().describe('the batch that waits as a whole'),
      task: text.optional(),
      title: text.optional(),
      prompt: text.optional().describe('of a change: its beginning, in one line'),
      detail: text,
      next: text.optional().describe('the command that helps'),
      or: text.optional().describe('another one'),
    }),
  ),
).extend({ isCut: z.boolean().describe('there may be more') });
