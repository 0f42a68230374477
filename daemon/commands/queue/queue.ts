import { randomUUID } from 'node:crypto';
import type { Command } from 'commander';
import { pageWith } from '../../../src/contract/lenient.ts';
import { type PageFlags, withPages } from '../../cli/arguments.ts';
import type { Context } from '../../cli/context.ts';
import { example } from '../../cli/example.ts';
import { gateLines } from '../../cli/facts.ts';
import { byFlag, personOf } from '../../cli/person.ts';
import { openSession, type Session } from '../../cli/session.ts';
import { changesOf, namingFlags, withSettings } from './queue-flags.ts';
import { addQueueStats } from './queue-stats.ts';
import { deletionText, queueHead, queueRow, queueSchema, queueText } from './queue-text.ts';

const pathOf = (name: string): string => `/v1/queues/${encodeURIComponent(name)}`;

/** `queue list`, `get`, `set`, `pause`, `resume`, `delete`. */
export function addQueueCommands(program: Command, context: Context): void {
  const queue = program.command('queue').description('queues: limits, budgets and strategies for their tasks');
  withPages(queue.command('list').description('list queues'))
    .addHelpText('after', example('quorate queue list'))
    .action(async (flags: PageFlags, command: Command) => {
      const { http, printer, settings } = openSession(command, context);
      const answer = await http.request('GET', '/v1/queues', { query: { ...flags, consistency: settings.consistency } });
      const { items, cursor } = pageWith(queueSchema).parse(answer);
      printer.rows(answer, items, queueHead, queueRow);
      for (const { warnings = [] } of items) for (const warning of warnings) printer.note(`warning: ${warning}`);
      printer.more(cursor);
    });
  queue
    .command('get')
    .description('show a queue: its tasks in numbers, its settings and its closed gates')
    .argument('<name>')
    .addHelpText('after', example('quorate queue get research'))
    .action(async (name: string, _flags: unknown, command: Command) => {
      const { http, printer, settings } = openSession(command, context);
      const answer = await http.request('GET', pathOf(name), { query: { consistency: settings.consistency } });
      printer.value(answer, () => queueText(queueSchema.parse(answer)));
    });
  withSettings(queue.command('set').description('create a queue, or change the settings that are named').argument('<name>'))
    .addHelpText('after', example('quorate queue set research --rate 2/s --budget usd=20,tokens=5M --reserve usd=0.5 --per 1d'))
    .action(async (name: string, { per }: { readonly per?: number }, command: Command) => {
      const { http, printer } = openSession(command, context);
      const answer = await http
        .request('PUT', pathOf(name), { body: changesOf(command), isRepeatable: true, idempotencyKey: randomUUID() })
        .catch(namingFlags);
      const changed = queueSchema.parse(answer);
      printer.value(answer, () => queueText(changed));
      if (per !== undefined && Object.keys(changed.spent ?? {}).length === 0)
        printer.note(`--per has no effect until queue ${name} has a budget`);
    });
  addPausing(queue, context);
  addQueueStats(queue, context);
  queue
    .command('delete')
    .description('delete a queue that has no unfinished tasks, and that no rule or schedule names')
    .argument('<name>')
    .addHelpText('after', example('quorate queue delete research'))
    .action(async (name: string, _flags: unknown, command: Command) => {
      const { http, printer } = openSession(command, context);
      const answer = await http.request('DELETE', pathOf(name));
      printer.value(answer, () => deletionText(name, answer));
    });
}

function addPausing(queue: Command, context: Context): void {
  queue
    .command('pause')
    .description('hand out no more tasks of a queue; those that agents have finish, and new ones wait')
    .argument('<name>')
    .option('--reason <text>', 'shown to those who ask why a task waits')
    .option(...byFlag)
    .addHelpText('after', example(`quorate queue pause research --reason 'provider down'`))
    .action(async (name: string, { reason, by }: { readonly reason?: string; readonly by?: string }, command: Command) => {
      const session = openSession(command, context);
      const answer = await setPaused(name, { by: personOf(by, context.env), reason }, session);
      const { running, waiting } = queueSchema.parse(answer);
      session.printer.value(answer, () => `queue ${name} is paused: ${running} still running, ${waiting} waiting`);
    });
  queue
    .command('resume')
    .description('let a paused queue start tasks again')
    .argument('<name>')
    .addHelpText('after', example('quorate queue resume research'))
    .action(async (name: string, _flags: unknown, command: Command) => {
      const session = openSession(command, context);
      const answer = await setPaused(name, false, session);
      session.printer.value(answer, () => [`queue ${name} is resumed`, ...gateLines(queueSchema.parse(answer).closed)].join('\n'));
    });
}

async function setPaused(name: string, paused: object | false, { http }: Session): Promise<unknown> {
  // With a misspelt name, the PUT would create a queue, and the intended one would go on.
  await http.request('GET', pathOf(name));
  return await http.request('PUT', pathOf(name), { body: { paused }, isRepeatable: true, idempotencyKey: randomUUID() });
}
