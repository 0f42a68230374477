import { type Mutant, plant } from './mutant.ts';

const contextLines = 3;

/**
 * Formats a bug for `git apply`, with one unified diff for each change.
 *
 * @throws MutantError if the bug doesn't fit the sources.
 */
export function patchOf({ name, changes }: Mutant, read: (file: string) => string): string {
  const texts = new Map<string, string>();
  const diffs = changes.map((change) => {
    const { file } = change;
    const before = texts.get(file) ?? read(file);
    const after = plant(name, before, change);
    texts.set(file, after);
    return `diff --git a/${file} b/${file}\n--- a/${file}\n+++ b/${file}\n${hunkOf(before.split(/^/m), after.split(/^/m))}`;
  });
  return diffs.join('');
}

const marked = (mark: string, lines: readonly string[]): string => lines.map((line) => mark + line).join('');

/** One hunk from the first line that differs to the last. Each line ends with its line break. */
function hunkOf(before: readonly string[], after: readonly string[]): string {
  let start = 0;
  let oldEnd = before.length;
  let newEnd = after.length;
  while (start < oldEnd && before[start] === after[start]) start++;
  while (start < Math.min(oldEnd, newEnd) && before[oldEnd - 1] === after[newEnd - 1]) {
    oldEnd = oldEnd - 1;
    newEnd = newEnd - 1;
  }
  const first = Math.max(0, start - contextLines);
  const below = before.slice(oldEnd, oldEnd + contextLines);
  const range = (end: number): string => `${first + 1},${end - first + below.length}`;
  return [
    `@@ -${range(oldEnd)} +${range(newEnd)} @@\n`,
    marked(' ', before.slice(first, start)),
    marked('-', before.slice(start, oldEnd)),
    marked('+', after.slice(start, newEnd)),
    marked(' ', below),
  ].join('');
}
