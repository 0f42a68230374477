import { failure, QuorateError } from '../core/errors.ts';
import type { JsonSchema } from '../core/schema-fields.ts';
import { nearest } from '../core/text.ts';

const schemasByType: ReadonlyMap<string, JsonSchema> = new Map<string, JsonSchema>([
  ...['text', 'string', 'str'].map((name) => [name, { type: 'string' }] as const),
  ...['int', 'integer'].map((name) => [name, { type: 'integer' }] as const),
  ...['number', 'float'].map((name) => [name, { type: 'number' }] as const),
  ...['bool', 'boolean'].map((name) => [name, { type: 'boolean' }] as const),
  ['date', { type: 'string', format: 'date' }],
]);

const typesRule = 'a type is text, int, number, bool, date, or choices such as low|high';

const refusal = (why: string): QuorateError => new QuorateError(failure('invalid_argument', why));

/**
 * The JSON Schema for a list such as `score: int, risk: low|high, why: text`. It demands exactly these fields.
 *
 * @throws QuorateError that names the first flaw.
 */
export function schemaOfFields(text: string): JsonSchema {
  const properties = new Map<string, JsonSchema>();
  for (const field of text.split(/[,\n]/).filter((each) => each.trim() !== '')) {
    const [name = '', type = ''] = field.split(/:(.*)/s).map((part) => part.trim());
    if (name === '' || type === '') throw refusal(`the field "${field.trim()}" is not written as NAME: TYPE; ${typesRule}`);
    if (name === '__proto__') throw refusal('no field can be named __proto__');
    if (properties.has(name)) throw refusal(`the field ${name} is named twice`);
    if (/\s\S+:\s/.test(type)) throw refusal(`a comma is missing in "${field.trim()}"`);
    properties.set(name, type.includes('|') ? schemaOfChoices(name, type) : schemaOfType(name, type));
  }
  if (properties.size === 0) throw refusal('no field is named; write for example score: int, why: text');
  return { type: 'object', properties: Object.fromEntries(properties), required: [...properties.keys()], additionalProperties: false };
}

function schemaOfType(name: string, type: string): JsonSchema {
  const schema = schemasByType.get(type.toLowerCase());
  if (schema !== undefined) return schema;
  const near = nearest(type.toLowerCase(), schemasByType.keys());
  throw refusal(`the field ${name} has the unknown type "${type}"${near === undefined ? '' : ` (did you mean ${near}?)`}; ${typesRule}`);
}

function schemaOfChoices(name: string, type: string): JsonSchema {
  const choices = [...new Set(type.split('|').map((choice) => choice.trim()))];
  if (choices.includes('')) throw refusal(`the field ${name} has an empty choice in "${type}"`);
  if (choices.includes('null') && choices.some((choice) => schemasByType.has(choice)))
    throw refusal(`"${type}" would offer these words as choices; a field that may be null needs a JSON Schema`);
  const areNumbers = choices.every((choice) => /^(0|-?[1-9]\d{0,14})$/.test(choice));
  return areNumbers ? { type: 'integer', enum: choices.map(Number) } : { type: 'string', enum: choices };
}
