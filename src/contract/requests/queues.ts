import * as z from 'zod';
import { maxAmount, maxNameLength, maxNoteLength, queueBounds, unitPattern } from '../../state/bounds.ts';
import { allDeadTasks, maxUnits } from '../../tasks/limits.ts';
import { historyModes } from '../../tasks/queues.ts';
import { strategyNames } from '../../tasks/strategies/all.ts';
import { requestParts } from '../request-parts.ts';
import { taskBody } from './tasks.ts';

const { name, tag, tags, whole } = requestParts;

/** Some of these settings. Null gives one its default again. */
const someOf = (shape: Readonly<Record<string, z.ZodType>>) =>
  z.strictObject(Object.fromEntries(Object.entries(shape).map(([setting, schema]) => [setting, schema.nullish()])));

const period = whole(1, queueBounds.perMs);
const rate = someOf({ count: whole(1, queueBounds.count), perMs: period, burst: whole(1, queueBounds.burst) });
const amount = z.number().min(0).max(maxAmount);
const factor = z.number().min(0).max(queueBounds.weight);
const { priority, maxAttempts, leaseMs, backoff, attemptTimeoutMs } = taskBody.shape;

const budget = z
  .object({ perMs: period.nullish().describe('length of a period, counted from 1970 in UTC; without it the budget is never refilled') })
  .catchall(someOf({ limit: amount, reserve: amount }).nullable())
  .refine((given) => Object.keys(given).every((unit) => unitPattern.test(unit)), `a unit must match ${unitPattern.source}`)
  .describe(`at most ${maxUnits} units, such as usd or tokens`);

export const queueParams = z.strictObject({ name });

const settings = someOf({
  weight: whole(1, queueBounds.weight),
  strategy: z.enum(strategyNames),
  weights: someOf({ load: factor, latency: factor, failures: factor }).describe('of the strategy load-aware'),
  requires: tags,
  swarm: tag,
  task: someOf({ priority, maxAttempts, leaseMs, attemptTimeoutMs, backoff: someOf(backoff.unwrap().shape) }),
  maxWaiting: whole(1, queueBounds.maxWaiting),
  warnAt: z.number().min(0.01).max(1),
  maxRunning: whole(1, queueBounds.maxRunning),
  rate: rate.describe('of starts'),
  intake: rate.describe('of submissions'),
  breaker: someOf({
    failures: whole(1, queueBounds.failures),
    openMs: whole(1, queueBounds.breakerMs),
    trialMs: whole(1, queueBounds.breakerMs),
  }),
  dead: someOf({ keep: whole(0, allDeadTasks), forMs: whole(0, queueBounds.perMs) }),
  keepMs: whole(0, queueBounds.perMs).describe('how long ended tasks stay, other than dead ones'),
  agingMs: whole(0, queueBounds.perMs).describe('an overtaken task gains one step of priority in this time; 0 for never'),
  history: z.enum(historyModes).describe('the ended tasks that the history keeps'),
});

export const queueBody = z
  .strictObject({
    ...settings.shape,
    budget: budget.nullish(),
    paused: z
      .union([
        z.boolean(),
        z.strictObject({ by: z.string().min(1).max(maxNameLength).optional(), reason: z.string().min(1).max(maxNoteLength).optional() }),
      ])
      .optional(),
  })
  .default({});
