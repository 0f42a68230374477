import type { Change } from '../../contract/coding/change.ts';
import { fileBounds } from '../../state/bounds.ts';
import { changedPaths, diffOf } from '../git/diff.ts';
import { replayChange } from '../git/merge.ts';
import { readablePath } from '../git/quoted-path.ts';
import type { Repository } from '../git/repository.ts';
import { droppedEdits } from './dropped-edits.ts';

/** The work of a tool that has fitted an approved change to its target. */
export interface Resolution {
  readonly size: Omit<NonNullable<Change['resolution']>, 'of' | 'rounds'>;
  /** Undefined if it is too large to attach. */
  readonly patch: Uint8Array | undefined;
}

type Commits = Pick<Change, 'base' | 'commit'>;

/**
 * Compares a resolution with git's own merge of the earlier change into the resolution's base. The worker that lands it
 * does so again, and must get the same conflict markers. So the user's style of markers counts only on request.
 */
export async function resolutionOf(
  repository: Repository,
  earlier: Commits,
  { base, commit }: Commits,
  markers: 'plain' | 'configured' = 'plain',
): Promise<Resolution> {
  const { git } = repository;
  const settings = markers === 'plain' ? ['merge.conflictStyle=merge'] : [];
  const { commit: replayed, conflicts } = await replayChange(repository, earlier, base, settings);
  const touched = await changedPaths(git, replayed, commit);
  // Of a binary or a deleted file, git keeps one side without markers. The patch must show what the other side loses.
  const untouched = conflicts.filter((path) => !touched.includes(path)).map((path) => `:(literal)${readablePath(path)}`);
  const sides = untouched.length === 0 ? [] : [base, earlier.commit];
  const diffs = await Promise.all([diffOf(git, replayed, commit), ...sides.map((side) => diffOf(git, side, commit, '--', ...untouched))]);
  const parts = diffs.map((diff) => diff.patch);
  const patch = parts.every((part) => part !== undefined) ? Buffer.concat(parts) : undefined;
  const [{ size }] = diffs;
  const dropped = await droppedEdits(git, earlier, { base, commit }, { touched, conflicts });
  return {
    size: { ...size, files: size.files + untouched.length, untouched: untouched.length || undefined, dropped: dropped.length || undefined },
    patch: patch !== undefined && patch.length <= fileBounds.bytes ? patch : undefined,
  };
}
