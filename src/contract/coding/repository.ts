import { nodeHashes } from '../../crypto/node.ts';

// The identity of a git repository (docs/reference/changes.md). Its *family* is the repository with all its forks: they
// share the first commit and the name. Releases before 1.3.0 know only families, and stored tasks have such ids.

const hashOf = (text: string): string => nodeHashes.sha256(new TextEncoder().encode(text)).toHex();

/** The last parts of a remote's URL or path. All ways to one remote share them, whatever the protocol and host name. */
function placeOf(name: string): { readonly owner: string | undefined; readonly project: string } {
  const path = name
    .toLowerCase()
    .replace(/\/*(\.git|\/\.)?\/*$/, '')
    .replace(/^[a-z+]+:\/\/[^/]*|^[^/]*:/, '');
  // Azure DevOps has `_git` only in its HTTPS URLs. Homes are `~user` by SSH.
  const [project = '', owner] = path
    .split('/')
    .filter((part) => !['', '.', '..', '~', '_git'].includes(part))
    .toReversed();
  return { owner: owner?.replace(/^~/, ''), project };
}

/** A name without an owner, such as that of a folder, stands for any owner. */
export function isSamePlace(one: string, other: string): boolean {
  const a = placeOf(one);
  const b = placeOf(other);
  return a.project === b.project && (a.owner ?? b.owner) === (b.owner ?? a.owner);
}

export function familyIdOf(firstCommit: string, name: string): string {
  const { project } = placeOf(name);
  return `${project.replaceAll(/[^\w.-]/g, '-').slice(0, 40)}-${hashOf(`${firstCommit} ${project}`).slice(0, 12)}`;
}

export const familyOf = (id: string): string => id.replace(/\.[\da-f]{6}$/, '');

/** The id of the repository with this name in the family of `id`. Without an owner, it is the family's. */
export function idInFamily(id: string, name: string): string {
  const { owner } = placeOf(name);
  return owner === undefined ? familyOf(id) : `${familyOf(id)}.${hashOf(owner).slice(0, 6)}`;
}

/** The id of a family stands for each of its repositories. */
export const mayBeSame = (one: string, other: string): boolean => one === other || familyOf(one) === other || one === familyOf(other);

const withoutFirstCommit = (id: string): string => id.replace(/-[\da-f]{12}(?=(\.[\da-f]{6})?$)/, '');

/** Like `mayBeSame`, but also for a shallow clone, which has another first commit than a full one. */
export const isSameProject = (one: string, other: string): boolean => mayBeSame(withoutFirstCommit(one), withoutFirstCommit(other));
