import * as z from 'zod';
import { fillLevels } from '../tasks/queues.ts';
import { strategyNames } from '../tasks/strategies/all.ts';
import { answerParts, scheduledTask, seatCheckpoint } from './answers.ts';

// Responses about queues, rules, groups and schedules.

const { index, named, listOf, pageOf } = answerParts;
const [text, int, number, date] = [z.string(), z.int(), z.number(), z.iso.datetime()];

const rate = z.object({ count: int, perMs: int, burst: int });
const queue = named(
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
export const queueAnswer = queue;
export const queuesAnswer = pageOf(queue);

const rule = named(
  'Rule',
  z.object({
    id: text,
    when: z.record(text, z.union([text, z.object({ re: text })])),
    to: z.union([text, z.array(z.object({ queue: text, weight: int }))]),
    by: text.optional(),
  }),
);
export const routesAnswer = z.object({ rules: z.array(rule), version: index });
export const routeTestAnswer = z.object({ queue: text, rule: text.nullable() });

export const waitingAnswer = listOf(
  named(
    'Waiting',
    z.object({
      gate: z.enum(['approval', 'after', 'budget', 'outage', 'paused', 'agent', 'rest']),
      agent: text.optional().describe('the agent that rests'),
      queue: text,
      task: text.optional(),
      title: text.optional(),
      detail: text,
      next: text.optional().describe('the command that helps'),
      or: text.optional().describe('another one'),
    }),
  ),
).extend({ isCut: z.boolean().describe('there may be more') });

const group = named(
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
export const groupAnswer = group;
export const groupsAnswer = pageOf(group);

const schedule = named(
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
  }),
);
export const scheduleAnswer = schedule;
export const schedulesAnswer = pageOf(schedule);
