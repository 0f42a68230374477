import * as z from 'zod';
import { maxNameLength, maxScheduleNameLength } from '../../state/bounds.ts';
import { hasKeyIfInOrder, inOrderRule } from '../../state/input-rules.ts';
import { requestParts } from '../request-parts.ts';
import { taskBody } from './tasks.ts';

const { name } = requestParts;

export const scheduleParams = z.strictObject({ name: name.max(maxScheduleNameLength) });

const asRead = 'read-only, and accepted so that a schedule can be written back as it was read';

export const scheduleBody = z.strictObject({
  cron: z.string().min(1).max(maxNameLength).describe('five fields, or six with the seconds first'),
  tz: z.string().min(1).max(maxNameLength).default('UTC'),
  task: taskBody
    .omit({ id: true, after: true, afterFailure: true, startAt: true })
    .refine(hasKeyIfInOrder, { path: ['inOrder'], error: inOrderRule }),
  overlap: z.enum(['skip', 'queue']).optional().describe('by default skip, or queue if missed is all'),
  missed: z.enum(['last', 'all', 'none']).default('last'),
  paused: z.boolean().optional().describe('by default it stays as it is'),
  name: z.string().optional().describe(asRead),
  nextAt: z.string().nullable().optional().describe(asRead),
  lastTask: z.string().optional().describe(asRead),
});
