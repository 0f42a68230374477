import * as z from 'zod';
import { batchStates } from '../../tasks/batches.ts';
import { taskStates } from '../../tasks/task.ts';
import { answerParts } from '../answer-parts.ts';
import { changeSummary } from '../coding/reviews.ts';
import { exactCells } from '../exact-cells.ts';
import { gapsAnswer } from '../history.ts';
import { sourceAnswer } from '../source.ts';
import { instructionFields } from './instructions.ts';
import { agreementFields, refusalAnswer } from './tasks.ts';

const { text, count, date, ms, named, pageOf } = answerParts;

const usage = z.record(text, z.number());

export const batchAnswer = named(
  'Batch',
  z.object({
    id: text,
    state: z.enum(batchStates).describe('submitting: rows have yet to arrive; ended: all have ended'),
    paused: z.boolean(),
    source: sourceAnswer.optional().describe('the repository and the base of its rows, if they are changes'),
    type: text.describe('of its first row'),
    queue: text.describe('of its first row'),
    ...instructionFields,
    columns: z.array(text).describe("the fields of its payloads, in the input's order; empty if that was no table"),
    formats: z.array(text).optional().describe('the number format of each column in its workbook; empty for a column of text'),
    reused: count.optional().describe('succeeded rows that have their answers from another batch; absent if there are none'),
    wholeTasks: z.literal(true).optional().describe('its rows came as a list to POST /v1/tasks, with the header Quorate-Batch'),
    total: count.describe('rows of the input'),
    trialOf: count.optional().describe('rows of the whole list, if the batch has only its first rows as a trial'),
    models: z.array(text).optional().describe('the first 8 models that have answered its rows'),
    submitted: count.describe('rows that have become tasks'),
    counts: z
      .object({ waiting: count, running: count, succeeded: count, dead: count, cancelled: count, expired: count })
      .describe('the submitted rows, also those that have left the state'),
    disputed: count.optional().describe('waiting rows for which a person has to pick an answer; absent unless a row has `agree`'),
    usage: usage.describe('of all attempts, by unit'),
    budget: usage.optional().describe('the limit of its usage'),
    waitsFor: z
      .array(z.object({ gate: text, detail: text, next: text.optional() }))
      .optional()
      .describe('the gates that keep all its rows from starting until a person acts, such as a spent budget'),
    failedAttempts: count.optional().describe('of its rows and their descendants; absent if none has failed'),
    commonestError: z
      .object({
        task: text,
        error: text.describe('its beginning, in one line'),
        cause: text.describe('the part that similar errors share'),
      })
      .optional()
      .describe('among the last 32 tasks with a failed attempt, unless they have succeeded or were retried since'),
    createdAt: date,
    startAt: date.optional().describe('no row starts earlier'),
    endedAt: date.optional(),
  }),
);
export const batchesAnswer = pageOf(batchAnswer.extend({ position: text.describe('the cursor after it') }));

export const rowAnswer = named(
  'Row',
  z.object({
    row: count.describe('from 1'),
    id: text.optional().describe('of its task'),
    state: z.enum([...taskStates, 'missing']).describe('missing: it has ended, and neither state nor history has it'),
    payload: z.unknown().optional(),
    cells: exactCells.optional(),
    result: z.unknown().optional(),
    error: text.optional(),
    ...agreementFields,
    disputed: z.literal(true).optional().describe('it waits for a person to pick an answer'),
    attempts: count.optional(),
    durationMs: ms.optional().describe('of its last attempt'),
    usage: usage.optional().describe('of all its attempts, retries and descendants'),
    reusedFrom: text.optional().describe('the task whose answer it has taken instead of running'),
    change: changeSummary.optional().describe('with changes=true, if it has ended with one'),
  }),
);
export const rowsAnswer = pageOf(rowAnswer).extend({ gaps: gapsAnswer });

export const submittedRowsAnswer = z.object({
  created: count,
  existed: count.describe('payloads at the beginning that were submitted before'),
  cursor: text.describe('send it with the payloads that follow those created and existing'),
  batch: batchAnswer,
});

export const changedRowsAnswer = z.object({
  changed: count,
  withStep: z
    .object({ failed: count, waiting: count, running: count })
    .optional()
    .describe('with from: the rows that had saved the step. Failed and waiting rows have forgotten it; running rows keep it'),
  refused: z.array(refusalAnswer),
  cursor: text.optional().describe('repeat the request with it for the next rows; absent after the last'),
});
