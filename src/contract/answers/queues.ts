import * as z from 'zod';
import { fillLevels, historyModes } from '../../tasks/queues.ts';
import { strategyNames } from '../../tasks/strategies/all.ts';
import { answerParts } from '../answer-parts.ts';
import { indexAnswer } from './general.ts';

const { text, int, number, date, named, pageOf } = answerParts;

const rate = z.object({ count: int, perMs: int, burst: int });

export const queueDeletionAnswer = indexAnswer.extend({
  dead: z
    .object({ count: int, newest: z.array(text).describe('the ids of up to 10 of them') })
    .optional()
    .describe('its dead tasks, which can be retried only once the queue exists again; absent without any'),
});

export const queueAnswer = named(
  'Queue',
  z.object({
    name: text,
    paused: z.boolean(),
    pause: z.object({ by: text.optional(), reason: text.optional(), at: date }).optional(),
    weight: int,
    strategy: z.enum(strategyNames),
    weights: z.object({ load: number, latency: number, failures: number }),
    requires: z.array(text),
    swarm: text.optional(),
    task: z.object({
      priority: int,
      maxAttempts: int,
      leaseMs: int,
      attemptTimeoutMs: int.optional(),
      backoff: z.object({ baseMs: int, factor: number, maxMs: int }),
    }),
    maxWaiting: int,
    warnAt: number,
    maxRunning: int.optional(),
    rate: rate.optional(),
    intake: rate.optional(),
    budget: z
      .object({ perMs: int.optional() })
      .catchall(z.object({ limit: number, reserve: number }))
      .optional(),
    breaker: z.object({ failures: int, openMs: int, trialMs: int }),
    dead: z.object({ keep: int, forMs: int }),
    keepMs: int,
    agingMs: int,
    history: z.enum(historyModes),
    warnings: z.array(text).optional().describe('about settings that have no effect'),
    spent: z.record(text, number).optional().describe('of the budget, in the present period'),
    periodEndsAt: date.optional(),
    waiting: int,
    running: int.describe('tasks that agents hold'),
    tasks: z.record(text, int).describe('by state'),
    level: z.enum(fillLevels),
    closed: z.array(z.object({ gate: text, detail: text, next: text.optional() })).describe('the gates that keep its tasks from starting'),
  }),
);

export const queuesAnswer = pageOf(queueAnswer);
