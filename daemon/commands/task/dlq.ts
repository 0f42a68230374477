import type { Command } from 'commander';
import { purgedAnswer } from '../../../src/contract/answers/tasks.ts';
import { pageWith, pickFields } from '../../../src/contract/lenient.ts';
import { taskSchema } from '../../cli/answers/tasks.ts';
import { type PageFlags, withPages } from '../../cli/arguments.ts';
import type { Context } from '../../cli/context.ts';
import { CliError, exitCodes, usageError, withStep } from '../../cli/errors.ts';
import { example } from '../../cli/example.ts';
import { ApiError, everyItem } from '../../cli/http.ts';
import { openSession, type Session } from '../../cli/session.ts';
import { onTask, withTask } from '../../cli/short-ids.ts';
import { count } from '../explain/explanations.ts';
import { retryTask, showTask, taskPath } from './task.ts';

interface Filter {
  readonly queue?: string;
  readonly type?: string;
}

/** Characters of an error in a table. */
const maxErrorShown = 60;
/** Retries that are in flight at once. */
const retriedAtOnce = 32;
/** Statuses that concern one task alone: it is of another swarm, is gone, or was requeued. */
const passedOver: ReadonlySet<number> = new Set([403, 404, 409]);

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
        typeof task.error === 'string' ? shortened(task.error) : (task.history?.at(-1)?.reason ?? '-'),
      ]);
      printer.more(cursor);
    });
  dlq
    .command('get')
    .description('show a dead task with its error and its history')
    .argument('<id>')
    .addHelpText('after', example('quorate dlq get 7f3c'))
    .action(onTask(context, 'reads', showTask));
  withFilter(dlq.command('retry').description('requeue a dead task, or all of a queue or a type').argument('[id]'))
    .addHelpText('after', example('quorate dlq retry --queue research'))
    .action(async (id: string | undefined, filter: Filter, command: Command) => {
      if ((id === undefined) === ((filter.queue ?? filter.type) === undefined))
        throw usageError('name either one task, or many with --queue or --type', '`quorate dlq list` shows them');
      const session = openSession(command, context);
      await (id === undefined ? retryAll(filter, session) : withTask(id, 'changes', session, (whole) => retryTask(whole, session)));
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
      printer.value(answer, () => `deleted ${count(purged, 'dead task')}`);
      if (purged === 0) printer.note('No dead task matches, or other tasks wait for those that do; see `quorate dlq list`');
    });
}

/** Throws if the queue is unknown. Call it only if nothing has matched, because dead tasks outlast their queue. */
async function checkQueue({ queue }: Filter, http: Session['http'], consistency?: string): Promise<void> {
  if (queue === undefined) return;
  try {
    await http.request('GET', `/v1/queues/${encodeURIComponent(queue)}`, { query: { consistency } });
  } catch (error) {
    // The command itself has succeeded, also if its token may not read the queue.
    if (!(error instanceof ApiError) || error.status === 404) throw error;
  }
}

const shortened = (error: string): string => (error.length > maxErrorShown ? `${error.slice(0, maxErrorShown - 1)}…` : error);

/** Retries the tasks that are dead now, each once. One that is rejected doesn't hold up the others. */
async function retryAll(filter: Filter, { http, printer }: Session): Promise<void> {
  const ids: string[] = [];
  for await (const { id } of everyItem(() => http, '/v1/tasks', pageWith(taskSchema), { ...filter, state: 'dead' })) ids.push(id);
  if (ids.length === 0) await checkQueue(filter, http);
  const refusals: { readonly id: string; readonly error: ApiError }[] = [];
  const failures: CliError[] = [];
  let retried = 0;
  const retry = async (id: string): Promise<void> => {
    try {
      await http.request('POST', `${taskPath(id)}/retry`);
      retried++;
    } catch (error) {
      if (!(error instanceof CliError)) throw error;
      if (error instanceof ApiError && passedOver.has(error.status)) refusals.push({ id, error });
      else failures.push(error);
    }
  };
  for (let at = 0; at < ids.length && failures.length === 0; at += retriedAtOnce)
    await Promise.all(ids.slice(at, at + retriedAtOnce).map(retry));
  const [failure] = failures;
  if (failure !== undefined) {
    const done = `at least ${retried} of ${ids.length} dead tasks were requeued`;
    throw withStep(failure, 'run the same command again for those that are dead then', `${failure.message}; ${done}`);
  }
  const refused = refusals.length;
  printer.value({ retried, refused }, () => `requeued ${count(retried, 'dead task')}`);
  const denial = refusals.find(({ error }) => error.status === 403);
  const shown = denial ?? refusals[0];
  if (shown === undefined) return;
  const why = `${refused} of ${ids.length} were rejected, such as ${shown.id}: ${shown.error.message}`;
  throw new CliError(denial?.error.exitCode ?? exitCodes.error, why, denial?.error.next);
}
