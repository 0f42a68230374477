// The only refs that a worker writes. Each has a fence in its name, so a former holder of a task never meets the
// present one.

export const saveRef = (slug: string, fence: number | '*'): string => `refs/quorate/${slug}/${fence}`;
export const branchOf = (prefix: string, slug: string, fence: number | '*'): string => `${prefix}${slug}-${fence}`;
export const branchRef = (branch: string): string => `refs/heads/${branch}`;
