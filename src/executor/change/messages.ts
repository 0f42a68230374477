import type { WorkerTask } from '../../client/index.ts';
import { promptOf } from '../drivers/prompt.ts';
import { someOf } from '../git/diff.ts';
import type { CommandEnd } from './flag-command.ts';

// The texts that a worker writes for the tool and into commits.

export const checkFeedback = ({ failure, output }: CommandEnd): string =>
  `The check of your change has failed: ${failure}\nMend the cause, and the check will run again.${output === '' ? '' : ` Its output ends with:\n\n${output}`}`;

export const earlierWorkText = (base: string, paths: readonly string[]): string | undefined =>
  paths.length === 0
    ? undefined
    : `This folder has earlier work on this task, which may be unfinished. These files differ from commit ${base.slice(0, 12)}: ${someOf(paths)}. Read them, and go on from there.`;

/** The subject is the prompt's first line, cut to 72 characters. */
export function commitMessage(task: WorkerTask, summary: string): string {
  const [line = ''] = promptOf({ ...task, after: [] })
    .trim()
    .split('\n', 1);
  const parts = [line.trim().replace(/^(.{71}).{2,}/su, '$1…'), summary, `Quorate-Task: ${task.id}`];
  // `git log` prints control characters as they are.
  return parts
    .filter((part) => part !== '')
    .join('\n\n')
    .replaceAll(/[^\P{Cc}\n\t]/gu, '');
}
