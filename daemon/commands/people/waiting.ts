import type { Command } from 'commander';
import * as z from 'zod';
import { voteAnswer } from '../../../src/contract/answers/votes.ts';
import { waitingAnswer } from '../../../src/contract/answers/waiting.ts';
import { itemOf, pageWith, pickFields } from '../../../src/contract/lenient.ts';
import { closedGateSchema } from '../../cli/answers/tasks.ts';
import type { Context } from '../../cli/context.ts';
import { example } from '../../cli/example.ts';
import { gateLines } from '../../cli/facts.ts';
import { ApiError } from '../../cli/http.ts';
import { itemsIn, visible } from '../../cli/output.ts';
import { openSession, type Session } from '../../cli/session.ts';
import { voteIdSchema } from '../../cli/suggestions.ts';
import { whereToCast } from '../vote/own-ballot.ts';
import { askerText, castCommand } from '../vote/vote-text.ts';

const itemSchema = closedGateSchema.extend(pickFields(itemOf(waitingAnswer), 'queue', 'batch', 'agent', 'task', 'title', 'prompt').shape);
const waitingSchema = pickFields(waitingAnswer, 'items', 'isCut').extend({ items: z.array(itemSchema) });

function itemText(item: z.infer<typeof itemSchema>): string {
  const { task, batch, queue, title, prompt } = item;
  const whole = batch === undefined ? `queue ${queue}` : `batch ${batch}`;
  const heading = task === undefined ? whole : `task ${task} in queue ${queue}${title === undefined ? '' : `: ${title}`}`;
  return [visible(heading), ...(prompt === undefined ? [] : [`prompt: ${visible(prompt)}`]), ...gateLines([item])].join('\n  ');
}

const voteSchema = pickFields(voteAnswer, 'id', 'state', 'kind', 'subject', 'leftMs', 'task', 'step').extend({ id: voteIdSchema });
const votesSchema = pageWith(voteSchema);
type Vote = z.infer<typeof voteSchema>;

function voteText(vote: Vote, session: Session): string {
  const { id, kind, subject, task } = vote;
  return [
    `vote on ${visible(subject)} (${visible(kind)})`,
    ...(task === undefined ? [] : [`asked ${visible(askerText(vote))}`]),
    whereToCast(session, castCommand(id, 'CHOICE', { kind, subject })),
  ].join('\n  ');
}

/** The open votes on the first page, where they come first. A learner that reaches no voter still lists all else. */
async function openVotes({ http, printer, settings: { consistency } }: Session): Promise<readonly Vote[]> {
  try {
    const { items, cursor } = votesSchema.parse(await http.request('GET', '/v1/votes', { query: { consistency } }));
    if (cursor !== undefined && items.at(-1)?.state === 'open') printer.note('There may be more votes. Next: quorate vote list');
    return items.filter(({ state, leftMs }) => state === 'open' && leftMs !== 0);
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    if (error.code !== 'byzantine_unavailable') printer.note(`Votes are left out: ${error.message}`);
    return [];
  }
}

/** Once its vote is open, an approval waits for ballots, and `quorate approve` would not help. */
const isLeftToVote = ({ gate, task }: z.infer<typeof itemSchema>, votes: readonly Vote[]): boolean =>
  gate === 'approval' && votes.some(({ kind, subject }) => kind === 'task-approve' && subject === `task:${task}`);

/** `waiting`. */
export function addWaitingCommand(program: Command, context: Context): void {
  program
    .command('waiting')
    .description('list all that waits for a person, each with the command that helps')
    .addHelpText('after', example('quorate waiting'))
    .action(async (_flags: unknown, command: Command) => {
      const session = openSession(command, context);
      const { http, printer, settings } = session;
      const answer = await http.request('GET', '/v1/waiting', { query: { consistency: settings.consistency } });
      const { items, isCut } = waitingSchema.parse(answer);
      const votes = await openVotes(session);
      const texts = [...items.filter((item) => !isLeftToVote(item, votes)).map(itemText), ...votes.map((vote) => voteText(vote, session))];
      if (printer.format === 'ndjson') for (const item of [...(itemsIn(answer) ?? []), ...votes]) printer.line(JSON.stringify(item));
      else printer.value({ ...z.looseObject({}).parse(answer), votes }, () => texts.join('\n') || 'nothing waits for a person');
      if (isCut && printer.format !== 'json') printer.note('There may be more. Next: quorate task list --state blocked');
    });
}
