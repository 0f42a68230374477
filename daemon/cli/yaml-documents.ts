import {
  Composer,
  type CST,
  type Document,
  isMap,
  isPair,
  isScalar,
  Lexer,
  LineCounter,
  Parser,
  type Scalar,
  visit,
  type YAMLMap,
} from 'yaml';
import { isKeptNumber } from '../../src/core/exact-json.ts';
import { maxJsonDepth } from '../../src/core/json-text.ts';
import { usageError } from './errors.ts';
import { yamlSlipIn } from './slips.ts';

/** Limit of the words, signs and gaps of a file. The parser keeps several objects for each. */
const maxTokens = 600_000;

export interface YamlFile {
  readonly documents: readonly Document.Parsed[];
  readonly lineAt: (offset: number) => number;
}

/** A part that YAML would read as something other than a person does. */
interface Surprise {
  readonly at: Scalar;
  readonly why: string;
  readonly next?: string;
  /** It is most likely meant as it is read, so it only gets a remark. */
  readonly isLikely?: boolean;
}

/** Parses YAML. @throws CliError with the line, if it is malformed, or would change or drop a part of the text. */
export function parseYaml(text: string, name: string, remark: (text: string) => void): YamlFile {
  const lines = new LineCounter();
  const lineAt = (offset: number): number => lines.linePos(offset).line;
  // The library's check of unique keys takes quadratic time, and lets 1 and "1" pass.
  const composer = new Composer({ merge: true, uniqueKeys: false, resolveKnownTags: false, logLevel: 'error' });
  const documents = [...composer.compose(tokensOf(text, name, lines))];
  const remarked = new Set<string>();
  const refuse = (surprise: Surprise | undefined): void => {
    if (surprise === undefined) return;
    const { at, why, next = 'put the text in quotes' } = surprise;
    const what = `${name}: line ${lineAt(at.range?.[0] ?? 0)}: ${why}`;
    if (surprise.isLikely !== true) throw usageError(what, next);
    if (!remarked.has(why)) remark(`${what}; ${next}`);
    remarked.add(why);
  };
  for (const document of documents) {
    const error = document.errors[0] ?? document.warnings.find(({ code }) => code === 'TAG_RESOLVE_FAILED');
    if (error !== undefined)
      throw usageError(`${name} is not valid YAML or JSON: line ${lineAt(error.pos[0])}: ${error.message}`, yamlSlipIn(text));
    visit(document, {
      Map: (_, map) => refuse(mapSurprise(map)),
      Scalar: (_, scalar, path) =>
        refuse(
          scalarSurprise(
            scalar,
            path.flatMap((node) => (isPair(node) && isScalar(node.key) ? [node.key] : [])),
          ),
        ),
    });
  }
  return { documents, lineAt };
}

/** Feeds the parser token by token, to stop as soon as a limit is passed. */
function* tokensOf(text: string, name: string, lines: LineCounter): Generator<CST.Token> {
  const parser = new Parser(lines.addNewLine);
  lines.addNewLine(0);
  let count = 0;
  for (const token of new Lexer().lex(text)) {
    yield* parser.next(token);
    // The document and the innermost value are on the stack too.
    if (parser.stack.length > maxJsonDepth + 2)
      throw usageError(`${name}: line ${lines.lineStarts.length} is nested deeper than the limit of ${maxJsonDepth} levels`);
    if (++count > maxTokens) throw usageError(`${name} has more than the limit of ${maxTokens} tokens of YAML`, 'split it, or write JSON');
  }
  yield* parser.end();
}

function mapSurprise({ items }: YAMLMap): Surprise | undefined {
  const names = new Set<string>();
  for (const { key, value } of items) {
    const inner = isMap(key) ? key.items[0]?.key : undefined;
    if (isScalar(inner)) return { at: inner, why: `{{ ${inner.source} }} would be read as an object` };
    if (!isScalar(key) || key.source === '<<') continue;
    const name = String(key.value);
    if (value === null) return { at: key, why: `${name} has no value; within { }, a comma ends a text` };
    if (names.has(name)) return { at: key, why: `an object has the field ${name} twice`, next: 'keep one' };
    names.add(name);
  }
  return undefined;
}

/** Fields of Quorate's own that are numbers, however they are written. */
const numberPath = /^((tasks|rules)\.)?(priority|maxAttempts|\w+Ms|backoff\.\w+|to\.weight)$/;
const jsonNumber = /^-?(0|[1-9]\d*)(\.\d+)?(e[-+]?\d+)?$/i;
/** Numbers that are no postcode, version, phone number or hash: no zero or sign to lose, and a sign in an exponent. */
const plainNumber = /^-?(0|[1-9]\d*)(\.\d*[1-9]|(\.\d+)?e[-+]\d+)?$/i;

/** People write a fraction as `1.0` or `0.50`. */
const usualFraction = /^-?([1-9]\d*\.0+|0\.\d+)$/;

/** @param keys those of the objects around the scalar, the innermost last */
function scalarSurprise(at: Scalar, keys: readonly Scalar[]): Surprise | undefined {
  const { type, tag, value, source = '', comment } = at;
  if (type !== 'PLAIN' || tag !== undefined) return undefined;
  const isJson = keys.at(-1)?.type === 'QUOTE_DOUBLE';
  if (typeof value !== 'number') {
    if (/^\d/.test(comment ?? '')) return { at, why: `#${comment} would be dropped as a comment` };
    if (/^(-|[\w-]+:)\u00a0/.test(source)) return { at, why: 'it has a no-break space (U+00A0)', next: 'replace it with a plain one' };
    return isJson && /^-?(NaN|Infinity)$/.test(source) ? { at, why: `JSON has no ${source}`, next: 'write null or a string' } : undefined;
  }
  if (!Number.isFinite(value) || (jsonNumber.test(source) && !isKeptNumber(source)))
    return { at, why: `the number ${source} doesn't fit into a 64-bit float`, next: 'put it in quotes' };
  if ((isJson ? jsonNumber : plainNumber).test(source) || numberPath.test(keys.map((key) => key.source).join('.'))) return undefined;
  return {
    at,
    why: `${source} would be read as the number ${value}`,
    next: `quote it as "${source}", or write ${value}`,
    isLikely: usualFraction.test(source),
  };
}
