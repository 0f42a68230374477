import * as z from 'zod';
import {
  digestLength,
  maxAmount,
  maxKeyLength,
  maxNameLength,
  maxNoteLength,
  maxScheduleNameLength,
  queueBounds,
  ruleBounds,
  taskLabels,
  unitPattern,
} from '../state/bounds.ts';
import { hasKeyIfInOrder, inOrderRule } from '../state/input-rules.ts';
import { maxUnits } from '../tasks/limits.ts';
import { strategyNames } from '../tasks/strategies/all.ts';
import { recordOf, schemaParts, taskBody, taskLabelsBody } from './schemas.ts';

// Requests about queues, rules, groups and schedules.

const { name, tag, pathTag, tags, index, consistency, limit, cursor } = schemaParts;
const whole = (min: number, max: number) => z.number().int().min(min).max(max);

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
export const pagesQuery = z.strictObject({ consistency, limit, cursor });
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
  dead: someOf({ keep: whole(0, queueBounds.keep), forMs: whole(0, queueBounds.perMs) }),
  keepMs: whole(0, queueBounds.perMs).describe('how long ended tasks stay, other than dead ones'),
  agingMs: whole(0, queueBounds.perMs).describe('an overtaken task gains one step of priority in this time; 0 for never'),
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

const labelName = z.string().min(1).max(taskLabels.name);
const pattern = z.string().max(ruleBounds.pattern);
const condition = z.union([pattern, z.strictObject({ re: pattern })], 'must be a text, or {"re": TEXT}; put a number in quotes');
const ruleSchema = z.strictObject({
  id: name,
  when: recordOf(ruleBounds.conditions, 'conditions', labelName, condition),
  to: z.union([
    name,
    z
      .array(z.strictObject({ queue: name, weight: whole(1, queueBounds.weight).default(1) }))
      .min(1)
      .max(ruleBounds.targets),
  ]),
  by: labelName.optional(),
});
export const routesBody = z.strictObject({ rules: z.array(ruleSchema).max(ruleBounds.rules), ifVersion: index.optional() });
/** As in a rule, `type` and `swarm` may also stand among the labels. */
export const routeTestBody = taskBody
  .pick({ id: true, type: true, swarm: true, key: true })
  .partial()
  .extend({ labels: taskLabelsBody.default({}) });

export const groupParams = z.strictObject({ name: pathTag });
export const moveBody = z.strictObject({ to: name, fence: index.optional().describe('moves the seat only if it still has this fence') });
export const checkpointBody = z.strictObject({
  fence: index,
  seq: index,
  digest: z.string().max(digestLength),
  ref: z.string().max(maxKeyLength),
});

export const scheduleParams = z.strictObject({ name: name.max(maxScheduleNameLength) });
export const scheduleBody = z.strictObject({
  cron: z.string().min(1).max(maxNameLength).describe('five fields, or six with the seconds first'),
  tz: z.string().min(1).max(maxNameLength).default('UTC'),
  task: taskBody
    .omit({ id: true, after: true, afterFailure: true, startAt: true })
    .refine(hasKeyIfInOrder, { path: ['inOrder'], error: inOrderRule }),
  overlap: z.enum(['skip', 'queue']).default('skip'),
  missed: z.enum(['last', 'all', 'none']).default('last'),
});
