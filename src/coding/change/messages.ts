import type { WorkerTask } from '../../client/index.ts';
import { shortenedText } from '../../client/worker/outcome.ts';
import type { Revision } from '../../contract/coding/change.ts';
import { splitPayload } from '../../contract/prompt.ts';
import type { SecretValues } from '../../process/secret-values.ts';
import { someOf } from '../git/diff.ts';
import type { Repository } from '../git/repository.ts';
import type { CommandEnd } from './flag-command.ts';

// The texts that a worker writes for the tool and into commits.

/** `leftOut` has the files of the tool that git ignores. A check often fails because the commit lacks one of them. */
export function checkFeedback({ failure, output }: CommandEnd, leftOut: readonly string[]): string {
  const ignored =
    leftOut.length === 0 ? '' : ` It runs in a fresh checkout, which lacks these files because git ignores them: ${someOf(leftOut)}.`;
  return `The check of your change has failed: ${failure}\nMend the cause, and the check will run again.${ignored}${output === '' ? '' : ` Its output ends with:\n\n${output}`}`;
}

export const conflictRequest = (conflicts: readonly string[] = []): string | undefined =>
  conflicts.length === 0
    ? undefined
    : `This folder is a merge of the earlier tasks' changes, which conflict in: ${someOf(conflicts)}. First resolve the conflicts so that all these changes keep their purpose, and remove the conflict markers. Then do the task.`;

/** The first request of a revision. `conflicts` is set if the change has moved to a newer base. */
export function revisionRequest({ request, landing }: Revision, conflicts: readonly string[] | undefined): string {
  const asked = landing === undefined ? `A reviewer has read the change, and asks for this:\n\n${request}` : request;
  if (conflicts === undefined) return asked;
  const resolve = ` Git has left conflicts in: ${someOf(conflicts)}. Resolve them so that your change and the newer code both keep their purpose, and remove the conflict markers. A file that is binary, or that one side has deleted, has no markers.`;
  return `${asked}\n\nThis folder now has the newer code with your change on top, so don't rebase or merge.${conflicts.length === 0 ? '' : resolve}`;
}

export const lacksCommit = ({ root }: Repository, commit: string): string =>
  `${root} lacks the commit ${commit}; workers in several clones need --push`;

/** A tool's later answers describe only what it has mended, so the summary of a change has all its answers. */
export const wholeSummary = (earlier: string | undefined, answer: string): string =>
  `\n\n${earlier ?? ''}\n\n`.includes(`\n\n${answer}\n\n`) ? (earlier ?? '') : `${earlier ?? ''}\n\n${answer}`.trim();

export const earlierWorkText = (base: string, paths: readonly string[]): string | undefined =>
  paths.length === 0
    ? undefined
    : `This folder has earlier work on this task, which may be unfinished. These files differ from commit ${base.slice(0, 12)}: ${someOf(paths)}. Read them, and go on from there.`;

const maxPromptLength = 4096;

/** Cuts a line to 72 characters, after a word if it has spaces. */
const subjectOf = (line: string): string => line.replace(/^(?=.{73})(.{0,70}\S(?=\s)|.{71}).*/su, '$1…');

/** The summary in a message that `commitMessage` has written. */
export const summaryIn = (message: string): string =>
  /^[^\n]*\n\n(?:(?:>[^\n]*\n)+\n)?(.*)Quorate-Task: /s.exec(message)?.[1]?.trim() ?? '';

/** The subject is the prompt's first line. If the prompt is longer than the subject, the body quotes it. */
export function commitMessage(
  task: Pick<WorkerTask, 'id' | 'type' | 'payload' | 'prompt'>,
  summary: string,
  secrets: SecretValues,
): string {
  const prompt = secrets.mask(promptOf(task));
  const subject = subjectOf(prompt.replace(/\s*\n.*/s, ''));
  const quote = subject === prompt ? '' : shortenedText(prompt, maxPromptLength).replaceAll(/^/gm, '> ').replaceAll(/ +$/gm, '');
  return inertMessage(task, [subject, quote, summary].filter((part) => part !== '').join('\n\n'));
}

/** Returns a message that names its task in the last line, and gives a forge only the submitter's orders. */
export function inertMessage(task: Pick<WorkerTask, 'id' | 'type' | 'payload' | 'prompt'>, message: string): string {
  const line = `\n\nQuorate-Task: ${task.id}`;
  // `git log` prints control characters as they are. They go first, because one may stand within a phrase.
  const printable = message.replaceAll(/[^\P{Cc}\n\t]/gu, '');
  return `${withoutDirectives(printable.endsWith(line) ? printable.slice(0, -line.length) : printable, promptOf(task))}${line}`;
}

const promptOf = ({ prompt, payload, type }: Pick<WorkerTask, 'type' | 'payload' | 'prompt'>): string =>
  ((prompt ?? splitPayload(payload).prompt).trim() || type).replaceAll(/\r\n?/g, '\n');

// Forges and CI services obey some phrases in a commit's message. A tool's answer is a stranger's text, so its phrases
// are reworded until only a person can read them as a wish.

interface Directive {
  readonly pattern: RegExp;
  readonly inert: (phrase: string) => string;
}

/** The keywords of GitHub, GitLab, Gitea and Azure Boards. */
const keyword = String.raw`(?:clos(?:e[sd]?|ing)|fix(?:e[sd]|ing)?|resolv(?:e[sd]?|ing)|implement(?:s|ed|ing)?|reopen(?:s|ed|ing)?)`;
/** Such as `#12`, `!12`, `acme/shop#12`, `GH-12`, or the address of an issue. */
const issue = String.raw`(?:[\w./-]{0,200}[#!]\d+|GH-\d+|https?://\S{1,300}?/(?:issues|pulls?|work_items|merge_requests)/\d+)`;

const directives: readonly Directive[] = [
  {
    pattern: new RegExp(String.raw`\b${keyword}\b[:\s]{0,20}(?:issues?\s{1,20})?${issue}`, 'gi'),
    inert: (phrase) => phrase.replace(/^([a-z]+)[:\s]*(.*)$/is, '$1 (see $2)'),
  },
  {
    pattern: /\[\s*(?:no[ _-]ci|skip[ _-][\w -]{1,30}|[\w -]{1,30}[ _-]skip)\s*]|\*\*\*NO_CI\*\*\*/gi,
    inert: (phrase) => `(${phrase.replaceAll(/[[\]*]/g, '')})`,
  },
  {
    // Trailers that skip checks, credit or vouch for someone, set a release's number, or mark a landed change.
    pattern: /^[ \t]*(?:skip-checks|[a-z-]{1,30}-by|release-as|quorate-[a-z]+)[ \t]*:.*/gim,
    inert: (phrase) => phrase.replace(':', ' -'),
  },
];

/** Rewords each such phrase in a text, unless the submitter's prompt has that very phrase. */
export const withoutDirectives = (text: string, prompt: string): string =>
  directives.reduce((rest, { pattern, inert }) => {
    const wanted = new Set(prompt.match(pattern));
    return rest.replaceAll(pattern, (phrase) => (wanted.has(phrase) ? phrase : inert(phrase)));
  }, text);
