import { jsonIn } from '../core/parse-json.ts';

/** The marks around a model's reasoning, which some servers leave in the answer. */
const marks: readonly (readonly [open: string, close: string])[] = [
  ...['think', 'thinking', 'thought', 'seed:think'].map((tag) => [`<${tag}>`, `</${tag}>`] as const),
  ['[THINK]', '[/THINK]'],
  ['◁think▷', '◁/think▷'],
  ['<|channel>', '<channel|>'],
  ['<|channel|>analysis', '<|channel|>final<|message|>'],
];

/**
 * The answer alone. Many chat templates put the opening mark into the prompt, so that the answer has only the closing
 * one. An answer may also quote such a mark, above all if the request has it. In doubt, the whole answer stays.
 */
export function withoutReasoning(content: string, request: string): string {
  const text = content.trimStart();
  for (const [open, close] of marks) {
    const places = Array.from(text.matchAll(new RegExp(RegExp.escape(close), 'g')), ({ index }) => ({
      before: text.slice(0, index),
      after: text.slice(index + close.length),
    }));
    const end = places.find(request.includes(close) ? isOnOwnLine : isUnquoted);
    if (text.startsWith(open) && (!request.includes(open) || /^(thought)?\n/.test(text.slice(open.length))))
      return withoutPadding((end ?? places[0])?.after ?? '');
    if (end !== undefined && !end.before.includes(open) && jsonIn(text) === undefined) return withoutPadding(end.after);
  }
  return withoutPadding(content);
}

/** The text on both sides of a closing mark. */
interface Place {
  readonly before: string;
  readonly after: string;
}

const isInCode = ({ before }: Place): boolean => before.split('```').length % 2 === 0;

const isOnOwnLine = (place: Place): boolean => place.before.endsWith('\n') && place.after.startsWith('\n\n') && !isInCode(place);

/** A sentence about a mark has a space or a quotation mark before it, or goes on after it. */
const isUnquoted = (place: Place): boolean =>
  !/[\p{Zs}\p{Ps}\p{Pi}`'"/]$/u.test(place.before.slice(-1)) &&
  /^(?:\n\s*\S|[^\s\p{Pe}\p{Pf}.,:;!?'])/u.test(place.after) &&
  !isInCode(place);

/** Servers put white space around an answer. Code or a patch needs its indentation, and the end of its last line. */
export const withoutPadding = (text: string): string => (text.trim().includes('\n') ? text.replace(/^\s*\n/, '') : text.trim());
