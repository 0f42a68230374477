// Small functions on text: wording, order, search, escaping and patterns.

/** The form of a noun that goes with a count. */
export const nounFor = (count: number, one: string, many = `${one}s`): string => (count === 1 ? one : many);

/** Returns for example `1 task` or `3 tasks`. */
export const counted = (count: number, one: string, many?: string): string => `${count} ${nounFor(count, one, many)}`;

/** Returns for example `2.4 s`. */
export const secondsText = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;

/** Orders texts by their UTF-16 code units, which is the same on every machine. */
export const byText = (a: string, b: string): number => (a < b ? -1 : a > b ? 1 : 0);

/** The test of a search: one of the texts has this part, in any case. Without a part, all texts pass. */
export function searchFor(part = ''): (...texts: readonly (string | undefined)[]) => boolean {
  const wanted = part.toLowerCase();
  return (...texts) => wanted === '' || texts.some((text) => text?.toLowerCase().includes(wanted) === true);
}

/** The text in quotes, as one word in which a POSIX shell expands nothing. */
export const shellWord = (text: string): string => `'${text.replaceAll("'", String.raw`'\''`)}'`;

/** Control and invisible characters. They can hide text, or turn it around. */
const unseen = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu;

/** Escapes control and invisible characters as in JSON, except those in `kept`. */
export const escapeUnseen = (text: string, kept: string): string =>
  text.replaceAll(unseen, (found) => (kept.includes(found) ? found : found.replaceAll(/[^]/g, escapeUnit)));

const escapeUnit = (unit: string): string => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`;

/** A text for a page. Line breaks stay, and so do the joiners that emoji and some scripts need. */
export const pageText = (text: string): string => escapeUnseen(text, '\n\r\t\u200c\u200d');

/** The fewest insertions, deletions and replacements of characters that turn one text into the other. */
export function editDistance(a: string, b: string): number {
  let previous = Array.from({ length: b.length + 1 }, (_, j) => j);
  for (let i = 1; i <= a.length; i++) {
    const row = [i];
    for (let j = 1; j <= b.length; j++) {
      const substitution = (previous[j - 1] ?? 0) + (a[i - 1] === b[j - 1] ? 0 : 1);
      row.push(Math.min((previous[j] ?? 0) + 1, (row[j - 1] ?? 0) + 1, substitution));
    }
    previous = row;
  }
  return previous[b.length] ?? 0;
}

/**
 * Returns the known word with the smallest edit distance (Levenshtein) to `word`, if it is close enough to be a typo.
 */
export function nearest(word: string, known: Iterable<string>): string | undefined {
  let best: string | undefined;
  let bestDistance = Math.max(2, Math.floor(word.length / 2)) + 1;
  for (const candidate of known) {
    const distance = editDistance(word, candidate);
    if (distance >= bestDistance) continue;
    best = candidate;
    bestDistance = distance;
  }
  return best;
}

/** Tests whether `*` in the pattern can stand for the rest of a name. Takes linear time, unlike a `RegExp`. */
export function globTest(pattern: string): (name: string) => boolean {
  const [head = '', ...parts] = pattern.split('*');
  const tail = parts.pop();
  if (tail === undefined) return (name) => name === head;
  return (name) => {
    if (name.length < head.length + tail.length || !name.startsWith(head) || !name.endsWith(tail)) return false;
    let at = head.length;
    for (const part of parts) {
      const found = name.indexOf(part, at);
      if (found < 0) return false;
      at = found + part.length;
    }
    return at <= name.length - tail.length;
  };
}

export const matches = (pattern: string, name: string): boolean => globTest(pattern)(name);
