import * as z from 'zod';

const index = z.int().min(0).describe('a log index');
const ms = z.number();
const text = z.string();
const int = z.int();
const count = int.min(0);
const number = z.number();
const flag = z.boolean();
const date = z.iso.datetime();
const node = z.string().describe('id or name of a node');

/** Names a schema, so that generated clients have a type of that name. */
const named = <T extends z.ZodType>(id: string, schema: T): T => schema.meta({ id });

const missingCells = z
  .array(z.object({ cell: z.int(), code: text, detail: text }))
  .optional()
  .describe('cells that did not answer; their items lack');

const gaps = z
  .array(named('Gap', z.object({ from: date, to: date })))
  .optional()
  .describe('times of which this answer may lack records of the history; absent if it is complete');

const listOf = <T extends z.ZodType>(item: T) => z.object({ items: z.array(item) });

/** A page may be empty and still have a cursor: later pages may have items. */
const pageOf = <T extends z.ZodType>(item: T) =>
  z.object({
    items: z.array(item),
    cursor: text.optional().describe('pass it to get the next page; absent on the last one'),
    missingCells,
  });

/** The parts from which the answers of all nouns are made. */
export const answerParts = { index, text, int, number, ms, flag, date, node, missingCells, gaps, named, listOf, pageOf, count };
