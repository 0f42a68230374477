import type { WorkerTask } from '../client/index.ts';
import { isObject } from '../core/object-of.ts';
import { formatRuleOf, paragraphsOf, questionOf } from '../executor/drivers/prompt.ts';

export interface ChatMessage {
  readonly role: 'system' | 'user' | 'assistant';
  readonly content: string;
}

export interface ChatRequest {
  readonly messages: readonly ChatMessage[];
  readonly response_format?: object;
}

export const promptBytesOf = ({ messages }: ChatRequest): number =>
  messages.reduce((sum, { content }) => sum + Buffer.byteLength(content), 0);

/** The ways to ask for JSON, from the most reliable to the one that every server accepts. */
export type JsonMode = 'json_schema' | 'json_object' | 'prompt';

/** The mode for a server that has refused this one. `json_object` can only give an object. */
export function plainerMode(mode: JsonMode, { answerSchema }: WorkerTask): JsonMode | undefined {
  if (mode === 'prompt' || answerSchema === undefined) return undefined;
  return mode === 'json_schema' && answerSchema['type'] === 'object' ? 'json_object' : 'prompt';
}

/**
 * The task's part of a request. `later` are the wrong answers and their flaws. The schema is also in a message, because
 * many servers don't show `response_format` to their model.
 */
export function chatRequestOf(task: WorkerTask, later: readonly ChatMessage[], mode: JsonMode): ChatRequest {
  const question = questionOf(task);
  const rule = formatRuleOf(task);
  const schema = task.answerSchema;
  if (schema === undefined || rule === undefined || mode === 'prompt')
    return { messages: [{ role: 'user', content: paragraphsOf(question, rule) }, ...later] };
  return {
    messages: [{ role: 'system', content: rule }, { role: 'user', content: question }, ...later],
    response_format: { type: mode, json_schema: mode === 'json_schema' ? { name: 'answer', strict: isClosed(schema), schema } : undefined },
  };
}

/** OpenAI's strict mode refuses a schema unless each of its objects demands all its fields, and allows no others. */
function isClosed(schema: unknown): boolean {
  if (Array.isArray(schema)) return schema.every(isClosed);
  if (!isObject(schema)) return true;
  const { type, properties, required, additionalProperties } = schema;
  const demandsAll = isObject(properties) && Object.keys(properties).every((name) => [required].flat().includes(name));
  return (![type].flat().includes('object') || (demandsAll && additionalProperties === false)) && Object.values(schema).every(isClosed);
}
