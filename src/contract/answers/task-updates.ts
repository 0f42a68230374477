import * as z from 'zod';
import { taskStates } from '../../tasks/task.ts';
import { answerParts } from '../answer-parts.ts';

const { text, int, number, index } = answerParts;

const about = z.object({
  task: text,
  type: text,
  parent: text.optional().describe('absent for the followed task'),
  name: text.optional().describe('of the call or the spawn that has made the task'),
});

/** The data of a server-sent event of `GET /v1/tasks/ID/follow`. */
export const updateAnswer = z.discriminatedUnion('kind', [
  about.extend({
    kind: z.literal('state'),
    state: z.enum(taskStates),
    agent: text.optional(),
    reason: text.optional(),
    index,
    last: z.literal(true).optional().describe('the followed task has ended, and no update follows'),
  }),
  about.extend({ kind: z.literal('progress'), progress: number, note: text.optional() }),
  about.extend({ kind: z.literal('output'), text }),
  about.extend({ kind: z.literal('gap'), bytes: int.optional().describe('absent if no one knows how much is missing') }),
]);
