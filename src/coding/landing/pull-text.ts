import { hash } from 'node:crypto';
import type { TaskRecord } from '../../client/index.ts';
import { shortenedText } from '../../client/worker/outcome.ts';
import type { ReadyItem } from '../../contract/coding/landing.ts';
import { splitPayload } from '../../contract/prompt.ts';
import { renderTemplate } from '../../contract/template.ts';
import { summaryIn } from '../change/messages.ts';

const wordsIn = (text: string): string =>
  (text.toLowerCase().match(/[a-z\d]+/g) ?? []).join('-').replace(/^(?=.{41})(.{0,40}(?=-)|.{40}).*/, '$1');

const endingOf = (commit: string, onto: string): string => `x${hash('sha256', `${commit} ${onto}`).slice(0, 4)}`;

/** Whether `pullBranchOf` has made this name for one of these commits. */
export const isPullBranchOf = (branch: string, commits: readonly string[], onto: string): boolean =>
  branch !== onto && commits.some((commit) => branch.endsWith(endingOf(commit, onto)));

/** Such as `quorate/night-7-raise-the-price-x3fa9`. The ending tells apart the nights that have had one id. */
export const pullBranchOf = (prefix: string, { id, change }: ReadyItem, subject: string, onto: string): string =>
  `${prefix}${[wordsIn(id), wordsIn(subject), endingOf(change.commit, onto)].filter(Boolean).join('-')}`;

/** In a code block, the words of a user or a tool mention no one, close no issue and load no picture. */
function block(text: string): string {
  const shown = shortenedText(text, 8000);
  const fence = '`'.repeat(Math.max(2, ...(shown.match(/`+/g) ?? []).map(({ length }) => length)) + 1);
  return `${fence}text\n${shown}\n${fence}`;
}

/** `tasks` are the first and the newest task of the change, and `message` is that of its commit. */
export function pullBodyOf({ id, change: { check } }: ReadyItem, tasks: readonly TaskRecord[], message: string): string {
  const costs = tasks.map(
    ({ id: task, spent = {} }) =>
      `${task}: ${
        Object.entries(spent)
          .map(([unit, amount]) => `${amount} ${unit}`)
          .join(', ') || 'not reported'
      }`,
  );
  const { prompt, payload } = tasks[0] ?? {};
  return [
    `### Prompt\n${block(prompt === undefined ? splitPayload(payload).prompt : renderTemplate(prompt, payload))}`,
    `### Summary\n${block(summaryIn(message) || '(none)')}`,
    `### Check\n${check === undefined ? 'The worker has no check.' : `This command has passed in round ${check.rounds}:\n${block(check.command)}`}`,
    `### Cost\n${block(costs.join('\n'))}`,
    `Quorate has opened this for the task \`${id}\`. A failed CI status, or a comment by someone with write access, has it revised.`,
  ].join('\n\n');
}
