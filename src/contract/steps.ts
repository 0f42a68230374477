import * as z from 'zod';
import { stepLimits } from '../core/steps.ts';
import { maxDelayMs, maxErrorLength } from '../state/bounds.ts';
import { movesAfterSave } from '../state/results.ts';
import { answerParts } from './answer-parts.ts';
import { requestParts } from './request-parts.ts';
import { amountsBody, completeBody, taskBody, taskParams } from './requests/tasks.ts';
import { awaitedVoteBody } from './requests/votes.ts';

const { stepName: name, index, whole, count, consistency, duration } = requestParts;
const { text, named } = answerParts;

const holder = completeBody.pick({ fence: true, usage: true });
const value = z.unknown().optional().describe('any JSON value; null if absent');
const seen = whole(0, stepLimits.steps)
  .optional()
  .describe('how many leading steps had returned when this step began; a retry runs later failed steps again');
const names = z.array(name).min(1).max(stepLimits.awaitedNames);

export const stepsQuery = z.strictObject({
  consistency,
  fence: count(Number.MAX_SAFE_INTEGER).optional().describe('for the holder of the task, which needs the scope work in place of read'),
  from: count(stepLimits.steps).optional().describe('with fence: leaves out so many leading steps'),
  wait: duration.optional().describe('with fence: how long to wait for a step after those'),
});

export const stepBody = holder.extend({
  name,
  value,
  error: z
    .string()
    .max(maxErrorLength)
    .optional()
    .describe('set if the step would fail again; the value may then have the name and fields of the error'),
  ms: index.default(0).describe('how long it took'),
  seen,
});

export const stepFailureBody = holder.extend({
  name,
  attempt: whole(1, stepLimits.attempts).describe('the number of the failed attempt of the step'),
  error: z.string().max(maxErrorLength),
});

export const cleanUpBody = holder.extend({
  name,
  task: taskBody.nullable().describe('null withdraws the clean-up task of this name'),
  seen,
});

export const inputParams = taskParams.extend({ other: taskParams.shape.id });
export const inputQuery = z.strictObject({ fence: count(Number.MAX_SAFE_INTEGER) });
export const inputAnswer = named('TaskInput', z.object({ id: text, state: text, result: z.unknown().optional(), error: text.optional() }));

export const taskCheckpointBody = holder.extend({
  value,
  seq: index.default(0).describe('under one fence, a checkpoint replaces none with a higher number'),
  stay: z.boolean().default(false).describe('after a wait or a loss, the task prefers this agent'),
});

export const childrenBody = holder.extend({
  name,
  tasks: z.array(taskBody).describe(`at most ${stepLimits.childrenAtOnce}`),
  detached: z.boolean().default(false).describe('they outlive their parent'),
  seen,
});

const waitFields = z.strictObject({
  name,
  ms: whole(0, maxDelayMs).optional().describe('alone, a sleep; otherwise a timeout, after which the outcome is null'),
  signals: names.optional().describe('waits for the oldest signal with one of these names'),
  join: z.union([name, names]).optional().describe('waits for the children of these spawns'),
  first: z.boolean().default(false).describe('with join: ends with the first child that succeeds, and cancels the others'),
});

export type WaitFields = z.infer<typeof waitFields>;

function checkWait({ signals, join, first }: WaitFields, context: z.RefinementCtx): void {
  if (signals !== undefined && join !== undefined) context.addIssue({ code: 'custom', path: ['join'], message: "can't go with signals" });
  if (first && join === undefined) context.addIssue({ code: 'custom', path: ['first'], message: 'needs join' });
}

export const waitBody = holder.extend(waitFields.shape).superRefine(checkWait);

const waitOrCall = waitFields
  .extend({
    call: taskBody.optional().describe('submits this child, and waits for its end'),
    vote: awaitedVoteBody.optional().describe('opens this vote, and waits for its certificate'),
    seen,
  })
  .superRefine(checkWait)
  .refine(({ call, ms, signals, join }) => call === undefined || (ms ?? signals ?? join) === undefined, {
    path: ['call'],
    error: "can't go with ms, signals or join",
  })
  .refine(({ vote, call, ms, signals, join }) => vote === undefined || (call ?? ms ?? signals ?? join) === undefined, {
    path: ['vote'],
    error: "can't go with call, ms, signals or join",
  });

export const waitsBody = holder.extend({ waits: z.array(waitOrCall).min(1).max(stepLimits.waitsAtOnce) });

export const suspendBody = holder.extend({
  steps: whole(0, stepLimits.steps).describe('how many saved steps the holder has read; if there are more, the task is pending at once'),
});

export const signalParams = taskParams.extend({ name });
export const signalBody = z.strictObject({ value }).optional();
export const taskBudgetBody = z.strictObject({ budget: amountsBody });

export const savedAnswer = named(
  'Saved',
  z.object({
    index: answerParts.index,
    next: z
      .enum(movesAfterSave)
      .describe('release: its budget is used up, so release the task before a further step; cancel: it is cancelled'),
    ids: z.array(text).optional().describe('of the children, or of the clean-up task'),
  }),
);
