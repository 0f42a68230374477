import type { Command } from 'commander';
import { pageWith } from '../../src/contract/lenient.ts';
import { type GroupAnswer, groupSchema } from '../cli/answers/agents.ts';
import { type PageFlags, wholeNumber, withPages } from '../cli/arguments.ts';
import type { Context } from '../cli/context.ts';
import { CliError } from '../cli/errors.ts';
import { example } from '../cli/example.ts';
import { type Fact, factLines } from '../cli/facts.ts';
import { ApiError } from '../cli/http.ts';
import { openSession } from '../cli/session.ts';
import { addWatch } from './events.ts';

const pathOf = (name: string): string => `/v1/groups/${encodeURIComponent(name)}`;

function groupText({ name, holder, fence, checkpoint, members }: GroupAnswer): string {
  return factLines([
    ['group', name],
    ['seat', holder === null ? 'vacant: no member is up' : `held by ${holder}, fence ${fence}`],
    ['checkpoint', checkpoint && `seq ${checkpoint.seq} at ${checkpoint.ref}`],
    ...members.map(({ id, role }): Fact => ['member', role === undefined ? id : `${id} (${role})`]),
  ]).join('\n');
}

/** `group list`, `get`, `watch`, `move`. */
export function addGroupCommands(program: Command, context: Context): void {
  const group = program.command('group').description('groups of agents, in each of which one holds the seat');
  withPages(group.command('list').description('list groups'))
    .addHelpText('after', example('quorate group list'))
    .action(async (flags: PageFlags, command: Command) => {
      const { http, printer, settings } = openSession(command, context);
      const answer = await http.request('GET', '/v1/groups', { query: { ...flags, consistency: settings.consistency } });
      const { items, cursor } = pageWith(groupSchema).parse(answer);
      printer.rows(answer, items, ['GROUP', 'HOLDER', 'FENCE', 'MEMBERS UP'], ({ name, holder, fence, members }) => [
        name,
        holder ?? '-',
        String(fence),
        String(members.length),
      ]);
      printer.more(cursor);
    });
  group
    .command('get')
    .description('show the holder of the seat, its fence, and the members that are up')
    .argument('<name>')
    .addHelpText('after', example('quorate group get db'))
    .action(async (name: string, _flags: unknown, command: Command) => {
      const { http, printer, settings } = openSession(command, context);
      const answer = await http.request('GET', pathOf(name), { query: { consistency: settings.consistency } });
      printer.value(answer, () => groupText(groupSchema.parse(answer)));
    });
  addWatch(group, context, 'group', 'quorate group watch db');
  group
    .command('move')
    .description('give the seat to another member')
    .argument('<name>')
    .requiredOption('--to <agent>', 'a member that is up')
    .option(
      '--fence <n>',
      'only if the seat still has this fence (default: the one that it has now)',
      wholeNumber(0, Number.MAX_SAFE_INTEGER),
    )
    .addHelpText('after', example('quorate group move db --to db-1'))
    .action(async (name: string, { to, fence }: { readonly to: string; readonly fence?: number }, command: Command) => {
      const { http, printer } = openSession(command, context);
      const body = { to, fence: fence ?? groupSchema.parse(await http.request('GET', pathOf(name))).fence };
      const answer = await http.request('POST', `${pathOf(name)}/move`, { body }).catch((error: unknown) => {
        if (!(error instanceof ApiError) || error.status !== 409) throw error;
        throw new CliError(error.exitCode, error.message, `see \`quorate group get ${name}\``);
      });
      const moved = groupSchema.parse(answer);
      printer.value(answer, () => `${moved.holder} holds the seat of group ${name}, fence ${moved.fence}`);
    });
}
