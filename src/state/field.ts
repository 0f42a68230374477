import { isName, isTaskId, type TaskId } from '../core/ids.ts';
import { isObject } from '../core/object-of.ts';
import { isStepName, stepNameRule } from '../core/steps.ts';

/** Why a value was rejected, and the limit. */
export class Flaw {
  readonly detail: string;
  /** Set if a later release may have written the value, so that it may be valid. */
  readonly isNewer: boolean;

  constructor(detail: string, isNewer = false) {
    this.detail = detail;
    this.isNewer = isNewer;
  }

  /** Adds the name of the field to the reason. */
  in(field: string): Flaw {
    return new Flaw(`${field}: ${this.detail}`, this.isNewer);
  }
}

/**
 * One field of a command: its position in the log's arrays and its limits. `read` accepts untrusted input and returns a
 * value of the declared type, or a flaw.
 */
export interface Field<T> {
  /** Number of positions that it takes in the array. */
  readonly size: number;
  /** Number of positions at its end that older releases did not write. */
  readonly later?: number;
  /** The state version that added each of those. */
  readonly added?: readonly number[];
  /** The lowest state version that knows the value; absent if all do. */
  versionOf?(value: T): number;
  read(values: readonly unknown[], at: number): T | Flaw;
  write(value: T, to: unknown[]): void;
}

export type Fields = Readonly<Record<string, Field<unknown>>>;
type Value<F> = F extends Field<infer T> ? T : never;
/** Values of the fields. Fields added in later versions are optional. */
export type ValuesOf<F extends Fields> = {
  readonly [Name in keyof F as F[Name] extends Later ? never : Name]: Value<F[Name]>;
} & { readonly [Name in keyof F as F[Name] extends Later ? Name : never]?: Value<F[Name]> };

/** Marks a field that was added to a command in a later version. */
export interface Later {
  readonly later: 1;
}

/** A field whose value is written unchanged. */
export function plain<T>(check: (value: unknown) => value is T, expected: string): Field<T> {
  return {
    size: 1,
    read(values, at) {
      const value = values[at];
      return check(value) ? value : new Flaw(`${described(value)}; expected ${expected}`);
    },
    write(value, to) {
      to.push(value);
    },
  };
}

/** The value, or only its kind and size. Safe for any value: an object can make `String(value)` throw. */
export function described(value: unknown): string {
  if (typeof value === 'string') return `text of ${value.length} characters`;
  if (Array.isArray(value)) return `a list of ${value.length}`;
  return typeof value === 'number' || typeof value === 'boolean' || value === null ? String(value) : typeof value;
}

const isText = (value: unknown, min: number, max: number): value is string =>
  typeof value === 'string' && value.length >= min && value.length <= max;

/** Lengths count UTF-16 code units. */
export const text = (min: number, max: number): Field<string> =>
  plain((value): value is string => isText(value, min, max), `text of ${min} to ${max} characters`);

export const whole = (min: number, max: number = Number.MAX_SAFE_INTEGER): Field<number> =>
  plain(
    (value): value is number => typeof value === 'number' && Number.isSafeInteger(value) && value >= min && value <= max,
    `a whole number from ${min} to ${max}`,
  );

export const decimal = (min: number, max: number): Field<number> =>
  plain((value): value is number => typeof value === 'number' && value >= min && value <= max, `a number from ${min} to ${max}`);

export const flag: Field<boolean> = plain((value): value is boolean => typeof value === 'boolean', 'true or false');

/** An id with its brand (see `core/ids.ts`). */
export const name = <T extends string>(): Field<T> =>
  plain((value): value is T => typeof value === 'string' && isName(value), 'a name: letters, digits and . _ : @ -, at most 128');

/** The id of a task. Braces came with state version 5. */
export const taskName: Field<TaskId> = {
  ...plain((value): value is TaskId => typeof value === 'string' && isTaskId(value), 'a name: letters, digits and . _ : @ -, at most 128'),
  versionOf: (id) => (id.includes('{') || id.includes('}') ? 5 : 1),
};

/** The name of a step or signal. Before state version 7 it had to be a `name`. */
export const stepName: Field<string> = { ...plain(isStepName, `a name: ${stepNameRule}`), versionOf: (given) => (isName(given) ? 1 : 7) };

export const oneOf = <const T extends string>(choices: readonly T[]): Field<T> =>
  plain((value): value is T => choices.some((choice) => choice === value), choices.join(' or '));

/** At least one of the words, each at most once. */
export const setOf = <const T extends string>(choices: readonly T[]): Field<readonly T[]> =>
  plain(
    (value): value is T[] =>
      Array.isArray(value) &&
      value.length > 0 &&
      new Set(value).size === value.length &&
      value.every((item) => choices.some((choice) => choice === item)),
    `a list of ${choices.join(', ')}`,
  );

export const texts = (most: number, min: number, max: number): Field<readonly string[]> =>
  plain(
    (value): value is string[] => Array.isArray(value) && value.length <= most && value.every((item) => isText(item, min, max)),
    `at most ${most} texts of ${min} to ${max} characters`,
  );

/** A map from text to text. */
export const labels = (most: number, maxName: number, maxValue: number): Field<Readonly<Record<string, string>>> =>
  plain(
    (value): value is Record<string, string> =>
      isObject(value) &&
      Object.keys(value).length <= most &&
      Object.entries(value).every(([label, item]) => isText(label, 1, maxName) && isText(item, 0, maxValue)),
    `at most ${most} labels of 1 to ${maxName} characters with values of at most ${maxValue}`,
  );

/** A field whose values also have to meet a rule. */
export const where = <T>(field: Field<T>, meets: (value: T) => boolean, rule: string): Field<T> => ({
  ...field,
  read(values, at) {
    const value = field.read(values, at);
    return value instanceof Flaw || meets(value) ? value : new Flaw(rule);
  },
});

/** `undefined` is written as null. */
export const optional = <T>(field: Field<T>): Field<T | undefined> => ({
  size: 1,
  ...(field.versionOf !== undefined && { versionOf: (value) => (value === undefined ? 1 : (field.versionOf?.(value) ?? 1)) }),
  read: (values, at) => (values[at] === null ? undefined : field.read(values, at)),
  write(value, to) {
    if (value === undefined) to.push(null);
    else field.write(value, to);
  },
});

/**
 * A field that was added in a later version. It follows all older fields, and is missing in commands of older releases.
 */
export const since = <T>(version: number, field: Field<T>): Field<T | undefined> & Later => ({
  ...optional(field),
  later: 1,
  added: [version],
  versionOf: (value) => (value === undefined ? 1 : version),
  read: (values, at) => (at >= values.length || values[at] === null ? undefined : field.read(values, at)),
});

/** Several fields, one after the other. */
export function group<F extends Fields>(fields: F): Field<ValuesOf<F>> {
  const entries = Object.entries(fields);
  const each = entries.map(([fieldName, field]) => ({ fieldName, field }));
  const newer = each.filter(({ field }) => field.versionOf !== undefined);
  const isNew = newer.length > 0;
  const versionOf = (value: ValuesOf<F>): number =>
    newer.reduce((version, { fieldName, field }) => Math.max(version, field.versionOf?.(valueIn(value, fieldName)) ?? 1), 1);
  return {
    size: entries.reduce((size, [, field]) => size + field.size, 0),
    ...(isNew ? { versionOf, later: entries.reduce((later, [, field]) => later + (field.later ?? 0), 0) } : {}),
    added: each.flatMap(({ field }) => field.added ?? []),
    read(values, at) {
      // Assigned one by one: a spread takes ten times as long, and every node reads every command.
      const read: Record<string, unknown> = {};
      let next = at;
      for (const { fieldName, field } of each) {
        const value = field.read(values, next);
        if (value instanceof Flaw) return value.in(fieldName);
        if (value !== undefined || field.later === undefined) read[fieldName] = value;
        next += field.size;
      }
      // Each value was read by its own field, which guarantees its type.
      return read as ValuesOf<F>;
    },
    write(value, to) {
      for (const { fieldName, field } of each) field.write(valueIn(value, fieldName), to);
    },
  };
}

const valueIn = (values: Readonly<Record<string, unknown>>, fieldName: string): unknown => values[fieldName];

/** A constant that takes no position. */
export const constant = <T>(value: T): Field<T> => ({ size: 0, read: () => value, write: () => {} });

/** A list of records, each an array of its own. */
export function list<F extends Fields>(most: number, fields: F): Field<readonly ValuesOf<F>[]> {
  const item = group(fields);
  const versionOf = (items: readonly ValuesOf<F>[]): number =>
    items.reduce((version, one) => Math.max(version, item.versionOf?.(one) ?? 1), 1);
  return {
    size: 1,
    ...(item.versionOf === undefined ? {} : { versionOf }),
    read(values, at) {
      const value = values[at];
      if (!Array.isArray(value) || value.length > most) return new Flaw(`${described(value)}; expected a list of at most ${most}`);
      const items: ValuesOf<F>[] = [];
      for (const [i, one] of value.entries()) {
        const read = Array.isArray(one) && one.length === item.size ? item.read(one, 0) : new Flaw(`expected ${item.size} fields`);
        if (read instanceof Flaw) return read.in(String(i));
        items.push(read);
      }
      return items;
    },
    write(items, to) {
      to.push(
        items.map((one) => {
          const written: unknown[] = [];
          item.write(one, written);
          return written;
        }),
      );
    },
  };
}
