import * as z from 'zod';
import { inputBounds } from '../../state/bounds.ts';
import { failedStates, maxTasksPerCommand, taskStates } from '../../tasks/task.ts';
import { exactCells } from '../exact-cells.ts';
import { switched } from '../history.ts';
import { requestParts } from '../request-parts.ts';
import { retryBody, taskBody, taskLabelsBody } from './tasks.ts';

const { name, taskName, whole, count, consistency, limit, cursor } = requestParts;

/** The number of the last row of the page before. */
const rowCursor = count(Number.MAX_SAFE_INTEGER).default(0);

export const batchParams = z.strictObject({ id: taskName });
export const newBatchParams = z.strictObject({ id: taskName.max(inputBounds.idLength) });
export const batchQuery = z.strictObject({ consistency });
export const batchesQuery = z.strictObject({ consistency, search: requestParts.search, limit, cursor });
export const rowsQuery = z.strictObject({
  consistency,
  state: z
    .enum([...taskStates, 'missing', 'disputed'])
    .optional()
    .describe('disputed: blocked until a person picks an answer'),
  search: z.string().min(1).max(1000).optional().describe('a part of any value of the payload, the result or the error, in any case'),
  limit,
  cursor: rowCursor,
  changes: switched.default(false).describe('adds the change of each row that has one'),
});

export const rowsBody = z.strictObject({
  task: taskBody.omit({ id: true, payload: true }).describe('the fields of all rows'),
  columns: z
    .array(z.string())
    .max(inputBounds.columns)
    .refine((names) => names.join('').length <= inputBounds.columnText, `the limit is ${inputBounds.columnText} characters in all`)
    .default([]),
  formats: z
    .array(z.string().max(inputBounds.formatLength))
    .max(inputBounds.columns)
    .optional()
    .describe('the number format of each column in its workbook; empty for a column of text'),
  reuse: z
    .strictObject({ batch: taskName, rows: z.array(whole(0, inputBounds.rows)).max(maxTasksPerCommand) })
    .optional()
    .describe('for each payload, a row of that batch or 0. If the row is equal and has succeeded, the new row takes its result'),
  budget: taskBody.shape.budget.describe('the limit for all rows together, by unit'),
  total: whole(1, inputBounds.rows).describe('rows of the whole list'),
  trialOf: whole(1, inputBounds.rows).optional().describe('if the list is the beginning of a longer one: the rows of that'),
  cells: z.array(exactCells.nullable()).max(maxTasksPerCommand).optional().describe('one item for each payload'),
  payloads: z.array(z.unknown()).min(1).max(maxTasksPerCommand),
  cursor: z
    .string()
    .regex(/^\d{1,9}\.\d{1,15}\.[\da-f]{64}$/, 'must be the cursor of the answer before')
    .optional()
    .describe('absent for the first payloads of the list, also if they were submitted before'),
});
export type RowsRequest = z.infer<typeof rowsBody>;

const selection = z.strictObject({ queue: name.optional(), labels: taskLabelsBody.optional(), cursor: rowCursor });
export type RowSelection = z.infer<typeof selection>;

export const cancelRowsBody = selection.prefault({});
export const retryRowsBody = selection
  .extend({
    states: z.array(z.enum(failedStates)).min(1).max(3).default(['dead', 'expired']),
    row: whole(1, inputBounds.rows).optional().describe('only this one'),
    from: retryBody.unwrap().shape.from.describe('the retried rows and the waiting rows forget this step and all later ones'),
  })
  .prefault({});
export type RetryRowsRequest = z.infer<typeof retryRowsBody>;
