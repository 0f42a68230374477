// The refs that a worker writes for a change. Each has a fence in its name, so a former holder of a task never meets
// the present one.

export const saveRef = (slug: string, fence: number | '*'): string => `refs/quorate/${slug}/${fence}`;
export const branchOf = (prefix: string, slug: string, fence: number | '*'): string => `${prefix}${slug}-${fence}`;
export const branchRef = (branch: string): string => `refs/heads/${branch}`;

/** Quorate's own branch, on which a worker without `--push` lands the changes for this branch of the user. */
export const landedBranchOf = (prefix: string, onto: string): string => `${prefix}landed/${onto}`;

/** A short name stands for several refs. Git would take the tag, which anyone who may push can bring into a clone. */
export class AmbiguousNameError extends Error {}

/** `refs` has the objects by the names of their refs. @throws AmbiguousNameError if the `candidates` differ. */
export function refuseIfAmbiguous(name: string, refs: ReadonlyMap<string, string>, candidates: readonly string[]): void {
  const found = candidates.filter((ref) => refs.has(ref));
  if (new Set(found.map((ref) => refs.get(ref))).size > 1)
    throw new AmbiguousNameError(`the name ${name} is ambiguous; write ${found.join(' or ')}`);
}
