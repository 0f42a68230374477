import { versionWith } from '../core/state-rules.ts';
import { described, type Field, type Fields, Flaw, type ValuesOf } from './field.ts';

/**
 * The codec for many records with the same fields. Each field has a column: a list with its value in every record, or
 * with one value if that is equal in all.
 */
export interface Columns<Row> {
  write(rows: readonly Row[]): readonly unknown[];
  /** The input is untrusted. Equal lists and objects in a column are read once, and the rows share them. */
  read(columns: readonly unknown[], count: number): readonly Row[] | Flaw;
}

type AnyRow = Record<string, unknown>;

export function columnsOf<F extends Fields>(fields: F): Columns<ValuesOf<F>> {
  const entries = Object.entries(fields);
  const written = entries.filter(([, { size }]) => size > 0);
  const blank: AnyRow = Object.fromEntries(entries.map(([name, field]) => [name, field.size === 0 ? field.read([], 0) : undefined]));
  // The fields that are newer than batches. Their empty columns are left out, because older releases reject them.
  const least = written.filter(([, { added }]) => (added?.[0] ?? 1) <= versionWith.batches).length;
  const countOf = (columns: readonly unknown[]): number => Math.max(least, columns.findLastIndex((column) => !isEmpty(column)) + 1);
  return {
    write(rows) {
      const columns = written.map(([name, field]) => writeColumn(rows, name, field));
      return least === columns.length ? columns : columns.slice(0, countOf(columns));
    },
    read(columns, count) {
      const expected = least === written.length ? least : Math.min(countOf(columns), written.length);
      if (columns.length !== expected) return new Flaw(`${columns.length} columns; expected ${expected}`, columns.length > written.length);
      const shared = { ...blank };
      const differing: { readonly name: string; readonly values: readonly unknown[] }[] = [];
      for (const [at, [name, field]] of written.slice(0, expected).entries()) {
        const values = readColumn(columns[at], field, count);
        if (values instanceof Flaw) return values.in(name);
        shared[name] = values[0];
        if (values.length > 1) differing.push({ name, values });
      }
      const rows: AnyRow[] = [];
      for (let at = 0; at < count; at++) {
        const row = { ...shared };
        for (const { name, values } of differing) row[name] = values[at];
        rows.push(row);
      }
      // Each value was read by its own field, which guarantees its type.
      return rows as ValuesOf<F>[];
    },
  };
}

const isEmpty = (column: unknown): boolean => Array.isArray(column) && column.every((value) => value === null);

function writeColumn(rows: readonly Readonly<AnyRow>[], name: string, field: Field<unknown>): readonly unknown[] {
  const column: unknown[] = [];
  const first = rows[0]?.[name];
  let same = 1;
  while (same < rows.length && rows[same]?.[name] === first) same++;
  for (const row of same === rows.length ? rows.slice(0, 1) : rows) field.write(row[name], column);
  // Different objects may still be written alike.
  return column.every((value, at) => isEqual(value, column[at % field.size])) ? column.slice(0, field.size) : column;
}

const isEqual = (a: unknown, b: unknown): boolean =>
  a === b || (Array.isArray(a) && Array.isArray(b) && a.length === b.length && a.every((item, at) => item === b[at]));

function readColumn(column: unknown, field: Field<unknown>, count: number): readonly unknown[] | Flaw {
  const { size } = field;
  if (!Array.isArray(column) || (column.length !== size && column.length !== size * count))
    return new Flaw(`${described(column)}; expected a list of ${size} or ${size * count}`);
  const values: unknown[] = [];
  /** The lists and objects so far, by their written form. */
  const known = new Map<string, unknown>();
  const formAt = (at: number): string =>
    size === 1 && typeof column[at] === 'string' ? `"${column[at]}` : JSON.stringify(column.slice(at, at + size));
  for (let at = 0; at < column.length; at += size) {
    const form = known.size === 0 ? undefined : formAt(at);
    const value = (form === undefined ? undefined : known.get(form)) ?? field.read(column, at);
    if (value instanceof Flaw) return value;
    if (typeof value === 'object' && column.length > size) known.set(form ?? formAt(at), value);
    values.push(value);
  }
  return values;
}

/** The length of all texts in columns that were read without a flaw. A value that rows share counts for each. */
export function textLengthOf(columns: readonly unknown[], count: number): number {
  let length = 0;
  for (const column of columns) if (Array.isArray(column)) length += textIn(column) * (column.length === 1 ? count : 1);
  return length;
}

function textIn(values: readonly unknown[]): number {
  let length = 0;
  for (const value of values) length += typeof value === 'string' ? value.length : Array.isArray(value) ? textIn(value) : 0;
  return length;
}
