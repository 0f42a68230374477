import * as z from 'zod';
import { handlerOptions } from '../../tasks/task-options.ts';
import { taskStates } from '../../tasks/task.ts';
import { answerParts } from '../answer-parts.ts';
import { instructionFields } from './instructions.ts';
import { optionFields } from './tasks.ts';

const { text, ms, named, listOf, count } = answerParts;

export const claimedAnswer = named(
  'ClaimedTask',
  z.object({
    taskId: text,
    type: text,
    payload: z.unknown(),
    attempt: z.int(),
    fence: z.int(),
    leaseMs: ms,
    deadlineMs: ms.optional(),
    attemptTimeoutMs: ms.optional().describe('the time that is left for this attempt'),
    mustBegin: z.boolean(),
    steps: count.optional().describe('the number of its saved or retried steps; absent until an upgrade to state version 6 is finished'),
    hasCheckpoint: z.boolean().optional(),
    createdIndex: count.optional().describe('the key of a step is taskId/createdIndex/rewinds/name'),
    rewinds: count.optional().describe('retries from a step; 0 if absent'),
    queue: text.optional().describe('absent for the queue default'),
    correlation: text.optional(),
    traceparent: text.optional(),
    ...optionFields(handlerOptions),
    ...instructionFields,
    after: z
      .array(z.object({ id: text, state: z.enum(taskStates), result: z.unknown().optional(), omitted: z.literal(true).optional() }))
      .optional()
      .describe('its predecessors; a result that would make all of them longer than 64 KiB is `omitted`: read its task'),
  }),
);

export const claimAnswer = listOf(claimedAnswer).extend({
  leasedAfterMs: ms.optional().describe('with `start: false`: the leases began at least this long after the claim had arrived'),
});

const news = z.object({
  began: z.string().optional().describe('the first task that the agent began after that index, if this node still has the event'),
  message: count.optional().describe('the number of its first message after that index, likewise'),
  unread: z.int(),
  mayGetWork: z.boolean().describe('false if a claim would certainly return nothing now'),
  lastSeenMs: z.number().optional(),
});

export const holdingsAnswer = z.object({
  generation: count,
  state: z.enum(['up', 'draining', 'down']),
  capabilities: z.array(z.string()),
  swarms: z.array(z.string()),
  index: count,
  items: z.array(
    claimedAnswer.extend({
      title: z.string().optional(),
      error: z.string().optional(),
      progress: z.number().optional(),
      needs: z.array(z.string()).describe('what it requires, without quorate.steps and the `to` of a release'),
      swarm: z.string().optional(),
    }),
  ),
  cursor: z.string().optional().describe('if it holds more tasks: asks for the next page'),
  fence: count.optional().describe('of `task`, if its last assignment was to this registration'),
  hasMail: z.boolean().optional().describe('false if it has no unread message, and none was dropped'),
  news: news.optional(),
  ready: z.string().optional().describe('a task that a claim could get now: a pending one, or that of a silent soft agent'),
});
