import * as z from 'zod';
import { taskId } from '../../core/ids.ts';
import { maxPromptLength, maxSchemaLength } from '../../core/instructions.ts';
import { baggagePattern, isTracestate, maxBaggageLength, maxTracestateLength, traceparentForm } from '../../core/trace-headers.ts';
import {
  attemptTimeoutMs,
  leaseMs,
  maxAfter,
  maxAmount,
  maxAttempts,
  maxBackoffFactor,
  maxBackoffMs,
  maxDelayMs,
  maxErrorLength,
  maxNameLength,
  maxNoteLength,
  maxOutputBytes,
  maxProgress,
  maxProgressNoteLength,
  maxRestMs,
  raceBounds,
  maxStackLength,
  taskLabels,
  unitPattern,
} from '../../state/bounds.ts';
import { hasKeyIfInOrder, inOrderRule } from '../../state/input-rules.ts';
import { areDistinct } from '../../state/work-fields.ts';
import { maxUnits } from '../../tasks/limits.ts';
import { restScopes } from '../../tasks/resting.ts';
import type { ClientOption } from '../../tasks/task-options.ts';
import { taskStates } from '../../tasks/task.ts';
import { maxOutputOffset } from '../../wire/output.ts';
import { historyFilterFields } from '../history.ts';
import { recordOf, requestParts } from '../request-parts.ts';

const { name, taskName, tag, tags, index, duration, consistency, limit } = requestParts;

export const taskLabelsBody = recordOf(taskLabels.most, 'labels', z.string().min(1).max(taskLabels.name), z.string().max(taskLabels.value));
export const amountsBody = recordOf(maxUnits, 'units', z.string().regex(unitPattern), z.number().min(0).max(maxAmount));
const usage = amountsBody.optional().describe('totals of this attempt so far, by unit');
export const taskParams = z.strictObject({ id: taskName });

const raceRule = `must be ${raceBounds.minRunners} to ${raceBounds.maxRunners} different capabilities`;

export const taskBody = z.strictObject({
  id: taskName.optional(),
  type: tag,
  payload: z
    .unknown()
    .optional()
    .transform((payload) => payload ?? null),
  prompt: z.string().min(1).max(maxPromptLength).optional().describe('a template, in which {{name}} stands for that field of the payload'),
  answerSchema: z
    .record(z.string(), z.unknown())
    .refine((schema) => JSON.stringify(schema).length <= maxSchemaLength, `the limit is ${maxSchemaLength} characters of JSON`)
    .optional()
    .describe('JSON Schema, which the worker checks the result against'),
  requires: tags.default([]),
  swarm: tag.optional(),
  to: name.optional().describe('the only agent that may run it; the task waits while that agent is away'),
  priority: z.number().int().min(0).max(9).optional().describe("highest first; by default the queue's, which is 0"),
  maxAttempts: z.number().int().min(1).max(maxAttempts).optional().describe("by default the queue's, which is 3"),
  leaseMs: z.number().int().min(leaseMs.min).max(leaseMs.max).optional().describe("by default the queue's, which is 10000"),
  deadlineMs: z.number().int().min(1).max(maxDelayMs).optional(),
  attemptTimeoutMs: z
    .int()
    .min(attemptTimeoutMs.min)
    .max(attemptTimeoutMs.max)
    .optional()
    .describe("an attempt fails after this long; by default the queue's, which is none"),
  delayMs: z.number().int().min(0).max(maxDelayMs).default(0),
  startAt: z.iso.datetime({ offset: true }).optional().describe('the time of the first attempt, in place of delayMs'),
  backoff: z
    .strictObject({
      baseMs: z.number().int().min(0).max(maxBackoffMs),
      factor: z.number().min(1).max(maxBackoffFactor),
      maxMs: z.number().int().min(0).max(maxBackoffMs),
    })
    .optional()
    .describe("by default the queue's, which is 1 s, doubled up to a minute"),
  queue: name.optional().describe('by default that of the first rule that fits, or `default`'),
  title: z.string().min(1).max(maxNoteLength).optional(),
  labels: taskLabelsBody.optional(),
  after: z
    .array(taskName.transform(taskId))
    .max(maxAfter)
    .optional()
    .describe('tasks that must succeed first: existing ones, or earlier items'),
  afterFailure: z.enum(['wait', 'cancel', 'run']).optional().describe('what to do if one of them fails; by default wait'),
  approval: z.enum(['person', 'vote']).optional(),
  budget: amountsBody.optional().describe('at this usage of the task, its retries and its children, all of them wait for a person'),
  race: z
    .array(tag)
    .min(raceBounds.minRunners, raceRule)
    .max(raceBounds.maxRunners, raceRule)
    .refine(areDistinct, raceRule)
    .optional()
    .describe('capabilities: an agent of each gets a copy of the task, and the first success is its result'),
  agree: z
    .int()
    .min(raceBounds.minRunners)
    .max(raceBounds.maxRunners)
    .optional()
    .describe('the race succeeds once so many different agents give equal answers; otherwise a person picks one'),
  agreeOn: z
    .array(z.string().min(1).max(raceBounds.fieldLength))
    .min(1)
    .max(raceBounds.comparedFields)
    .optional()
    .describe('the fields that must be equal; by default those of answerSchema that are not free text, or the whole answer'),
  key: z.string().min(1).max(maxNameLength).optional().describe('of the tasks of a queue with one key, one runs at a time'),
  inOrder: z.boolean().optional().describe('also waits for all older tasks with its key'),
  correlation: z.string().min(1).max(maxNameLength).optional(),
  traceparent: z.string().regex(traceparentForm, 'must be in the form of W3C Trace Context').optional(),
  tracestate: z
    .string()
    .max(maxTracestateLength)
    .refine(isTracestate, 'must be in the form of W3C Trace Context: name=value,name=value')
    .optional(),
  baggage: z.string().max(maxBaggageLength).regex(baggagePattern, 'must be in the form of W3C Baggage: name=value,name=value').optional(),
} satisfies Record<ClientOption, z.ZodType> & z.ZodRawShape);

const checkedTask = taskBody.refine(hasKeyIfInOrder, { path: ['inOrder'], error: inOrderRule });
/** Limit of the tasks in one request. */
const maxListed = 1000;
export const taskListBody = z.array(checkedTask).max(maxListed);
export const tasksBody = z.union([taskListBody, checkedTask]);
export const submitQuery = z.strictObject({ wait: duration.optional().describe('how long to wait while the queue has no room') });

export const retryBody = z
  .strictObject({ from: requestParts.stepName.optional().describe('forgets this step and all later ones') })
  .optional();

export const gateBody = z.strictObject({
  open: z.boolean().describe('false cancels the task'),
  by: z.string().min(1).max(maxNameLength).optional().describe("the person's name, for the history"),
  reason: z.string().min(1).max(maxNoteLength).optional(),
});

export const pickBody = z.strictObject({ runner: taskName.describe("one of the task's `answers`"), by: gateBody.shape.by });

export const taskQuery = z.strictObject({ consistency, wait: duration.optional() });

export const tasksQuery = z.strictObject({
  consistency,
  order: z.enum(['oldest', 'newest']).default('oldest').describe('which tasks come first'),
  state: z.enum(taskStates).optional(),
  prefix: taskName.optional().describe('the beginning of their ids'),
  type: tag.optional(),
  agent: name.optional(),
  queue: name.optional(),
  batch: taskName.optional(),
  label: historyFilterFields.label,
  search: historyFilterFields.search,
  since: historyFilterFields.since.describe('ended at this time or later; an unfinished task counts by its submission'),
  until: historyFilterFields.until.describe('the same, before this time'),
  correlation: z.string().min(1).max(maxNameLength).optional(),
  limit,
  cursor: z
    .string()
    .regex(/^\d{1,16}(\.\d{1,10})?$/, 'must be the cursor of a page')
    .transform(Number)
    .optional(),
});

/** Only dead tasks can be deleted. */
export const purgeQuery = z.strictObject({ state: z.literal('dead'), type: tag.optional(), queue: name.optional() });

export const completeBody = z.strictObject({
  fence: index,
  result: z
    .unknown()
    .optional()
    .transform((result) => result ?? null),
  usage,
});

export const failBody = z.strictObject({
  fence: index,
  error: z.string().max(maxErrorLength),
  stack: z.string().max(maxStackLength).optional().describe('of the error, with its causes'),
  retryable: z.boolean().default(true),
  usage,
});

export const releaseBody = z.strictObject({
  fence: index,
  usage,
  to: tag.optional().describe('a capability that the next agent must have, or agent:NAME for one agent'),
  begun: z.boolean().default(true).describe('false if the agent has not touched the task: then it costs no reserve of a budget'),
  rest: z
    .strictObject({
      reason: z.string().min(1).max(maxNoteLength),
      forMs: z.int().min(0).max(maxRestMs).optional(),
      scope: z.enum(restScopes).optional().describe('`agent` for a fault that the others of its account do not have'),
    })
    .optional()
    .describe(
      "the agent can't work: the release costs nothing, and it and its account get no task for `forMs`, or else for a growing time",
    ),
});

/** Each item is the body for one task, with its id. */
export const completionsBody = z.array(completeBody.extend(taskParams.shape)).max(maxListed);
export const releasesBody = z.array(releaseBody.extend(taskParams.shape)).max(maxListed);
export const taskIdsBody = z.array(taskParams).max(maxListed);

export const taskHeartbeatBody = z
  .strictObject({
    fence: index,
    progress: z.number().min(-maxProgress).max(maxProgress).optional(),
    note: z.string().max(maxProgressNoteLength).optional().describe('words about the progress; volatile, like that'),
    output: z
      .strictObject({
        text: z.string().max(maxOutputBytes),
        offset: index
          .max(maxOutputOffset)
          .optional()
          .describe('bytes of UTF-8 that the attempt wrote before; with it, a repeat counts once'),
      })
      .optional()
      .describe('new output of this attempt; volatile'),
    usage,
  })
  .refine(({ note, progress }) => note === undefined || progress !== undefined, { path: ['note'], error: 'needs progress' });

export type TaskRequest = z.infer<typeof taskBody>;
