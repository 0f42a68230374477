/** Slips of copying and typing, which a parser reports only as an unexpected character. */
const slips: readonly (readonly [pattern: RegExp, advice: string])[] = [
  [/^```/m, 'remove the code fence (```)'],
  [/\u00a0/, 'replace the no-break space (U+00A0) with a plain one'],
  [/[\u201c\u201d]/, 'replace the curly quotes with straight ones'],
];

const jsonSlips: typeof slips = [
  [/^\s*$/, 'it is empty'],
  ...slips,
  [/(^|\s)(\/\/|\/\*|#)/, 'remove the comment, because JSON has none'],
  [/,\s*[\]}]/, 'remove the comma after the last item'],
  [/\b(NaN|Infinity)\b/, 'JSON has no NaN or Infinity; write null or a string'],
  [/[{[]\s*'/, 'JSON needs double quotes'],
];

/** Characters that are searched. */
const maxLength = 65_536;

function adviceFor(text: string, known: typeof slips): string | undefined {
  const syntax = text.slice(0, maxLength).replaceAll(/"(?:[^"\\\n]|\\.)*"?/g, '""');
  return known.find(([pattern]) => pattern.test(syntax))?.[1];
}

/** The next step for TOML that can't be parsed, if it has a common slip. */
export const tomlSlipIn = (text: string): string | undefined => adviceFor(text, slips);

/** The same for YAML. */
export const yamlSlipIn = (text: string): string | undefined => adviceFor(text, [...slips, [/^ *\t/m, 'indent with spaces, not tabs']]);

/** The same for JSON. */
export const jsonSlipIn = (text: string): string | undefined => adviceFor(text, jsonSlips);
