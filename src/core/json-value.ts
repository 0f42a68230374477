import { maxJsonDepth } from './json-text.ts';

/** A part of a value that JSON would change or drop. */
interface Loss {
  /** The names that lead to the part, from the innermost one. */
  readonly path: (string | number)[];
  readonly is: string;
}

/** Stored values of the first release may be deeper than `maxJsonDepth`. Only a circle is this deep. */
const circleDepth = 8 * maxJsonDepth;

/**
 * The JSON text of a value. An object with `toJSON`, such as a `Date`, becomes what that returns, and the instance of a
 * class becomes its fields. `undefined` is no value: a field with it is left out, and elsewhere it becomes null.
 *
 * @throws TypeError that names the field, if JSON would change or drop any other part.
 */
export function exactJsonOf(value: unknown): string {
  // A replacer would take several times as long as this walk.
  const loss = lossIn(value, 0);
  if (loss === undefined) return JSON.stringify(value) ?? 'null';
  const path = loss.path.toReversed().slice(0, 12).join('.').slice(0, 200);
  throw new TypeError(`${path === '' ? 'it' : `its field ${path}`} ${loss.is}`);
}

const lost = (is: string): Loss => ({ path: [], is });

function lossIn(value: unknown, depth: number): Loss | undefined {
  switch (typeof value) {
    case 'string':
    case 'boolean':
    case 'undefined':
      return undefined;
    case 'number':
      return Number.isFinite(value) ? undefined : lost(`is ${value}; send null or a string`);
    case 'bigint':
      return hasToJson(Object(value)) ? undefined : lost('is a bigint; send a string');
    case 'function':
    case 'symbol':
      return lost(`is a ${typeof value}; leave it out`);
    case 'object':
      return value === null ? undefined : lossInObject(value, depth);
  }
}

const hasToJson = (value: object): value is { toJSON(): unknown } => 'toJSON' in value && typeof value.toJSON === 'function';

function lossInObject(value: object, depth: number): Loss | undefined {
  if (depth > circleDepth) return lost('is part of a circle, or nested too deeply');
  if (ArrayBuffer.isView(value)) return lost('is binary; send a string such as base64, or an array');
  if (!hasToJson(value)) return lossInFields(value, depth);
  const form = value.toJSON();
  if (form === null && kindOf(value) === 'Date') return lost('is an invalid Date');
  return typeof form === 'object' && form !== null ? lossInFields(form, depth) : lossIn(form, depth);
}

function lossInFields(value: object, depth: number): Loss | undefined {
  const hidden = Array.isArray(value) ? undefined : hiddenContentOf(value);
  if (hidden !== undefined) return lost(hidden);
  for (const name of Array.isArray(value) ? value.keys() : Object.keys(value)) {
    const loss = lossIn(Reflect.get(value, name), depth + 1);
    if (loss === undefined) continue;
    loss.path.push(name);
    return loss;
  }
  return undefined;
}

/** The built-in kind of an object, also of one from another realm. */
const kindOf = (value: object): string => Object.prototype.toString.call(value).slice('[object '.length, -1);

/** Says what an object is, if its content is not in its fields. */
export function hiddenContentOf(value: object): string | undefined {
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype === Object.prototype || prototype === null) return undefined;
  if ('then' in value && typeof value.then === 'function') return 'is a promise; wait for its value first';
  const kind = kindOf(value);
  if (kind === 'Error' || value instanceof Error) return 'is an Error; throw it, or send its message';
  if (kind !== 'Object') return `is of the type ${kind}; send a plain object, an array or a string`;
  const isInstance = Object.getPrototypeOf(prototype) !== null;
  if (!isInstance || Object.keys(value).length > 0) return undefined;
  return `is of the class ${value.constructor.name}, which has no public fields; send a plain object`;
}

/** JSON with sorted fields, so that equal values give equal text. Digests and `apply` depend on this exact text. */
export function canonical(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(canonical).join(',')}]`;
  if (typeof value === 'number' && Number.isFinite(value)) return String(value);
  if (typeof value !== 'object' || value === null) return JSON.stringify(value) ?? 'null';
  let fields = '';
  const names = Object.keys(value).filter((name) => Reflect.get(value, name) !== undefined);
  for (const name of names.toSorted()) fields += `${fields && ','}${JSON.stringify(name)}:${canonical(Reflect.get(value, name))}`;
  return `{${fields}}`;
}
