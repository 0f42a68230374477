// The only refs that a worker writes. Each has a fence in its name, so a former holder of a task never meets the
// present one.

export const saveRef = (slug: string, fence: number | '*'): string => `refs/quorate/${slug}/${fence}`;
export const branchOf = (slug: string, fence: number | '*'): string => `quorate/${slug}-${fence}`;
export const branchRef = (slug: string, fence: number | '*'): string => `refs/heads/${branchOf(slug, fence)}`;
