// The refs that a worker writes for a change. Each has a fence in its name, so a former holder of a task never meets
// the present one.

export const saveRef = (slug: string, fence: number | '*'): string => `refs/quorate/${slug}/${fence}`;
export const branchOf = (prefix: string, slug: string, fence: number | '*'): string => `${prefix}${slug}-${fence}`;
export const branchRef = (branch: string): string => `refs/heads/${branch}`;

/** Quorate's own branch, on which a worker without `--push` lands the changes for this branch of the user. */
export const landedBranchOf = (prefix: string, onto: string): string => `${prefix}landed/${onto}`;
