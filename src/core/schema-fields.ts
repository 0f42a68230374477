import { isObject } from './object-of.ts';

export type JsonSchema = Readonly<Record<string, unknown>>;

/** The top-level fields of an answer, in order. Free text is a string without choices, format or pattern. */
export function fieldsOfSchema(schema: unknown): { readonly name: string; readonly isFreeText: boolean }[] {
  const properties = new Map(
    partsOf(schema, schema).flatMap((part) => (isObject(part['properties']) ? Object.entries(part['properties']) : [])),
  );
  return [...properties].map(([name, field]) => ({ name, isFreeText: partsOf(field, schema, ['items']).some(isPlainString) }));
}

/** The fields that are not free text. Undefined for a schema without fields whose whole value is not free text. */
export function comparableFieldsOf(schema: unknown): readonly string[] | undefined {
  const fields = fieldsOfSchema(schema);
  if (fields.length === 0 && !partsOf(schema, schema, ['items']).some(isPlainString)) return undefined;
  return fields.filter(({ isFreeText }) => !isFreeText).map(({ name }) => name);
}

const isPlainString = (schema: JsonSchema): boolean =>
  [schema['type']].flat().includes('string') && !['enum', 'const', 'format', 'pattern'].some((keyword) => keyword in schema);

/** The schema with those that it refers to or combines, and those under the `further` keywords. */
function partsOf(schema: unknown, root: unknown, further: readonly string[] = []): JsonSchema[] {
  const parts = new Set([schema].filter(isObject));
  for (const part of parts) {
    const inner = ['allOf', 'anyOf', 'oneOf', ...further].flatMap((keyword) => part[keyword]);
    for (const each of [targetOf(part['$ref'], root), ...inner]) if (isObject(each)) parts.add(each);
  }
  return [...parts];
}

function targetOf(reference: unknown, root: unknown): unknown {
  if (typeof reference !== 'string' || !reference.startsWith('#/')) return undefined;
  const path = reference.split('/').slice(1);
  return path.reduce((value, name) => (isObject(value) ? value[name] : undefined), root);
}
