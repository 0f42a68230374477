import { cp, mkdir, rename, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { removeFolder } from '../../process/untrusted-files.ts';
import { isThere, readIfThere } from '../../storage/files.ts';
import type { Repository } from '../git/repository.ts';
import type { GitShare } from './git-share.ts';
import { sharedRefs } from './shared-history.ts';

// The commands of a worktree get a repository of their own in place of the worktree's git folder. It borrows the
// objects of `SharedHistory`, and has a copy of the user's refs. So they can stage, stash, commit and branch, and none
// of that reaches the user's repository.

/** The settings that change what a command's git does with files and commits, and that name no program. */
const harmlessSettings = String.raw`^(user\.(name|email)|init\.defaultbranch|merge\.conflictstyle|diff\.renames)$`;

const quoted = (value: string): string => `"${value.replaceAll(/["\\]/g, String.raw`\$&`).replaceAll('\n', String.raw`\n`)}"`;

/** Creates the private repository at `folder` unless it exists, and renews its refs. No command may be running. */
export async function furnishPrivateGit(folder: string, ownGitFolder: string, repository: Repository, share: GitShare): Promise<void> {
  if (!(await isThere(folder))) await create(folder, ownGitFolder, repository, share);
  const listing = ['for-each-ref', '--format=%(objectname) %(refname)', ...sharedRefs];
  const { bytes } = await repository.git.printed(listing);
  // After the listing, so that the copy has the commits of a ref that moves forward meanwhile.
  await share.history.update(await repository.git.in(ownGitFolder, { GIT_DIR: ownGitFolder }).run(['rev-parse', 'HEAD']));
  const refs = join(folder, 'packed-refs');
  await removeFolder(refs);
  // A list that was cut ends in half a line.
  await writeFile(refs, bytes.subarray(0, bytes.lastIndexOf('\n') + 1), { flag: 'wx' });
}

async function create(folder: string, ownGitFolder: string, { git }: Repository, share: GitShare): Promise<void> {
  const draft = `${folder}.new`;
  await removeFolder(draft);
  for (const name of ['objects/info', 'refs/heads', 'refs/tags', 'info']) await mkdir(join(draft, name), { recursive: true, mode: 0o700 });
  const [head, settings = ''] = await Promise.all([
    git.in(ownGitFolder, { GIT_DIR: ownGitFolder }).run(['rev-parse', 'HEAD']),
    git.ask(['config', '--null', '--get-regexp', harmlessSettings]),
  ]);
  const sections = Array.from(settings.matchAll(/(\w+)\.(\w+)\n([^\0]*)\0/g), ([, section, name, value = '']) => {
    return `[${section}]\n${name} = ${quoted(value)}\n`;
  });
  const excludes = [await readIfThere(share.excludesFile).catch(() => ''), await readIfThere(join(share.folder, 'info/exclude'))];
  const files = {
    HEAD: `${head}\n`,
    // Git's housekeeping would move a command's own refs into the file that the worker renews.
    config: [share.objectFormat, '[gc]\nauto = 0\npackRefs = false\n[maintenance]\nauto = false\n', ...sections].join(''),
    'objects/info/alternates': `${join(share.folder, 'objects')}\n`,
    'info/exclude': excludes.join('\n'),
  };
  for (const [name, text] of Object.entries(files)) await writeFile(join(draft, name), text);
  // `packed-refs` can't hold the symbolic ref that names a remote's default branch.
  for (const line of await git.lines(['for-each-ref', '--format=%(refname) %(symref)', 'refs/remotes/*/HEAD'])) {
    const [name, target] = line.split(' ');
    if (!name || !target) continue;
    await mkdir(dirname(join(draft, name)), { recursive: true });
    await writeFile(join(draft, name), `ref: ${target}\n`);
  }
  // Git compares the time of the index with those of the files.
  const copies = { index: ownGitFolder, shallow: share.folder, 'info/attributes': share.folder };
  for (const [name, from] of Object.entries(copies))
    if (await isThere(join(from, name))) await cp(join(from, name), join(draft, name), { dereference: true, preserveTimestamps: true });
  await rename(draft, folder);
}

/** The names of the user's filters that apply to files of the repository. A private repository has none of them. */
export async function filtersInUse({ git }: Repository): Promise<string[]> {
  const listed = (await git.ask(['config', '--name-only', '--get-regexp', String.raw`^filter\..*\.(clean|smudge|process)$`])) ?? '';
  const used: string[] = [];
  for (const name of new Set(listed.match(/(?<=^filter\.)[\w-]+(?=\.\w+$)/gm)))
    if ((await git.printed(['ls-files', '--', `:(attr:filter=${name})`])).bytes.length > 0) used.push(name);
  return used;
}
