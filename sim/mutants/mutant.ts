/** A planted bug: a small change that is applied to a copy of the sources. */
export interface Mutant {
  readonly name: string;
  /** The effect of the bug. */
  readonly title: string;
  /** The origin of the bug. */
  readonly source: string;
  /** The scenario that must find it. Without one the hunt chooses (`scenarioSharesOf`). */
  readonly scenario: string | undefined;
  readonly changes: readonly Change[];
}

export interface Change {
  /** Path of the source file from the project's root. */
  readonly file: string;
  /** Lines that occur in the file exactly once, without leading and trailing spaces. */
  readonly before: readonly string[];
  readonly after: readonly string[];
}

/** Thrown if the text is not a planted bug, or if it doesn't fit the sources. The message says where. */
export class MutantError extends Error {
  override readonly name = 'MutantError';
}

/**
 * Reads a planted bug: lines `title`, `source` and optionally `scenario`, then changes. A change is `in FILE`, the
 * lines to find (`- …`) and their replacement (`+ …`).
 *
 * @throws MutantError
 */
export function parseMutant(name: string, text: string): Mutant {
  const fields = new Map<string, string>();
  const changes: { file: string; before: string[]; after: string[] }[] = [];
  let file: string | undefined;
  for (const [number, line] of text.split('\n').entries()) {
    const [, word = '', rest = ''] = /^(\S+) ?(.*)$/.exec(line) ?? [];
    const last = changes.at(-1);
    if (word === '') continue;
    if (word === 'in') file = rest;
    else if (word === '-' && file !== undefined) {
      if (last?.after.length === 0 && last.file === file) last.before.push(rest.trim());
      else changes.push({ file, before: [rest.trim()], after: [] });
    } else if (word === '+' && last !== undefined) last.after.push(rest);
    else if (['title', 'source', 'scenario'].includes(word) && file === undefined) fields.set(word, rest);
    else throw new MutantError(`${name}: line ${number + 1} is not valid: ${line}`);
  }
  const title = fields.get('title');
  const source = fields.get('source');
  if (title === undefined || source === undefined || changes.length === 0)
    throw new MutantError(`${name}: needs title, source and a change`);
  return { name, title, source, scenario: fields.get('scenario'), changes };
}

/**
 * Returns the file's text with the bug in it.
 *
 * @throws MutantError if the lines to replace don't occur exactly once.
 */
export function plant(name: string, text: string, { file, before, after }: Change): string {
  // Comments between the lines don't matter: they change more often than the code.
  const between = String.raw`\s*\n(?:\s*//.*\n)*\s*`;
  const pattern = new RegExp(before.map((line) => RegExp.escape(line)).join(between), 'g');
  const found = [...text.matchAll(pattern)];
  if (found.length !== 1)
    throw new MutantError(`${name}: ${file} must have these lines once, not ${found.length} times: ${before.join(' / ')}`);
  return text.replace(pattern, () => after.join('\n'));
}
