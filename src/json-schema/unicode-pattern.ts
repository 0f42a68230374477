// JSON Schema reads a pattern with JavaScript's flag `u`. People write patterns for engines that are more lenient.

const classMember = String.raw`\\[pPu]\{[^}]*\}|\\u[\dA-Fa-f]{4}|\\x[\dA-Fa-f]{2}|\\c[A-Za-z]|\\.|.`;
const membersAndRanges = new RegExp(`(${classMember})(?:-(${classMember}))?`, 'gsu');
/** A class, an escape, a quantifier in braces, or a bracket that stands for itself. */
const tokens = /\[(\^?)((?:\\.|[^\]\\])*)\]|\\[pPu]\{[^}]*\}|\\.|\{\d+(?:,\d*)?\}|[{}\]]/gsu;

const isSet = (member: string): boolean => /^\\[dpsw]/i.test(member);

/** Writes a symbol that stands for itself by its number. An escaped letter stays, because `\A` never means `A`. */
function strictSymbol(token: string): string {
  const symbol = /^(?:\\([^A-Za-z\d])|([-{}\]]))$/u.exec(token);
  return symbol === null ? token : `\\u{${(symbol[1] ?? token).codePointAt(0)?.toString(16)}}`;
}

function strictRange(_: string, from: string, to: string | undefined): string {
  if (to === undefined) return strictSymbol(from);
  return strictSymbol(from) + (isSet(from) || isSet(to) ? strictSymbol('-') : '-') + strictSymbol(to);
}

/**
 * Compiles a pattern with the flag `u`. It also takes what only JavaScript without that flag reads as a symbol: `\-`,
 * the hyphen of `[\w-.]`, and a lone brace.
 *
 * @throws SyntaxError that quotes the given pattern.
 */
export function unicodePattern(source: string): RegExp {
  try {
    return new RegExp(source, 'u');
  } catch (error) {
    // JavaScript would take the letters of `[[:alpha:]]` for themselves.
    if (/\[:\w+:\]/.test(source)) throw error;
    const strict = source.replaceAll(tokens, (token, negation?: string, members?: string) =>
      members === undefined ? strictSymbol(token) : `[${negation}${members.replaceAll(membersAndRanges, strictRange)}]`,
    );
    try {
      return new RegExp(strict, 'u');
    } catch {
      throw error;
    }
  }
}
