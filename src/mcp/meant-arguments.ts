import * as z from 'zod';
import { isObject } from '../core/object-of.ts';
import { parseJson } from '../core/parse-json.ts';

// Clients in strict mode fill each optional argument with `null` or an empty value, and some send every value as text.
// Only values that the schema would refuse are changed here, so `payload: null` and `result: "5"` stay as they are.

/** Longer lists and larger objects are left to the schema, because looking at each member would stall a node. */
const maxMembers = 256;

const isEmpty = (value: unknown): boolean => value === null || value === '' || (Array.isArray(value) && value.length === 0);

/** The arguments of a call, without optional ones that are empty, and with the values of texts such as `"5"`. */
export function meantArguments({ shape }: z.ZodObject, given: Readonly<Record<string, unknown>>): Readonly<Record<string, unknown>> {
  const entries = Object.entries(given);
  if (entries.length > maxMembers) return given;
  const meant = entries.flatMap(([name, value]): (readonly [string, unknown])[] => {
    const field: unknown = Object.hasOwn(shape, name) ? shape[name] : undefined;
    const read = meantValue(field, value);
    return standsForAbsence(field, read) ? [] : [[name, read]];
  });
  return Object.fromEntries(meant);
}

const standsForAbsence = (field: unknown, value: unknown): boolean =>
  field instanceof z.ZodOptional && isEmpty(value) && !field.safeParse(value).success;

/** The value in a text, for a field that takes no text. A text that has none stays, and the schema names the flaw. */
function valueIn(text: string, schema: unknown): unknown {
  const isScalar = schema instanceof z.ZodNumber || schema instanceof z.ZodBoolean;
  const isContainer = schema instanceof z.ZodArray || schema instanceof z.ZodObject || schema instanceof z.ZodRecord;
  if (isScalar && /^(-?(0|[1-9]\d{0,14})(\.\d+)?|true|false|null)$/.test(text)) return JSON.parse(text);
  try {
    return isContainer ? parseJson(text || 'null') : text;
  } catch {
    return text;
  }
}

function meantValue(schema: unknown, given: unknown): unknown {
  if (schema instanceof z.ZodOptional) return meantValue(schema.unwrap(), given);
  if (schema instanceof z.ZodPipe) return meantValue(schema.out, given);
  if (schema instanceof z.ZodString) return Number.isSafeInteger(given) ? String(given) : given;
  const value = typeof given === 'string' ? valueIn(given, schema) : given;
  if (Array.isArray(value))
    return schema instanceof z.ZodArray && value.length <= maxMembers ? value.map((each) => meantValue(schema.element, each)) : value;
  if (!isObject(value)) return value;
  if (schema instanceof z.ZodObject) return meantArguments(schema, value);
  if (!(schema instanceof z.ZodRecord) || Object.keys(value).length > maxMembers) return value;
  return Object.fromEntries(
    Object.entries(value).flatMap(([name, each]) => (each === null ? [] : [[name, meantValue(schema.valueType, each)]])),
  );
}
