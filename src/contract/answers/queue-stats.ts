import * as z from 'zod';
import { taskStates } from '../../tasks/task.ts';
import { answerParts } from '../answer-parts.ts';

const { int, date, named, pageOf } = answerParts;

const durations = named(
  'Durations',
  z.object({
    count: int,
    sumMs: int,
    maxMs: int,
    p50Ms: int.describe('at least half took no longer'),
    p95Ms: int,
    p99Ms: int,
    p999Ms: int.describe('at least 99.9 % took no longer'),
    counts: z.array(int).describe('one for each of boundsMs, and one for all that took longer'),
  }),
);

const figures = z.object({
  submitted: int,
  waited: durations,
  ran: durations,
  ends: z.array(z.object({ state: z.enum(taskStates), reason: z.string().optional(), count: int })),
  breakersOpened: int,
  outages: int,
  mostWaiting: int,
});

const summary = figures.extend({
  queue: z.string(),
  since: date.describe('this node has counted everything after this time'),
  waiting: int,
  running: int,
});

const total = z.object({ at: date, succeeded: int, mostWaiting: int });

const shared = {
  boundsMs: z.array(int),
  breakersOpen: int.describe('of all agents'),
  ruleCache: z.object({ hits: int, misses: int }).describe('of all queues, since this node loaded its state'),
};
export const allQueueStatsAnswer = pageOf(summary).extend({
  ...shared,
  minutes: z.array(total).describe('sums over the queues of this page'),
});
export const queueStatsAnswer = summary.extend({ ...shared, minutes: z.array(figures.extend({ at: date })) });
