import { isObject, objectOf } from '../core/object-of.ts';
import { byText } from '../core/text.ts';
import { described, type Field, type Fields, Flaw, group, text, type ValuesOf } from './field.ts';

// Fields for nested values with names, such as settings. The log has them as JSON text.

/** A field that takes one position, and is written as it is. */
const reading = <T>(read: (value: unknown) => T | Flaw): Field<T> => ({
  size: 1,
  read: (values, at) => read(values[at]),
  write: (value, to) => void to.push(value),
});

/** Half of a surrogate pair, as `JSON.stringify` writes it. A snapshot would store three other characters. */
const hasHalfPair = (given: string): boolean => /\\u[dD][89a-fA-F]/.test(given.replaceAll('\\\\', ''));

/** A value as JSON text of at most this length. */
export function json<T>(maxLength: number, field: Field<T>): Field<T> {
  const asText = text(0, maxLength);
  return {
    size: 1,
    read(values, at) {
      const given = asText.read(values, at);
      if (given instanceof Flaw) return given;
      try {
        return hasHalfPair(given) ? new Flaw('a text has half of a surrogate pair') : field.read([JSON.parse(given)], 0);
      } catch {
        return new Flaw('is not JSON');
      }
    },
    write: (value, to) => void to.push(JSON.stringify(value)),
  };
}

/** An object with these fields and no others. A missing field is read as null. */
export function shape<F extends Fields>(fields: F): Field<ValuesOf<F>> {
  const names = Object.keys(fields);
  const all = group(fields);
  return reading((value) => {
    if (!isObject(value)) return new Flaw(`${described(value)}; expected an object`);
    const unknown = Object.keys(value).find((name) => !names.includes(name));
    if (unknown !== undefined) return new Flaw(`unknown field ${JSON.stringify(unknown.slice(0, 64))}`);
    const missing = names.find((name) => value[name] === undefined && fields[name]?.read([null], 0) instanceof Flaw);
    if (missing !== undefined) return new Flaw(`${missing} is missing`);
    return all.read(
      names.map((name) => value[name] ?? null),
      0,
    );
  });
}

/** The field, or this value for null. */
export const orElse = <T>(field: Field<T>, fallback: T): Field<T> =>
  reading((value) => (value === null ? fallback : field.read([value], 0)));

/** The same field for null as for an empty object, so that each of its own fields gets its default. */
export const orEmpty = <T>(field: Field<T>): Field<T> => reading((value) => field.read([value ?? {}], 0));

/** Text, or else the other field. */
export const textOr = <T>(ifText: Field<string>, other: Field<T>): Field<string | T> =>
  reading<string | T>((value) => (typeof value === 'string' ? ifText : other).read([value], 0));

export const arrayOf = <T>(least: number, most: number, item: Field<T>): Field<readonly T[]> =>
  reading((value) => {
    if (!Array.isArray(value) || value.length < least || value.length > most)
      return new Flaw(`${described(value)}; expected a list of ${least} to ${most}`);
    const items: T[] = [];
    for (let at = 0; at < value.length; at++) {
      const read = item.read(value, at);
      if (read instanceof Flaw) return read.in(String(at));
      items.push(read);
    }
    return items;
  });

/** An object with at most so many names, in their order. */
export const mapOf = <T>(most: number, name: Field<string>, item: Field<T>): Field<Readonly<Record<string, T>>> =>
  reading((value) => {
    if (!isObject(value) || Object.keys(value).length > most)
      return new Flaw(`${described(value)}; expected at most ${most} names with values`);
    const entries: [string, T][] = [];
    for (const key of Object.keys(value).toSorted(byText)) {
      const named = key === '__proto__' ? new Flaw('no name can be __proto__') : name.read([key], 0);
      const read = named instanceof Flaw ? named : item.read([value[key]], 0);
      if (read instanceof Flaw) return read.in(JSON.stringify(key.slice(0, 64)));
      entries.push([key, read]);
    }
    return objectOf(entries);
  });

/** Changes only what the patch names, at any depth; null removes it (RFC 7386). Goes at most `depth` objects deep. */
export function patched(base: unknown, patch: unknown, depth: number): unknown {
  if (!isObject(patch) || depth === 0) return patch;
  const fields = new Map(Object.entries(isObject(base) ? base : {}));
  for (const [name, value] of Object.entries(patch))
    if (value === null) fields.delete(name);
    else fields.set(name, patched(fields.get(name), value, depth - 1));
  return objectOf([...fields]);
}
