import { RE2JS } from 're2js';
import { unicodePattern } from './unicode-pattern.ts';

export interface Pattern {
  test(text: string): boolean;
  /** Ajv tells the patterns of a schema apart by this text. */
  toString(): string;
}

/** The members of JavaScript's `\s` and `\S`. RE2's own classes know only ASCII. */
const classes: Readonly<Record<string, string>> = {
  '\\s': String.raw`\t-\r \xA0\x{1680}\x{2000}-\x{200A}\x{2028}\x{2029}\x{202F}\x{205F}\x{3000}\x{FEFF}`,
  '\\S': String.raw`\x00-\x08\x0E-\x1F!-\x9F\xA1-\x{167F}\x{1681}-\x{1FFF}\x{200B}-\x{2027}\x{202A}-\x{202E}\x{2030}-\x{205E}\x{2060}-\x{2FFF}\x{3001}-\x{FEFE}\x{FF00}-\x{10FFFF}`,
};
const anyButLineEnd = String.raw`[^\n\r\x{2028}\x{2029}]`;

const escapes = /\\u\{([\dA-Fa-f]+)\}|\\u([\dA-Fa-f]{4})|\\./gsu;
const classesEscapesAndDots = /\[(?:\\.|[^\]\\])*\]|\\u\{[\dA-Fa-f]+\}|\\u[\dA-Fa-f]{4}|\\.|\./gsu;
/** RE2 reads these differently: back references, empty and POSIX classes, surrogates and inline flags. */
const untranslatable = /\\[1-9k]|\[\^?\]|\[:\^?\w+:\]|\\u[dD][89a-fA-F]|\(\?[ims-]/;

function translated(token: string): string {
  if (token === '.') return anyButLineEnd;
  const text = token.replaceAll(escapes, (escape, long?: string, short?: string) =>
    (long ?? short) === undefined ? (classes[escape] ?? escape) : `\\x{${long ?? short}}`,
  );
  return token in classes ? `[${text}]` : text;
}

/**
 * A pattern of a JSON Schema that matches in linear time. JavaScript's own engine backtracks, and needs years for
 * `^(\w+\s?)+$` and a sentence with a full stop. It serves only the patterns that RE2 lacks, such as a lookahead.
 *
 * @throws SyntaxError if the pattern is not valid.
 */
export function linearPattern(given: string): Pattern {
  const native = unicodePattern(given);
  const { source } = native;
  if (untranslatable.test(source)) return native;
  try {
    const linear = RE2JS.compile(source.replaceAll(classesEscapesAndDots, translated));
    return { test: (text) => linear.test(text), toString: () => native.toString() };
  } catch {
    return native;
  }
}
