import * as z from 'zod';
import { defined } from '../core/assert.ts';

// The contract says exactly what this release answers. The CLI and the tools of MCP also talk to other releases, so
// they read by lenient schemas, which are derived from it here.

/** The same type, with any text in the place of a choice of names. */
type Widened<T> = T extends string ? string : T extends object ? { [Name in keyof T]: Widened<T[Name]> } : T;

type LenientField<Field> =
  Field extends z.ZodOptional<infer Inner> ? z.ZodOptional<z.ZodType<Widened<z.output<Inner>>>> : z.ZodType<Widened<z.output<Field>>>;

type Lenient<Shape, Names extends keyof Shape> = z.ZodObject<{ -readonly [Name in Names]: LenientField<Shape[Name]> }>;

/**
 * Reads these fields of an answer, and ignores all others. At any depth it checks only what kind of value a field has:
 * it takes unknown states, any number, and null for an absent field. If an earlier release lacks a field that the
 * contract requires, the reader says so with `partial`.
 */
export function pickFields<Shape extends z.core.$ZodShape, const Names extends keyof Shape & string>(
  answer: { readonly shape: Shape },
  ...names: readonly Names[]
): Lenient<Shape, Names> {
  const fields = names.map((name) => [name, relaxed(defined<z.core.$ZodType>(answer.shape[name], 'the answer has the field'))]);
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- `relaxed` does to schemas what `Widened` does
  return z.object(Object.fromEntries(fields)) as Lenient<Shape, Names>;
}

/** The same for all its fields. */
export const lenient = <Shape extends z.core.$ZodShape>(answer: { readonly shape: Shape }): Lenient<Shape, keyof Shape & string> =>
  pickFields<Shape, keyof Shape & string>(answer, ...Object.keys(answer.shape));

/** The schema of one item of a list or a page. */
export const itemOf = <Item>(list: { readonly shape: { readonly items: { readonly element: Item } } }): Item => list.shape.items.element;

/** Reads a list, or a page of one. */
export const pageWith = <Item extends z.ZodType>(item: Item) => z.object({ items: z.array(item), cursor: orAbsent(text) });

const text = z.string();
const number = z.number();
const absent = z.null().transform(() => undefined);

const orAbsent = <Value>(value: z.ZodType<Value>) => z.union([value, absent]).optional();

function relaxed(schema: z.core.$ZodType): z.ZodType {
  // Not `z.core.$ZodString`: a use of `z.core` at run time puts all of zod into the bundle, with every locale.
  if (schema instanceof z.ZodString || schema instanceof z.ZodStringFormat || schema instanceof z.ZodEnum) return text;
  if (schema instanceof z.ZodNumber) return number;
  if (schema instanceof z.ZodArray) return z.array(relaxed(schema.element));
  if (schema instanceof z.ZodRecord) return z.record(text, relaxed(schema.valueType));
  if (schema instanceof z.ZodUnion) return z.union(schema.options.map(relaxed));
  if (schema instanceof z.ZodNullable) return relaxed(schema.unwrap()).nullable();
  if (schema instanceof z.ZodOptional) {
    const inner = relaxed(schema.unwrap());
    return inner instanceof z.ZodUnknown || inner instanceof z.ZodNullable ? inner.optional() : orAbsent(inner);
  }
  if (schema instanceof z.ZodObject) {
    const { catchall } = schema.def;
    return catchall === undefined ? lenient(schema) : lenient(schema).catchall(relaxed(catchall));
  }
  return schema instanceof z.ZodType ? schema : z.unknown();
}
