import type { Change } from '../../contract/coding/change.ts';
import { editsBetween, isAbsent, isPlainFile, objectIdOf, type TreeEntry } from '../git/edits.ts';
import type { Git } from '../git/git.ts';
import { readablePath } from '../git/quoted-path.ts';

// A resolution may pass the check by dropping what it should have joined. Lines and words only hint at that, so a
// finding here refuses nothing: it has a person read the resolution.

type Commits = Pick<Change, 'base' | 'commit'>;

/** The versions of a file in a merge. The edits in question lead from `common` to `side`. */
export interface MergedVersions<Version> {
  readonly common: Version;
  readonly side: Version;
  readonly otherSide: Version;
  readonly result: Version;
}

/**
 * The paths in which a resolution drops edits of a landed change, or the approved change's side of a conflict.
 *
 * @param touched The paths in which the resolution differs from git's merge.
 */
export async function droppedEdits(
  git: Git,
  earlier: Commits,
  { base, commit }: Commits,
  { touched, conflicts }: { readonly touched: readonly string[]; readonly conflicts: readonly string[] },
): Promise<string[]> {
  const ofTarget = await editsBetween(git, earlier.base, base);
  const ofChange = await editsBetween(git, earlier.base, earlier.commit);
  const ofResult = await editsBetween(git, earlier.base, commit);
  const dropped: string[] = [];
  for (const path of touched) {
    const common = (ofTarget.get(path) ?? ofChange.get(path) ?? ofResult.get(path))?.before;
    if (common === undefined) continue;
    const target = ofTarget.get(path)?.after ?? common;
    const own = ofChange.get(path)?.after ?? common;
    const result = ofResult.get(path)?.after ?? common;
    const dropsLanded =
      isAbsent(result) && !isAbsent(target)
        ? await hasLandedEdit(git, base, path)
        : (await hasLandedEdit(git, `${earlier.base}..${base}`, path)) &&
          (await dropsSide(git, { common, side: target, otherSide: own, result }));
    if (dropsLanded || (conflicts.includes(path) && (await dropsSide(git, { common, side: own, otherSide: target, result }))))
      dropped.push(path);
  }
  return dropped;
}

async function hasLandedEdit(git: Git, range: string, path: string): Promise<boolean> {
  const flags = ['--max-count=1', '--full-history', '-E', '--grep=Quorate-(Task|Change): '];
  return (await git.run(['rev-list', ...flags, range, '--', `:(literal)${readablePath(path)}`])) !== '';
}

async function dropsSide(git: Git, { common, side, otherSide, result }: MergedVersions<TreeEntry>): Promise<boolean> {
  if (side === common || result === side) return false;
  if (result === common || result === otherSide || isAbsent(result)) return true;
  // A link or a submodule has no lines to join.
  if (!isAbsent(side) && !isPlainFile(side)) return true;
  const textOf = async (entry: TreeEntry): Promise<string> =>
    isPlainFile(entry) ? (await git.printed(['cat-file', 'blob', objectIdOf(entry)])).bytes.toString() : '';
  return dropsLines({
    common: await textOf(common),
    side: await textOf(side),
    otherSide: await textOf(otherSide),
    result: await textOf(result),
  });
}

const wordsOf = (lines: readonly string[]): string[] => lines.flatMap((line) => line.match(/[\p{L}\p{N}_]+/gu) ?? []);

/** Lines without a word are left out, because a merge often shares a closing bracket between both sides. */
const linesOf = (text: string): string[] =>
  text
    .split('\n')
    .map((line) => line.trim())
    .filter((line) => /[\p{L}\p{N}]/u.test(line));

/** The difference of two multisets. */
function minus(items: readonly string[], others: readonly string[]): string[] {
  const counts = new Map<string, number>();
  for (const item of others) counts.set(item, (counts.get(item) ?? 0) + 1);
  return items.filter((item) => {
    const count = counts.get(item) ?? 0;
    counts.set(item, count - 1);
    return count <= 0;
  });
}

const shared = (items: readonly string[], others: readonly string[]): string[] => minus(items, minus(items, others));

/** Whether a line that the side has added is gone without a successor, or a line that it has removed is back. */
export function dropsLines(texts: MergedVersions<string>): boolean {
  const common = linesOf(texts.common);
  const side = linesOf(texts.side);
  const otherSide = linesOf(texts.otherSide);
  const result = linesOf(texts.result);
  const added = minus(side, common);
  const removed = minus(common, side);
  const otherAdded = minus(otherSide, common);
  const otherRemoved = minus(common, otherSide);
  const written = minus(minus(result, side), otherAdded);
  if (shared(written, removed).length > 0) return true;
  // The side has only deleted lines, and the other side's version of them stays.
  if (added.length === 0) return shared(removed, otherRemoved).length > 0 && shared(otherAdded, result).length > 0;
  // A successor has a word that only the side has brought. The other side may have renamed all other words.
  const known = new Set(wordsOf([...removed, ...otherAdded, ...otherRemoved]));
  const writtenWords = new Set(wordsOf(written));
  return shared(added, minus(side, result)).some((line) => {
    const brought = wordsOf([line]).filter((word) => !known.has(word));
    return brought.length === 0 ? written.length === 0 : !brought.some((word) => writtenWords.has(word));
  });
}
