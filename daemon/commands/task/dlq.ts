import type { Command } from 'commander';
import { purgedAnswer } from '../../../src/contract/answers/tasks.ts';
import { pageWith, pickFields } from '../../../src/contract/lenient.ts';
import { counted } from '../../../src/core/text.ts';
import { taskSchema } from '../../cli/answers/tasks.ts';
import { type PageFlags, withPages } from '../../cli/arguments.ts';
import type { Context } from '../../cli/context.ts';
import { usageError } from '../../cli/errors.ts';
import { example } from '../../cli/example.ts';
import { shortError } from '../../cli/facts.ts';
import { openSession } from '../../cli/session.ts';
import { onTask, withTask } from '../../cli/short-ids.ts';
import { checkQueue, retryMany } from './change-many.ts';
import { retryTask, showTask } from './task.ts';

interface Filter {
  readonly queue?: string;
  readonly type?: string;
}

const withFilter = (command: Command): Command =>
  command.option('--queue <name>', 'only those of this queue').option('--type <type>', 'only those of this type');

/** `dlq list`, `get`, `retry`, `purge`. */
export function addDlqCommands(program: Command, context: Context): void {
  const dlq = program.command('dlq').description('dead tasks: those whose attempts all failed');
  withFilter(withPages(dlq.command('list').description('list dead tasks')))
    .option('--agent <id>', 'only those that died at this agent')
    .addHelpText('after', example('quorate dlq list --queue research'))
    .action(async (flags: Filter & PageFlags, command: Command) => {
      const { http, printer, settings } = openSession(command, context);
      const answer = await http.request('GET', '/v1/tasks', { query: { ...flags, state: 'dead', consistency: settings.consistency } });
      const { items, cursor } = pageWith(taskSchema).parse(answer);
      if (items.length === 0) await checkQueue(flags, http, settings.consistency);
      printer.rows(answer, items, ['TASK', 'TYPE', 'QUEUE', 'ATTEMPTS', 'AGENT', 'ERROR'], (task) => [
        task.id,
        task.type,
        task.queue ?? '-',
        String(task.attempt),
        task.agent ?? '-',
        typeof task.error === 'string' ? shortError(task.error) : (task.history?.at(-1)?.reason ?? '-'),
      ]);
      printer.more(cursor);
    });
  dlq
    .command('get')
    .description('show a dead task with its error and its history')
    .argument('<id>')
    .addHelpText('after', example('quorate dlq get 7f3c'))
    .action(onTask(context, showTask));
  withFilter(dlq.command('retry').description('requeue a dead task, or all of a queue or a type').argument('[id]'))
    .addHelpText('after', example('quorate dlq retry --queue research'))
    .action(async (id: string | undefined, filter: Filter, command: Command) => {
      if ((id === undefined) === ((filter.queue ?? filter.type) === undefined))
        throw usageError('name either one task, or many with --queue or --type', '`quorate dlq list` shows them');
      const session = openSession(command, context);
      await (id === undefined ? retryMany(filter, ['dead'], session) : withTask(id, session, (whole) => retryTask(whole, session)));
    });
  withFilter(dlq.command('purge').description('delete dead tasks, except those that other tasks wait for'))
    .addHelpText('after', example('quorate dlq purge --type resize'))
    .action(async (filter: Filter, command: Command) => {
      const { http, printer } = openSession(command, context);
      const answer = await http.request('DELETE', '/v1/tasks', {
        query: { ...filter, state: 'dead' },
        isRepeatable: true,
        idempotencyKey: crypto.randomUUID(),
      });
      const { purged } = pickFields(purgedAnswer, 'purged').parse(answer);
      if (purged === 0) await checkQueue(filter, http);
      printer.value(answer, () => `deleted ${counted(purged, 'dead task')}`);
      if (purged > 0) printer.note('The history still has them; `quorate history erase` removes them for good');
      else printer.note('No dead task matches, or other tasks wait for those that do; see `quorate dlq list`');
    });
}
