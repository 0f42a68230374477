import type { Change, Revision } from '../../contract/change.ts';
import { fileBounds } from '../../state/bounds.ts';
import { changedPaths, patchOf, sizeOf } from '../git/diff.ts';
import type { Git } from '../git/git.ts';
import { readablePath } from '../git/quoted-path.ts';
import type { Origin } from './origin.ts';

/** The work of a tool that has fitted an approved change to its target. */
export interface Resolution {
  readonly facts: NonNullable<Change['resolution']>;
  /** Undefined if it is too large to attach. */
  readonly patch: Uint8Array | undefined;
}

/** Compares a commit with git's own merge. Undefined unless a landing has moved the change to a new base. */
export async function resolutionOf(
  git: Git,
  revision: Revision | undefined,
  origin: Origin,
  commit: string,
  rounds: number,
): Promise<Resolution | undefined> {
  const { replayed, conflicts = [] } = origin;
  if (revision?.landing === undefined || replayed === undefined) return undefined;
  const touched = await changedPaths(git, replayed, commit);
  // Of a binary or a deleted file, git keeps one side without markers. The patch must show what the other side loses.
  const untouched = conflicts.filter((path) => !touched.includes(path)).map((path) => `:(literal)${readablePath(path)}`);
  const sides = untouched.length === 0 ? [] : [origin.commit, revision.commit];
  const parts = await Promise.all([patchOf(git, replayed, commit), ...sides.map((side) => patchOf(git, side, commit, '--', ...untouched))]);
  const patch = parts.every((part) => part !== undefined) ? Buffer.concat(parts) : undefined;
  const size = await sizeOf(git, replayed, commit);
  return {
    facts: { of: revision.of, rounds, ...size, files: size.files + untouched.length, untouched: untouched.length || undefined },
    patch: patch !== undefined && patch.length <= fileBounds.bytes ? patch : undefined,
  };
}
