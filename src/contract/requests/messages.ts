import * as z from 'zod';
import { maxMessageLength } from '../../state/bounds.ts';
import { requestParts } from '../request-parts.ts';

const { name, taskName } = requestParts;

export const messageBody = z.strictObject({
  text: z.string().min(1).max(maxMessageLength),
  from: name.optional().describe('the agent that speaks; with a token, one that this token has registered'),
  task: taskName.optional().describe('the task that it is about'),
});
