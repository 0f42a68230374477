import * as z from 'zod';
import { taskStates } from '../../tasks/task.ts';

export const outputAnswer = z.object({
  id: z.string(),
  state: z.enum(taskStates),
  fence: z.int().describe('of the newest attempt; 0 before the first'),
  offset: z.int().describe("bytes of the attempt's output before `text`"),
  end: z.int().describe('the same after `text`'),
  text: z.string(),
});
