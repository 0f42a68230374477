import * as z from 'zod';
import { changeFactsFile } from '../../tasks/history-records.ts';
import { requestParts } from '../request-parts.ts';
import { commitSchema } from '../source.ts';

// The formats of `agent run --worktree`, which workers write and reviewers read. To nodes they are ordinary data.

/** The names of the files that a change attaches to its attempt. */
export const changeFiles = { facts: changeFactsFile, patch: 'change.patch', check: 'check.log', resolution: 'resolution.patch' } as const;

/** The name of a worktree. It is safe in a path and in a ref. */
export const slugSchema = z.string().regex(/^[A-Za-z\d][\w-]{0,119}$/);

export const slugOf = (text: string): string => text.replaceAll(/[^\w-]/g, '-').replace(/^[-_]+/, '');

/** The name of a task's worktree. If that is taken, the worker appends `_2`, `_3` and so on. */
export const plainSlugOf = (id: string, createdIndex: number | undefined): string =>
  slugOf(`${id.replaceAll(/[{}]/g, '').slice(0, 80)}-${createdIndex}`);

/** A name of a commit that git can't take for a flag. */
export const baseSchema = z.string().regex(/^(?![-^])[^\s\p{Cc}]{1,255}$/u);

/** Why a landing gives a change back to its tool. `feedback` comes from a pull request. */
export const returnCauses = ['conflict', 'check', 'feedback'] as const;

/** Ids of comments and failures on a pull request. */
export const answeredSchema = z.array(z.string().max(64)).max(1000);

/** The content of `change.json`. */
export const changeSchema = z.object({
  /** The remote's URL without credentials, or else the folder's name. */
  repository: z.string(),
  worktree: slugSchema,
  base: commitSchema,
  commit: commitSchema,
  /** Only a change that has passed has one. */
  branch: z.string().optional(),
  /** Set if the remote has that branch too. */
  pushed: z.boolean().optional(),
  files: z.number(),
  added: z.number(),
  removed: z.number(),
  /** Absent without `--check`, or if this commit has not come that far. */
  check: z.object({ command: z.string(), passed: z.boolean(), rounds: z.number() }).optional(),
  vote: z.string().optional(),
  /** The tool's answer, if it has changed no file. A revision then has the files of the change before it. */
  answer: z.string().optional(),
  /** Set if a landing has had the tool fit an approved change to its target. The size is that of `resolution.patch`. */
  resolution: z
    .object({
      of: z.string(),
      rounds: z.number(),
      files: z.number(),
      added: z.number(),
      removed: z.number(),
      /** The number of conflicting files that the tool has left as they were. */
      untouched: z.number().optional(),
      /** The number of files in which it drops edits of a landed change, or its own side of a conflict. */
      dropped: z.number().optional(),
    })
    .optional(),
});
export type Change = z.infer<typeof changeSchema>;

/** The field `revision` of a payload. Its task goes on from the change of the task `of`, in the same worktree. */
export const revisionSchema = changeSchema.pick({ worktree: true, base: true, commit: true }).extend({
  of: z.string(),
  request: z.string(),
  /** The branch, tag or commit onto which the change moves before the tool's turn. */
  newBase: baseSchema.optional(),
  /** Set if a landing has asked for it, and no person. `rounds`: the turns that the tool has left. */
  landing: z
    .object({
      id: requestParts.taskName,
      cause: z.enum(returnCauses),
      rounds: z.int().min(1),
      vote: z.boolean(),
      answers: answeredSchema.optional(),
    })
    .optional(),
});
export type Revision = z.infer<typeof revisionSchema>;
