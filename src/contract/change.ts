import * as z from 'zod';
import { commitPattern } from '../core/source.ts';

// The formats of `agent run --worktree`, which workers write and reviewers read. To nodes they are ordinary data.

/** The names of the files that a change attaches to its attempt. */
export const changeFiles = { facts: 'change.json', patch: 'change.patch', check: 'check.log' } as const;

export const commitSchema = z.string().regex(commitPattern);
/** The name of a worktree. It is safe in a path and in a ref. */
export const slugSchema = z.string().regex(/^[A-Za-z\d][\w-]{0,119}$/);

/** The content of `change.json`. */
export const changeSchema = z.object({
  /** The remote's URL without credentials, or else the folder's name. */
  repository: z.string(),
  worktree: slugSchema,
  base: commitSchema,
  commit: commitSchema,
  /** Only a change that has passed has one. */
  branch: z.string().optional(),
  files: z.number(),
  added: z.number(),
  removed: z.number(),
  /** Absent without `--check`, or if this commit has not come that far. */
  check: z.object({ command: z.string(), passed: z.boolean(), rounds: z.number() }).optional(),
  vote: z.string().optional(),
  /** The tool's answer, if it has changed no file. A revision then has the files of the change before it. */
  answer: z.string().optional(),
});
export type Change = z.infer<typeof changeSchema>;

/** The field `revision` of a payload. Its task goes on from the change of the task `of`, in the same worktree. */
export const revisionSchema = changeSchema
  .pick({ worktree: true, base: true, commit: true })
  .extend({ of: z.string(), request: z.string() });
export type Revision = z.infer<typeof revisionSchema>;
