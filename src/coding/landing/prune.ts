import type * as z from 'zod';
import { failedWith } from '../../client/answers.ts';
import { fateAnswer, type PruneOrder } from '../../contract/coding/landing.ts';
import type { Execution } from '../../executor/execution/execution.ts';
import { isThere } from '../../storage/files.ts';
import { branchRef, saveRef } from '../git/refs.ts';
import type { Repository } from '../git/repository.ts';
import { Worktree } from '../git/worktree.ts';

interface ChangeRef {
  readonly name: string;
  readonly commit: string;
  readonly slug: string;
  readonly isRemote: boolean;
}

/** Removes the refs and worktrees of the changes that the order means, here and at the remote. Returns their tasks. */
export async function pruneChanges(repository: Repository, execution: Execution, { prune, changes }: PruneOrder): Promise<string[]> {
  const refs = await changeRefsOf(repository);
  const pruned = new Map<string, string>();
  for (const id of changes ?? (await tasksOf(repository, refs))) {
    const found = await fateOf(id, execution);
    if (found === undefined || !(found.fate === 'merged' || (found.fate === 'rejected' && prune === 'settled'))) continue;
    const { worktree, commits } = found;
    const own = refs.filter(({ slug }) => slug === worktree);
    // A change of another cluster may have had the same name in this clone.
    const isHere =
      own.some(({ isRemote }) => isRemote) || (await Promise.all(commits.map((commit) => repository.resolve(commit)))).some(Boolean);
    if (own.length > 0 && isHere && !pruned.has(worktree) && (await eraseWorktree(repository, worktree))) pruned.set(worktree, id);
  }
  // Listed again, because the removal of a worktree saves its files.
  if (pruned.size > 0)
    await deleteRefs(
      repository,
      (await changeRefsOf(repository)).filter(({ slug }) => pruned.has(slug)),
    );
  return [...pruned.values()];
}

async function changeRefsOf({ git, target, branchPrefix }: Repository): Promise<ChangeRef[]> {
  const branches = branchRef(branchPrefix);
  const patterns = [saveRef('*', '*'), `${branches}*`];
  const local = (await git.lines(['for-each-ref', '--format=%(refname) %(objectname)', ...patterns])).map((line) => line.split(' '));
  const refOf =
    (isRemote: boolean) =>
    ([name = '', commit = '']: readonly string[]): ChangeRef | [] => {
      const slug = /^([\w-]+)[-/]\d+$/.exec(
        name.startsWith(branches) ? name.slice(branches.length) : name.replace('refs/quorate/', ''),
      )?.[1];
      return slug === undefined ? [] : { name, commit, slug, isRemote };
    };
  return [...local.flatMap(refOf(false)), ...[...((await target?.refs(patterns)) ?? [])].flatMap(refOf(true))];
}

/** The task that `commitMessage` has named, if this clone has the commit. */
const taskIn = async ({ git }: Repository, commit: string): Promise<string | undefined> =>
  /\nQuorate-Task: (\S+)$/.exec((await git.ask(['cat-file', 'commit', commit])) ?? '')?.[1];

/** The ids that these refs may belong to. A slug begins with its task's id, unless that has unusual characters. */
async function tasksOf(repository: Repository, refs: readonly ChangeRef[]): Promise<ReadonlySet<string>> {
  const ids = new Set(refs.map(({ slug }) => slug.replace(/-[\d_]+$/, '')));
  for (const commit of new Set(refs.map((ref) => ref.commit))) {
    const id = await taskIn(repository, commit);
    if (id !== undefined) ids.add(id);
  }
  return ids;
}

async function fateOf(id: string, { host, ended }: Execution): Promise<z.infer<typeof fateAnswer> | undefined> {
  try {
    return fateAnswer.parse(await host.client.landings.read(id, 'change/fate', {}, ended));
  } catch (error) {
    if (failedWith(error, 'not_found', 'unknown_task', 'wrong_state', 'invalid_argument')) return undefined;
    throw error;
  }
}

/** Returns false if a task is working there. */
async function eraseWorktree(repository: Repository, slug: string): Promise<boolean> {
  const worktree = new Worktree(repository, slug, { task: '', fence: 0 });
  if (!(await isThere(worktree.recordFile))) return true;
  if (!(await worktree.lock.take())) return false;
  try {
    await worktree.erase();
    return true;
  } finally {
    await worktree.lock.release();
  }
}

/** Spares a branch that a person has checked out, or has moved: the saves reach every commit of a worker. */
async function deleteRefs(repository: Repository, refs: readonly ChangeRef[]): Promise<void> {
  const { git, target } = repository;
  await repository.exclusively(async () => await target?.fetch(refs.flatMap(({ isRemote, commit }) => (isRemote ? commit : []))));
  const saves = refs.filter(({ name }) => !name.startsWith(branchRef('')));
  const foreign = await git.lines(['rev-list', '--stdin'], refs.map((ref) => `${saves.includes(ref) ? '^' : ''}${ref.commit}\n`).join(''));
  const checkedOut = await repository.checkedOut();
  const doomed = refs.filter(({ name, commit, isRemote }) => !foreign.includes(commit) && (isRemote || !checkedOut.includes(name)));
  const local = new Set(doomed.flatMap(({ name, isRemote }) => (isRemote ? [] : name)));
  // Each push of a branch has left a remote-tracking ref.
  for (const name of await git.lines(['for-each-ref', '--format=%(refname)', 'refs/remotes']))
    if (local.has(name.replace(/^refs\/remotes\/[^/]+\//, branchRef('')))) local.add(name);
  await git.run(['update-ref', '--stdin'], [...local].map((name) => `delete ${name}\n`).join(''));
  await target?.delete(doomed.flatMap(({ name, isRemote }) => (isRemote ? name : [])));
}
