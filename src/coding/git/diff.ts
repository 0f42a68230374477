import type { Change } from '../../contract/coding/change.ts';
import type { SecretValues } from '../../process/secret-values.ts';
import { fileBounds } from '../../state/bounds.ts';
import type { Git } from './git.ts';
import { hiddenTextIn, sectionsOf } from './hidden-text.ts';
import { readablePath } from './quoted-path.ts';

// `diff-tree` ignores the user's settings for colours, prefixes and drivers, any of which would break `git apply`.
// It obeys `ignore` in `.gitmodules`, which would hide a submodule's new commit from reviewers.
const diffTree = ['diff-tree', '-r', '--ignore-submodules=none'];

/** The commits among these that add and remove as many lines in these paths as `model` does. */
export async function sizedLike(git: Git, model: string, commits: readonly string[], pathspecs: readonly string[]): Promise<string[]> {
  const listed = await git.run([...diffTree, '--shortstat', '--stdin', '--', ...pathspecs], `${[model, ...commits].join('\n')}\n`);
  const sizes = new Map([...listed.matchAll(/^(\w+)\n( .+)/gm)].map(([, commit, size]) => [commit, size]));
  return commits.filter((commit) => sizes.get(commit) === sizes.get(model));
}

export interface Diff {
  readonly size: Pick<Change, 'files' | 'added' | 'removed'>;
  /** Shows text as text, whatever git takes it for. Undefined if it is too large to attach. */
  readonly patch: Uint8Array | undefined;
}

/** `filter` has `--` and pathspecs. */
export async function diffOf(git: Git, from: string, to: string, ...filter: string[]): Promise<Diff> {
  const line = await git.run([...diffTree, '-M', '--shortstat', from, to, ...filter]);
  const count = (word: string): number => Number(new RegExp(`(\\d+) ${word}`).exec(line)?.[1] ?? 0);
  const { patch, revealed = [] } = (await readablePatchOf(git, from, to, filter)) ?? {};
  // Git counts no line of a file that it takes for binary.
  const lines = revealed.flatMap((section) => section.split('\n@@ ').slice(1)).flatMap((hunk) => hunk.split('\n').slice(1));
  const countRevealed = (sign: string): number => lines.filter((each) => each.startsWith(sign)).length;
  const size = { files: count('file'), added: count('insertion') + countRevealed('+'), removed: count('deletion') + countRevealed('-') };
  return { size, patch };
}

/** The name of a variable whose value the diff shows, also in a binary file. The diff may be of any size. */
export async function variableInDiff(git: Git, secrets: SecretValues, from: string, to: string): Promise<string | undefined> {
  if (secrets.isEmpty) return undefined;
  const filter = secrets.filter();
  await git.printed([...diffTree, '-M', '--patch', '--text', from, to], '', (text) => void filter.write(Buffer.from(text)));
  filter.end();
  return filter.found;
}

/** `revealed` are the sections of the patch that git would have printed as binary. */
async function readablePatchOf(
  git: Git,
  from: string,
  to: string,
  filter: readonly string[],
): Promise<{ readonly patch: Uint8Array; readonly revealed: readonly string[] } | undefined> {
  const print = async (flag: string): Promise<Uint8Array | undefined> => {
    const { bytes, droppedBytes } = await git.printed([...diffTree, '-M', '--patch', flag, from, to, ...filter]);
    return droppedBytes > 0 ? undefined : bytes;
  };
  const plain = await print('--binary');
  if (plain === undefined) return undefined;
  const sections = sectionsOf(plain);
  const hidden = new Set(await hiddenTextIn(git, sections));
  const asText = hidden.size === 0 ? plain : await print('--text');
  if (asText === undefined) return undefined;
  const texts = sectionsOf(asText);
  const patch = Buffer.from(texts.map((text, at) => (hidden.has(at) ? text : sections[at])).join(''), 'latin1');
  return patch.length > fileBounds.bytes ? undefined : { patch, revealed: texts.filter((_, at) => hidden.has(at)) };
}

/**
 * Whether two patches show the same edits. This ignores only what differs between clones and versions of git: short
 * hashes, the function names of hunks, the compression of binary files, and the labels of removed conflict markers.
 */
export const isSamePatch = (one: Uint8Array, other: Uint8Array): boolean => essenceOf(one) === essenceOf(other);

function essenceOf(patch: Uint8Array): string {
  // Only `\n` ends a line. A pattern with the flag `m` would also match after a `\r` within one.
  const lines = Buffer.from(patch).toString('latin1').split('\n');
  const kept: string[] = [];
  let part: 'text' | 'binary' = 'text';
  for (const [at, line] of lines.entries()) {
    if (part === 'binary' && /^((literal|delta) \d+|[A-Za-z][!-~]+|)$/.test(line)) continue;
    part = line === binaryMark ? 'binary' : 'text';
    // The whole hash stands for the content of a binary file.
    kept.push(lines[at + 1] === binaryMark ? line : line.replace(incidental, '$1$2$3'));
  }
  return kept.join('\n');
}

const binaryMark = 'GIT binary patch';
const incidental = /^(index )[\da-f]+\.\.[\da-f]+|^(@@ [-+\d, ]+ @@).*|^(-[>|]{7,} )[\da-f]+(?=\r?$)/s;

/** The paths that differ. A renamed file has both. `filter` has further flags, or `--` and pathspecs. */
export const changedPaths = (git: Git, from: string, to: string, ...filter: string[]): Promise<string[]> =>
  git.lines([...diffTree, '--name-only', from, to, ...filter]);

/** Reads globs as `.gitignore` does: one without a slash matches at any depth, and a folder stands for its files. */
export const pathspecsOf = (globs: readonly string[]): string[] =>
  globs.flatMap((given) => {
    const glob = given.replace(/\/+$/, '');
    const rooted = glob.includes('/') ? glob.replace(/^\.?\//, '') : `**/${glob}`;
    return [`:(glob)${rooted}`, `:(glob)${rooted}/**`];
  });

const maxNamed = 10;

export const someOf = (paths: readonly string[]): string =>
  `${paths.slice(0, maxNamed).map(readablePath).join(', ')}${paths.length > maxNamed ? ` and ${paths.length - maxNamed} more` : ''}`;
