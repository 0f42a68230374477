import type * as z from 'zod';
import { fitAsColumns } from '../client/calls/row-feed.ts';
import { agreedText } from '../contract/agreement.ts';
import type { batchAnswer, rowAnswer } from '../contract/answers/batches.ts';
import { isObject } from '../core/object-of.ts';
import { fieldsOfSchema } from '../core/schema-fields.ts';

// The columns of a batch's table, for the CLI and the dashboard alike.

export type TableBatch = Pick<z.infer<typeof batchAnswer>, 'columns' | 'formats' | 'answerSchema' | 'reused' | 'disputed' | 'models'> & {
  readonly state: string;
  readonly wholeTasks?: boolean | undefined;
};
export type TableRow = Omit<z.infer<typeof rowAnswer>, 'state' | 'change'> & { readonly state: string };

export interface ResultColumn {
  readonly name: string;
  readonly kind: 'input' | 'answer' | 'outcome';
  /** The number format that the column had in the input's workbook. */
  readonly format?: string | undefined;
  /** Undefined for an empty cell. */
  readonly valueOf: (row: TableRow) => unknown;
}

/** How the results of a batch are spread over columns. */
export interface AnswerLayout {
  readonly fields: readonly string[];
  /** Whether the column `result` is needed, for results that the fields don't cover. */
  readonly hasRest: boolean;
}

const fieldOf = (value: unknown, name: string): unknown => (isObject(value) && Object.hasOwn(value, name) ? value[name] : undefined);

/** The fields of the batch's schema, or those of `before`, and then the further fields of these rows' results. */
export function answerFieldsIn({ answerSchema }: TableBatch, rows: readonly TableRow[], before?: AnswerLayout): AnswerLayout {
  const fields = new Set(before?.fields ?? (answerSchema === undefined ? [] : fieldsOfSchema(answerSchema).map(({ name }) => name)));
  let hasRest = before?.hasRest ?? false;
  for (const { result } of rows) {
    if (result === undefined || result === null) continue;
    const added = isObject(result) ? Object.keys(result).filter((name) => !fields.has(name)) : undefined;
    if (added === undefined || (added.length > 0 && !fitAsColumns([...fields, ...added]))) hasRest = true;
    else for (const name of added) fields.add(name);
  }
  return { fields: [...fields], hasRest };
}

/** The columns of the whole table. To find the fields of all results, it reads the rows once. */
export async function columnsOfTable(
  batch: TableBatch,
  pages: () => AsyncIterable<readonly TableRow[]>,
  expand = false,
): Promise<readonly ResultColumn[]> {
  if (!expand && batch.answerSchema === undefined) return resultColumns(batch);
  let layout = answerFieldsIn(batch, []);
  for await (const rows of pages()) layout = answerFieldsIn(batch, rows, layout);
  // A row that ends between the two readings may bring another field.
  const mayGrow = batch.state !== 'ended' && fieldOf(batch.answerSchema, 'additionalProperties') !== false;
  return resultColumns(batch, { ...layout, hasRest: layout.hasRest || mayGrow });
}

/**
 * The input, the fields of the answer, and the outcome. The input keeps its names. If a name is taken, the outcome's
 * column `state` becomes `task_state`, and the field `state` becomes `answer_state`.
 */
export function resultColumns(batch: TableBatch, layout: AnswerLayout = { fields: [], hasRest: true }): readonly ResultColumn[] {
  const input = inputColumns(batch);
  const taken = new Set(input.map(({ name }) => name.toLowerCase()));
  const claim = (name: string, prefix: string): string => {
    if (taken.has(name.toLowerCase())) return claim(prefix + name, prefix);
    taken.add(name.toLowerCase());
    return name;
  };
  const outcome = Object.entries(outcomeColumns(batch, layout)).map(
    ([name, valueOf]): ResultColumn => ({ name: claim(name, 'task_'), kind: 'outcome', valueOf }),
  );
  const answer = layout.fields.map(
    (field): ResultColumn => ({ name: claim(field, 'answer_'), kind: 'answer', valueOf: ({ result }) => fieldOf(result, field) }),
  );
  // It claims its name last, so that a field called `model` keeps that name.
  const model: ResultColumn[] =
    batch.models === undefined ? [] : [{ name: claim('model', 'task_'), kind: 'outcome', valueOf: (row) => row.model }];
  return [...input, ...answer, ...outcome, ...model];
}

function inputColumns({ columns, formats, wholeTasks }: TableBatch): readonly ResultColumn[] {
  if (columns.length > 0)
    return columns.map((name, at) => ({
      name,
      kind: 'input',
      format: formats?.[at] || undefined,
      valueOf: ({ payload }) => fieldOf(payload, name),
    }));
  const names: readonly (keyof TableRow)[] = wholeTasks === true ? ['id', 'payload'] : ['payload'];
  return names.map((name) => ({ name, kind: 'input', valueOf: (row) => row[name] }));
}

function outcomeColumns(batch: TableBatch, { fields, hasRest }: AnswerLayout): Readonly<Record<string, ResultColumn['valueOf']>> {
  const known = new Set(fields);
  const isSpread = (result: unknown): boolean => known.size > 0 && isObject(result) && Object.keys(result).every((name) => known.has(name));
  return {
    state: ({ state }) => state,
    ...(batch.disputed !== undefined && { agreed: agreedText }),
    ...((hasRest || known.size === 0) && { result: ({ result }) => (isSpread(result) ? undefined : result) }),
    error: ({ error }) => error,
    attempts: ({ attempts }) => attempts,
    duration: ({ durationMs }) => durationMs && durationMs / 1000,
    cost: costOf,
    ...(batch.reused !== undefined && { reused_from: ({ reusedFrom }) => reusedFrom }),
  };
}

/** Dollars are a number, so that a spreadsheet can add them up. */
function costOf({ usage = {} }: TableRow): number | string | undefined {
  const amounts = Object.entries(usage);
  return amounts.find(([unit]) => unit.toLowerCase() === 'usd')?.[1] ?? (amounts.map((pair) => pair.join('=')).join(',') || undefined);
}

/** The text of a value in a cell. */
export const cellText = (value: unknown): string =>
  typeof value === 'string' ? value : value === undefined || value === null ? '' : JSON.stringify(value);
