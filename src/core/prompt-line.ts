import { isObject } from './object-of.ts';

/** The beginning of a task's prompt in one line, for lists. Undefined unless the payload is text, or has a `prompt`. */
export function promptLineOf(payload: unknown, maxLength = 200): string | undefined {
  const fields = isObject(payload) ? payload : {};
  const prompt = fields['prompt'] ?? Object.entries(fields).find(([name]) => name.toLowerCase() === 'prompt')?.[1] ?? payload;
  const line = typeof prompt === 'string' ? prompt.replaceAll(/\s+/g, ' ').trim() : '';
  return line.length > maxLength ? `${line.slice(0, maxLength - 1).replace(/[\uD800-\uDBFF]$/, '')}…` : line || undefined;
}
