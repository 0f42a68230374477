import * as z from 'zod';
import { failureCodes } from '../../core/errors.ts';
import { type ClientOption, clientOptions } from '../../tasks/task-options.ts';
import { taskStates } from '../../tasks/task.ts';
import { answerParts } from '../answer-parts.ts';
import { instructionFields } from './instructions.ts';

const { index, text, ms, gaps, named, listOf, pageOf } = answerParts;

const state = z.enum(taskStates);

export const closedGateAnswer = named(
  'ClosedGate',
  z.object({
    gate: text,
    detail: text,
    next: text.optional().describe('the command that opens it'),
    or: text.optional().describe('another one'),
  }),
);

/** The fields with which a task and its row say how a race with `agree` has ended. */
export const agreementFields = {
  agreed: z
    .array(z.object({ capability: text, agent: text }))
    .optional()
    .describe('the agents that gave equal answers, or the one agent whose answer a person has picked'),
  pickedBy: text.optional().describe('the person who has picked the answer'),
  model: text.optional().describe("the model that has given the result, as the model's server names it"),
};

export const taskAnswerFields = {
  id: text,
  type: text,
  state,
  attempt: z.int(),
  fence: z.int().optional(),
  agent: text.optional(),
  result: z.unknown().optional(),
  error: text.optional(),
  stack: text.optional().describe('of the error, with its causes'),
  attemptTimeoutMs: ms.optional(),
  requires: z.array(text),
  swarm: text.optional(),
  to: text.optional().describe('the only agent that may run it'),
  queue: text,
  batch: text.optional(),
  row: z.int().optional().describe('its number in its batch, from 1'),
  title: text.optional(),
  labels: z.record(text, text).optional(),
  after: z.array(text).optional(),
  afterFailure: z.enum(['wait', 'cancel', 'run']).optional(),
  approval: z.enum(['person', 'vote']).optional(),
  approvalPayload: text.optional().describe('payload of the vote of the kind task-approve that approves it'),
  key: text.optional(),
  inOrder: z.boolean().optional(),
  parent: text.optional().describe('the task that has spawned it'),
  call: text.optional().describe('the name of the call with which its parent has made it'),
  race: z.array(text).optional(),
  runners: z.array(text).optional().describe('the tasks that run its race, in the order of the capabilities'),
  winner: text.optional().describe('the runner whose result, output and files it has'),
  agree: z.int().optional(),
  agreeOn: z.array(text).optional(),
  ...agreementFields,
  answers: z
    .array(z.object({ runner: text, capability: text, agent: text.optional(), result: z.unknown().optional(), error: text.optional() }))
    .optional()
    .describe('while it waits for a person to pick an answer: the result or the error of each runner'),
  runnerOf: text.optional().describe('its parent, while that is a race in the state; only the race can be retried'),
  attemptsBefore: z.int().optional().describe("set once it has saved a step: attempts before that don't count towards maxAttempts"),
  budget: z.record(text, z.number()).optional(),
  charged: z
    .record(text, z.number())
    .optional()
    .describe('usage of all attempts of the task and its descendants, in the units of its budget'),
  correlation: text.optional(),
  traceparent: text.optional(),
  tracestate: text.optional(),
  baggage: text.optional(),
  ...instructionFields,
  usage: z.record(text, z.number()).optional().describe('of its newest attempt'),
  spent: z.record(text, z.number()).optional().describe('usage of all its attempts or runners since the last retry by hand'),
  waitsFor: z.array(closedGateAnswer).optional().describe('the closed gates of a waiting task; the gate agent is not in lists'),
  blocks: z.array(text).optional().describe('the first 1000 tasks that wait for it; not in lists'),
  failedBefore: z.array(text).optional().describe('the failed predecessors that it waits for; not in lists'),
  behind: z.int().optional().describe('ready tasks of its queue, type and requirements that are before it, up to 1000; not in lists'),
  priority: z.int(),
  maxAttempts: z.int(),
  leaseMs: ms,
  backoff: z.object({ baseMs: ms, factor: z.number(), maxMs: ms }),
  payload: z.unknown(),
  progress: z.number().optional(),
  note: text.optional().describe("the agent's words about its progress; volatile, like that"),
  createdIndex: index,
  retriedIndex: index.optional().describe('when it was last retried after its end'),
  position: text.optional().describe('in the list of one of several cells: the cursor after this task'),
  createdAt: z.iso.datetime(),
  assignedAt: z.iso.datetime().optional().describe('since when its agent holds it'),
  startedAt: z.iso.datetime().optional().describe('the same, and also if it has ended at that agent'),
  waitedMs: ms.optional().describe('how long it was due before that'),
  durationMs: ms.optional().describe('of the attempt with which it has ended'),
  archived: z.literal(true).optional().describe('it was read from the history'),
  retriedAs: text.optional().describe('the copy that has taken the place of an archived task; not in lists'),
  dismissed: z.literal(true).optional().describe('its failure no longer counts'),
  gaps,
  endedAt: z.iso.datetime().optional(),
  deadlineAt: z.iso.datetime().optional(),
  notBeforeAt: z.iso.datetime().optional().describe('the next attempt waits until then, after a delay or a failure'),
  checkpoint: z.object({ seq: z.int(), digest: text, ref: text }).optional(),
  history: z.array(
    z.object({
      index,
      state,
      agent: text.optional(),
      reason: text.optional(),
      by: text.optional().describe('id of the token'),
      note: text.optional(),
    }),
  ),
} satisfies Record<ClientOption, z.ZodType> & z.ZodRawShape;

/** The options that are fields of a submission and of a task's answer. */
export const taskOptionNames = clientOptions;

/** The fields of a task's answer for the named options. */
export const optionFields = <Name extends ClientOption>(names: readonly Name[]): Pick<typeof taskAnswerFields, Name> =>
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- each name gets its own field
  Object.fromEntries(names.map((name) => [name, taskAnswerFields[name]])) as Pick<typeof taskAnswerFields, Name>;

export const taskAnswer = named('Task', z.object(taskAnswerFields));

/** The fields that a schedule gives its tasks. */
export const scheduledTask = z
  .object({ ...taskAnswerFields, delayMs: ms, deadlineMs: ms })
  .omit({ id: true, state: true, attempt: true, history: true })
  .partial()
  .required({ type: true });
export const tasksAnswer = pageOf(taskAnswer);
export const taskChangeAnswer = named(
  'TaskChange',
  z.object({ id: text, state, index, created: z.literal(false).optional().describe('in a list: the same task was submitted before') }),
);

export const refusalAnswer = named('Refusal', z.object({ id: text.optional(), code: z.enum(failureCodes), detail: text }));

export const submittedAnswer = z.union([
  z.object({ ...taskAnswerFields, index }).describe('the same task was submitted before'),
  taskChangeAnswer,
  listOf(z.union([taskChangeAnswer, refusalAnswer])).describe('for an array: one item for each task, in the same order'),
]);
export const comparedAnswer = listOf(
  z.union([
    refusalAnswer,
    z.object({ id: text, known: z.enum(['same', 'other']).optional().describe('the task that has this id; absent if the id is free') }),
  ]),
);
export const reportedAnswer = listOf(z.union([taskChangeAnswer, refusalAnswer])).describe('one item for each task, in the same order');
export const resultsAnswer = listOf(
  z.union([taskAnswer, refusalAnswer, z.object({ id: text }).describe('it has not succeeded, has left the state, or did not fit')]),
).describe('one item for each task, in the same order');
export const purgedAnswer = z.object({ purged: z.int() });
export const taskHeartbeatAnswer = z.object({
  leaseMs: ms,
  cancelRequested: z.boolean(),
  unhurried: z
    .boolean()
    .optional()
    .describe('the node is crowded, and no one follows the output: send short output only with regular heartbeats'),
});
