import * as z from 'zod';
import { closedGateAnswer, taskAnswer, taskOptionNames } from '../../../src/contract/answers/tasks.ts';
import { pickFields } from '../../../src/contract/lenient.ts';
import { argumentSchema, gateStepSchema } from '../suggestions.ts';

export const taskPath = (id: string): string => `/v1/tasks/${encodeURIComponent(id)}`;

export const closedGateSchema = pickFields(closedGateAnswer, 'gate', 'detail', 'next', 'or').extend({
  next: gateStepSchema.optional(),
  or: gateStepSchema.optional(),
});
export type ClosedGate = z.infer<typeof closedGateSchema>;

export const taskSchema = pickFields(
  taskAnswer,
  'id',
  'type',
  'state',
  'attempt',
  'fence',
  'agent',
  'progress',
  'note',
  'payload',
  'result',
  'error',
  'requires',
  'swarm',
  'priority',
  'stack',
  'maxAttempts',
  'leaseMs',
  'notBeforeAt',
  'queue',
  ...taskOptionNames,
  'approvalPayload',
  'usage',
  'spent',
  'parent',
  'call',
  'runners',
  'winner',
  'agreed',
  'pickedBy',
  'model',
  'answers',
  'runnerOf',
  'charged',
  'attemptsBefore',
  'batch',
  'row',
  'endedAt',
  'durationMs',
  'archived',
  'waitsFor',
  'blocks',
  'behind',
  'history',
)
  .partial({ payload: true, maxAttempts: true, leaseMs: true, queue: true, history: true })
  .extend({ error: z.unknown().optional(), approvalPayload: argumentSchema.optional(), waitsFor: z.array(closedGateSchema).optional() });
export type TaskAnswer = z.infer<typeof taskSchema>;

/** `type` is absent for a task that is new, or whose record was deleted. */
export const submittedSchema = pickFields(taskAnswer, 'id', 'state', 'type').partial({ type: true });
