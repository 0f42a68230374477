import * as z from 'zod';
import { inputBounds, maxFormatLength } from '../state/bounds.ts';

export const exactCells = z
  .array(
    z.strictObject({
      at: z.int().min(0).max(inputBounds.columns).describe('the position among the columns, from 0'),
      value: z.union([z.number(), z.boolean()]),
      format: z.string().max(maxFormatLength).optional().describe("by default the column's"),
    }),
  )
  .max(inputBounds.columns)
  .describe("the cells of a workbook's row whose value or format differs from what the payload and the batch's formats tell");

export type ExactCells = Readonly<z.infer<typeof exactCells>>;
