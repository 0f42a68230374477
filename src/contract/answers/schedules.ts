import * as z from 'zod';
import { answerParts } from '../answer-parts.ts';
import { scheduledTask } from './tasks.ts';

const { text, date, named, pageOf } = answerParts;

export const scheduleAnswer = named(
  'Schedule',
  z.object({
    name: text,
    cron: text,
    tz: text,
    overlap: z.enum(['skip', 'queue']),
    missed: z.enum(['last', 'all', 'none']),
    task: scheduledTask,
    nextAt: date.nullable(),
    lastTask: text.optional(),
    paused: z.literal(true).optional().describe('its dates make no task'),
  }),
);

export const schedulesAnswer = pageOf(scheduleAnswer);
