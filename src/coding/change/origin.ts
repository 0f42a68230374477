import { join } from 'node:path';
import * as z from 'zod';
import { FatalTaskError, type WorkerTask } from '../../client/index.ts';
import { baseSchema, plainSlugOf, type Revision, revisionSchema, slugOf, slugSchema } from '../../contract/coding/change.ts';
import { inAnyCase } from '../../contract/prompt.ts';
import { commitSchema } from '../../contract/source.ts';
import { taskArgument } from '../../core/ids.ts';
import type { Execution } from '../../executor/execution/execution.ts';
import { unavailable } from '../../executor/execution/unavailable.ts';
import { isThere } from '../../storage/files.ts';
import { mergeCommits, replayChange } from '../git/merge.ts';
import { saveRef } from '../git/refs.ts';
import type { Repository } from '../git/repository.ts';
import { lacksCommit } from './messages.ts';

/** The value of the step `base`: the commit from which a change begins, and the name of its worktree. */
export const originSchema = z.object({
  commit: commitSchema,
  // Release 1.1.0 saved an invalid name for an id that begins with a brace.
  worktree: z.string().transform(slugOf).pipe(slugSchema),
  /** The commit of the task's source, if the task's payload or predecessors have chosen another base. */
  sourceCommit: commitSchema.optional(),
  /** The race of which the task is a runner. */
  race: z.string().optional(),
  /** The earlier change on this base, if a revision has moved it here. The tool begins with its files. */
  replayed: commitSchema.optional(),
  /** Of that commit, or of a base that is a merge of several predecessors. */
  conflicts: z.array(z.string()).readonly().optional(),
});
export type Origin = z.infer<typeof originSchema>;

const fieldsSchema = z
  .preprocess(inAnyCase('base'), z.object({ base: z.unknown().optional(), revision: z.unknown().optional() }))
  .catch({});
/** A list may have a column `revision` of its own, so only this form is meant for the worker. */
const meantSchema = z.object({ of: z.string(), worktree: z.string() });

/** @throws FatalTaskError if it is not valid. */
export function revisionOf({ payload }: WorkerTask): Revision | undefined {
  const { revision } = fieldsSchema.parse(payload);
  const { data, error } = revisionSchema.safeParse(revision);
  if (error === undefined || !meantSchema.safeParse(revision).success) return data;
  throw new FatalTaskError(`the payload's revision has no valid ${error.issues[0]?.path.join('.')}`);
}

/**
 * The base is the first of these: that of a revision, the `base` of the payload, the merged commits of the task's
 * predecessors, and the commit of the task's source.
 *
 * @throws FatalTaskError if the base is not valid, or unknown.
 */
export async function originOf({ task, context }: Execution, repository: Repository, sourceCommit: string): Promise<Origin> {
  const revision = revisionOf(task);
  if (revision !== undefined) return await originOfRevision(task, revision, repository, context.fence);
  const names = baseNamesOf(task);
  const worktree = await freeSlugFor(task, repository);
  if (names.length === 0) {
    if ((await repository.find(sourceCommit, worktree)) !== undefined) return { commit: sourceCommit, worktree };
    throw unavailable(
      task,
      `${repository.root} lacks the base ${sourceCommit.slice(0, 12)}; push it from the checkout in which the task was submitted`,
    );
  }
  const commits: string[] = [];
  for (const name of names) {
    const commit = await repository.findNamed(name, worktree);
    if (commit === undefined) throw new FatalTaskError(`the base ${name} is unknown in ${repository.name}, also after a fetch`);
    commits.push(commit);
  }
  const { commit, conflicts } = await mergeCommits(repository, commits, `Merge the predecessors of ${task.id}`);
  const origin = { commit, worktree, sourceCommit: (await repository.resolve(sourceCommit)) ?? (await repository.head()).commit };
  if (commits.includes(commit)) return origin;
  await requirePushed(task, repository, commit, 'of-people');
  // The step will name the merge, so every worker that may go on needs it.
  await repository.publish(commit, saveRef(worktree, context.fence));
  return { ...origin, conflicts };
}

async function originOfRevision(task: WorkerTask, revision: Revision, repository: Repository, fence: number): Promise<Origin> {
  const { base, worktree, newBase } = revision;
  if (newBase === undefined) return { commit: base, worktree };
  // The clone of a worker is seldom pulled, so its own branch may be old.
  const commit = (await repository.remoteTip(newBase.replace(/^origin\//, ''))) ?? (await repository.findNamed(newBase, worktree));
  if (commit === undefined) throw new FatalTaskError(`the base ${newBase} is unknown in ${repository.name}, also after a fetch`);
  if ((await repository.find(revision.commit, worktree)) === undefined) throw new Error(lacksCommit(repository, revision.commit));
  await requirePushed(task, repository, commit, 'all');
  const { commit: replayed, conflicts } = await replayChange(repository, revision, commit);
  // The step will name that commit, so every worker that may go on needs it.
  await repository.publish(replayed, saveRef(worktree, fence));
  return { commit, worktree, replayed, conflicts };
}

/** Time after which a worker looks again whether the remote has a base. */
const unpushedRetryMs = 10_000;

/**
 * A push of a change would bring along all commits below it, and only their author may publish those.
 *
 * @throws WorkerUnavailableError if the remote of `--push` lacks some.
 */
export async function requirePushed(task: WorkerTask, repository: Repository, base: string, whose: 'all' | 'of-people'): Promise<void> {
  const [newest] = await repository.unpushed(base, whose);
  if (newest === undefined) return;
  const next = `push it, or check out a pushed commit and run \`quorate task retry ${taskArgument(task.id)} --from base\``;
  const why = `the commit ${newest.slice(0, 12)} is not pushed, and --push would publish it with the change of ${task.id}; ${next}`;
  throw unavailable(task, why, { retryAfterMs: unpushedRetryMs });
}

/** Whether the base is the work of earlier tasks, whose branches may have been pruned from the remote. */
export const buildsOnChanges = (task: WorkerTask): boolean =>
  revisionOf(task) !== undefined || ((fieldsSchema.parse(task.payload).base ?? '') === '' && commitsOf(task.after).length > 0);

function commitsOf(after: WorkerTask['after']): string[] {
  const unread = after.find(({ omitted }) => omitted);
  if (unread !== undefined)
    throw new Error(`the result of ${unread.id} may name this task's base; the worker's token needs the scope read for it`);
  return after.flatMap(({ result }) => z.object({ commit: commitSchema }).safeParse(result).data?.commit ?? []);
}

function baseNamesOf({ payload, after }: WorkerTask): string[] {
  const { base } = fieldsSchema.parse(payload);
  // An empty cell of a table names none.
  if ((base ?? '') === '') return commitsOf(after);
  const { data } = baseSchema.safeParse(typeof base === 'string' ? base.trim() : base);
  if (data !== undefined) return [data];
  throw new FatalTaskError(
    `the base ${JSON.stringify(base).slice(0, 100)} is not valid: name a branch, tag or commit as text, with no - in front`,
  );
}

/** An earlier cluster, or this task before `retry --from base`, may have used the plain name. */
async function freeSlugFor({ id, createdIndex }: WorkerTask, repository: Repository): Promise<string> {
  const plain = plainSlugOf(id, createdIndex);
  for (let count = 1; ; count++) {
    const slug = count === 1 ? plain : `${plain}_${count}`;
    if (!(await isThere(join(repository.workFolder, slug))) && !(await repository.hasRefsOf(slug))) return slug;
  }
}
