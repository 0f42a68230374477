import type { Command } from 'commander';
import { mailboxAnswer, sentAnswer } from '../../../src/contract/answers/messages.ts';
import { pickFields } from '../../../src/contract/lenient.ts';
import { wholeNumber } from '../../cli/arguments.ts';
import type { Context } from '../../cli/context.ts';
import { CliError, exitCodes } from '../../cli/errors.ts';
import { example } from '../../cli/example.ts';
import { textOf } from '../../cli/payload.ts';
import { visible } from '../../cli/output.ts';
import { openSession } from '../../cli/session.ts';
import { wholeTaskId } from '../../cli/short-ids.ts';

const sentSchema = pickFields(sentAnswer, 'number', 'recipients', 'full');
const mailboxSchema = pickFields(mailboxAnswer, 'items', 'unread', 'dropped');

const pathOf = (kind: 'agent' | 'swarm', name: string): string => `/v1/${kind}s/${encodeURIComponent(name)}/messages`;

/** `agent message`, `swarm message`. */
export function addMessageCommand(parent: Command, context: Context, kind: 'agent' | 'swarm', commandLine: string): void {
  parent
    .command('message')
    .description(`send a text to ${kind === 'agent' ? 'an agent' : 'the agents of a swarm'}; it waits until it is read`)
    .argument(kind === 'agent' ? '<id>' : '<swarm>')
    .argument('<text>', 'text, @file, or - for stdin')
    .option('--from <agent>', 'the agent that speaks (default: the token)')
    .option('--task <id>', 'the task that it is about')
    .addHelpText('after', example(commandLine))
    .action(async (to: string, text: string, flags: { readonly from?: string; readonly task?: string }, command: Command) => {
      const session = openSession(command, context);
      const { http, printer } = session;
      const task = flags.task && (await wholeTaskId(flags.task, session));
      const answer = await http.request('POST', pathOf(kind, to), { body: { ...flags, task, text: await textOf(text, context) } });
      const { number, recipients, full } = sentSchema.parse(answer);
      printer.value(answer, () => `message ${number} waits for ${recipients.join(', ') || 'no other agent'}`);
      if (full !== undefined)
        throw new CliError(
          exitCodes.error,
          `the message did not reach ${full.join(', ')}: too many are unread`,
          'send it with `quorate agent message` when some are read',
        );
    });
}

/** `agent messages`. */
export function addMailboxCommand(agent: Command, context: Context): void {
  agent
    .command('messages')
    .description('list the unread messages of an agent, oldest first')
    .argument('<id>')
    .option('--limit <n>', 'at most so many (default: all)', wholeNumber(1, 1000))
    .option('--read', 'mark the listed ones as read, which removes them')
    .addHelpText('after', example('quorate agent messages reviewer-1 --read'))
    .action(async (id: string, { limit, read }: { readonly limit?: number; readonly read?: boolean }, command: Command) => {
      const { http, printer, settings } = openSession(command, context);
      const answer = await http.request('GET', pathOf('agent', id), { query: { limit, consistency: settings.consistency } });
      const { items, unread, dropped } = mailboxSchema.parse(answer);
      const rowOf = ({ number, at, from, task = '-', text }: (typeof items)[number]): readonly string[] => [
        String(number),
        at,
        visible(from),
        visible(task),
        text.replaceAll('\r\n', '\n'),
      ];
      // Further lines of a text stay in its column, so none can pass for another message.
      printer.rows(answer, items, ['NUMBER', 'AT', 'FROM', 'TASK', 'TEXT'], rowOf, '\n');
      if (dropped > 0) printer.note(`messages that have expired unread, or found the mailbox full: ${dropped}`);
      if (unread > items.length) printer.note(`more unread messages: ${unread - items.length}`);
      const body = { upTo: items.at(-1)?.number ?? 0 };
      if (read === true) await http.request('POST', `${pathOf('agent', id)}/read`, { body, isRepeatable: true });
    });
}
