import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { shellWord } from '../../core/text.ts';
import type { Git } from './git.ts';
import { recordsFolderIn } from './source.ts';

// A worktree's `.gitattributes` chooses among the filters and merge drivers of the user's settings, and git starts them
// in that worktree. There `./clean.sh` or `python -m tool` is a command's code, and `.lfsconfig` its settings.

/** Git's own merge of texts, with the markers that `unresolvedIn` looks for. */
const textMerge = `git merge-file --marker-size=%L -L HEAD -L base -L ${'0'.repeat(40)} %A %O %B`;

/** The settings under which git's own merge replaces the user's drivers. A driver may drop a side's edits. */
export async function plainMerges(git: Git): Promise<string[]> {
  const keys = await git.ask(['config', '--name-only', '--get-regexp', String.raw`^merge\..+\.driver$`]);
  return [...new Set(keys?.split('\n'))].map((key) => `${key}=${textMerge}`);
}

/** The settings under which no program of the user's settings starts in a worktree. */
export async function driversElsewhere(git: Git, root: string, gitFolder: string): Promise<string[]> {
  const listed = await git.ask(['config', '-z', '--get-regexp', String.raw`^(filter\..+\.(clean|smudge|process)|merge\..+\.driver)$`]);
  const drivers = new Map(Array.from((listed ?? '').matchAll(/([^\n\0]+)\n([^\0]*)\0/g), ([, key = '', command = '']) => [key, command]));
  const nowhere = join(recordsFolderIn(gitFolder), '.empty');
  const settings = new Map<string, string>();
  for (const [key, command] of drivers) {
    if (command === '' || (key.startsWith('merge.') && command === 'true')) continue;
    if (key.startsWith('merge.')) {
      settings.set(key, textMerge);
      continue;
    }
    // A filter that is told a file's path may look at that file, and the checkout has another version of it.
    const folder = key.endsWith('.process') || command.includes('%f') ? nowhere : root;
    if (folder === nowhere) await mkdir(nowhere, { recursive: true, mode: 0o700 });
    const move = `cd ${shellWord(folder)} || exit; unset GIT_INDEX_FILE; export GIT_DIR=${shellWord(gitFolder)} GIT_WORK_TREE="$PWD"; `;
    settings.set(key, `${key.endsWith('.process') ? move : move.replaceAll('%', '%%')}${command}`);
    // If a filter fails in its new place, git must not take the file unfiltered: the filter may encrypt it.
    const filter = key.replace(/\.\w+$/, '');
    settings.set(`${filter}.required`, 'true');
    for (const way of ['clean', 'smudge']) if (!drivers.get(`${filter}.${way}`)) settings.set(`${filter}.${way}`, 'cat');
  }
  return Array.from(settings, ([key, value]) => `${key}=${value}`);
}
