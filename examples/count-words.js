import { createHash } from 'node:crypto';

/** The work of one task: a text's word count, its most frequent words and its SHA-256. */
export function countWords(bytes) {
  const words =
    bytes
      .toString('utf8')
      .toLowerCase()
      .match(/\p{L}+/gu) ?? [];
  const counts = new Map();
  for (const word of words) counts.set(word, (counts.get(word) ?? 0) + 1);
  const frequent = [...counts].toSorted((a, b) => b[1] - a[1] || (a[0] < b[0] ? -1 : 1)).slice(0, 5);
  return { words: words.length, distinct: counts.size, frequent, sha256: createHash('sha256').update(bytes).digest('hex') };
}
