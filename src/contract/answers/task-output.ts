import * as z from 'zod';
import { taskStates } from '../../tasks/task.ts';
import { gapsAnswer } from '../history.ts';

export const outputAnswer = z.object({
  id: z.string(),
  state: z.enum(taskStates),
  fence: z.int().describe('of the attempt; 0 before the first'),
  offset: z.int().describe("bytes of the attempt's output before `text`"),
  end: z.int().describe('the same after `text`'),
  text: z.string().describe('all of it, or what follows the last part that is not kept'),
  earlier: z
    .array(z.object({ offset: z.int(), end: z.int(), text: z.string() }))
    .optional()
    .describe('the parts before `text`; the bytes between them are not kept'),
  earlierRuns: z.array(z.int()).optional().describe("the fences of the attempt's runs before its waits; read each with `attemptFence`"),
  archived: z.literal(true).optional().describe('only the history has the task'),
  gaps: gapsAnswer,
});

export const attachedAnswer = z.object({ name: z.string(), bytes: z.int(), sha256: z.string() });
