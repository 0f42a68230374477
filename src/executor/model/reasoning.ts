import { jsonIn } from '../../core/parse-json.ts';

/** The marks around a model's reasoning, which some servers leave in the answer. */
const marks: readonly (readonly [open: string, close: string])[] = [
  ...['think', 'thinking', 'thought', 'seed:think'].map((tag) => [`<${tag}>`, `</${tag}>`] as const),
  ['[THINK]', '[/THINK]'],
  ['◁think▷', '◁/think▷'],
  ['<|channel|>analysis', '<|channel|>final<|message|>'],
];

/**
 * The answer alone. Many chat templates put the opening mark into the prompt, so that the answer has only the closing
 * one. An answer may also quote such a mark, above all if the request has it.
 */
export function withoutReasoning(content: string, request: string): string {
  const text = content.trim();
  for (const [open, close] of marks) {
    const end = text.indexOf(close);
    const answer = end < 0 ? '' : text.slice(end + close.length).trim();
    if (text.startsWith(open)) return answer;
    if (end < 0 || text.slice(0, end).includes(open) || jsonIn(text) !== undefined) continue;
    if (!request.includes(close) || text.includes(`\n${close}\n\n`)) return answer;
  }
  return text;
}
