import { join } from 'node:path';
import * as z from 'zod';
import { FatalTaskError, type WorkerTask } from '../../client/index.ts';
import { commitSchema, type Revision, revisionSchema, slugSchema } from '../../contract/change.ts';
import { isThere } from '../../storage/files.ts';
import { inAnyCase } from '../drivers/prompt.ts';
import type { Repository } from '../git/repository.ts';

/** The value of the step `base`: the commit from which a change begins, and the name of its worktree. */
export const originSchema = z.object({ commit: commitSchema, worktree: slugSchema });
export type Origin = z.infer<typeof originSchema>;

const fieldsSchema = z
  .preprocess(inAnyCase('base'), z.object({ base: z.unknown().optional(), revision: z.unknown().optional() }))
  .catch({});
const baseSchema = z.string().regex(/^(?![-^])[^\s\p{Cc}]{1,255}$/u);
/** A list may have a column `revision` of its own, so only this form is meant for the worker. */
const meantSchema = z.object({ of: z.string(), worktree: z.string() });

/** @throws FatalTaskError if it is not valid. */
export function revisionOf({ payload }: WorkerTask): Revision | undefined {
  const { revision } = fieldsSchema.parse(payload);
  const { data, error } = revisionSchema.safeParse(revision);
  if (error === undefined || !meantSchema.safeParse(revision).success) return data;
  throw new FatalTaskError(`the payload's revision has no valid ${error.issues[0]?.path.join('.')}`);
}

/** @throws FatalTaskError if the base is not valid, or unknown. */
export async function originOf(task: WorkerTask, repository: Repository): Promise<Origin> {
  const revision = revisionOf(task);
  if (revision !== undefined) return { commit: revision.base, worktree: revision.worktree };
  const name = baseNameOf(task);
  const worktree = await freeSlugFor(task, repository);
  const commit = await repository.find(name, worktree);
  if (commit === undefined) throw new FatalTaskError(`the base ${name} is unknown in ${repository.name}, also after a fetch`);
  return { commit, worktree };
}

function baseNameOf({ payload, after }: WorkerTask): string {
  const { base } = fieldsSchema.parse(payload);
  // An empty cell of a table names none.
  if ((base ?? '') === '')
    return (after.length === 1 ? z.object({ commit: commitSchema }).safeParse(after[0]?.result).data?.commit : undefined) ?? 'HEAD';
  const { data } = baseSchema.safeParse(typeof base === 'string' ? base.trim() : base);
  if (data !== undefined) return data;
  throw new FatalTaskError(
    `the base ${JSON.stringify(base).slice(0, 100)} is not valid: name a branch, tag or commit as text, with no - in front`,
  );
}

/** An earlier cluster, or this task before `retry --from base`, may have used the plain name. */
async function freeSlugFor({ id, createdIndex }: WorkerTask, repository: Repository): Promise<string> {
  const plain = `${id.replaceAll(/[^\w-]/g, '-').slice(0, 80)}-${createdIndex}`;
  for (let count = 1; ; count++) {
    const slug = count === 1 ? plain : `${plain}_${count}`;
    if (!(await isThere(join(repository.workFolder, slug))) && !(await repository.hasRefsOf(slug))) return slug;
  }
}
