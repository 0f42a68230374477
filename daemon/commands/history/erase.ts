import type { Command } from 'commander';
import { type HistoryFilter, historyQueryOf } from '../../../src/client/calls/history.ts';
import { endAnswer } from '../../../src/contract/history.ts';
import { pickFields } from '../../../src/contract/lenient.ts';
import { counted } from '../../../src/core/text.ts';
import { maxErasedAtOnce } from '../../../src/tasks/history-table.ts';
import { defaultLimits } from '../../../src/tasks/limits.ts';
import { taskPath } from '../../cli/answers/tasks.ts';
import type { Context } from '../../cli/context.ts';
import { CliError, exitCodes, usageError } from '../../cli/errors.ts';
import { example } from '../../cli/example.ts';
import { HistoryPages } from '../../cli/history-pages.ts';
import { ApiError } from '../../cli/http.ts';
import { openSession, type Session } from '../../cli/session.ts';
import { few } from '../explain/explanations.ts';
import { withFilter } from './filter.ts';

const idSchema = pickFields(endAnswer, 'id');

export function addErase(history: Command, context: Context): void {
  withFilter(history.command('erase').description('remove ended tasks for good, with their output and files').argument('[ids...]'))
    .optionsGroup('Confirmation:')
    .option('--yes', 'erase all that the filter finds; without it, they are only counted')
    .addHelpText('after', example('quorate history erase fix-7'))
    .action(async (named: readonly string[], { yes, ...filter }: HistoryFilter & { readonly yes?: boolean }, command: Command) => {
      if ((named.length === 0) === (Object.keys(filter).length === 0))
        throw usageError('name either tasks, or a filter such as --label', '`quorate history set --floor` erases everything up to a time');
      const session = openSession(command, context);
      const pages = new HistoryPages(session);
      const ids = named.length > 0 ? [...new Set(named)] : await idsOf(filter, pages);
      if (named.length === 0 && yes !== true) throw usageError(`this would erase ${counted(ids.length, 'task')}: ${few(ids)}`, 'add --yes');
      const unknown = await unknownAmong(named, session);
      await eraseAll(ids, session);
      const erased = ids.length - unknown.length;
      session.printer.value({ erased }, () => `erased all records of ${counted(erased, 'id')}`);
      pages.failOnGaps();
      if (unknown.length > 0)
        throw new CliError(exitCodes.notFound, `nothing was found of ${few(unknown)}`, 'an erasure needs the whole id');
    });
}

async function idsOf(filter: HistoryFilter, pages: HistoryPages): Promise<readonly string[]> {
  const ids = new Set<string>();
  // An erasure takes all records of an id, and a task that was dead may have succeeded since.
  const retried = filter.state === undefined ? undefined : false;
  for await (const items of pages.read('/v1/history', historyQueryOf({ ...filter, retried }))) {
    for (const item of items) ids.add(idSchema.parse(item).id);
    if (ids.size > defaultLimits.maxErasures)
      throw usageError(
        `the filter finds more tasks than the limit of ${defaultLimits.maxErasures}`,
        'erase by time, with `quorate history set --floor`',
      );
  }
  return [...ids];
}

/** The cluster erases any id, so a typo would pass for an erasure. */
async function unknownAmong(ids: readonly string[], { http }: Session): Promise<readonly string[]> {
  const isAbsent = (path: string): Promise<boolean> =>
    http.request('GET', path).then(
      () => false,
      (error: unknown) => error instanceof ApiError && error.status === 404,
    );
  const unknown: string[] = [];
  for (const id of ids)
    if ((await isAbsent(taskPath(id))) && (await isAbsent(`/v1/history/tasks/${encodeURIComponent(id)}`))) unknown.push(id);
  return unknown;
}

async function eraseAll(ids: readonly string[], { http }: Session): Promise<void> {
  for (let at = 0; at < ids.length; at += maxErasedAtOnce) {
    const request = { body: { ids: ids.slice(at, at + maxErasedAtOnce) }, idempotencyKey: crypto.randomUUID() };
    await http.persistent('POST', '/v1/history/erase', request, 'outage').catch((error: unknown) => {
      if (at === 0 || !(error instanceof CliError)) throw error;
      throw new CliError(error.exitCode, `after the first ${at} of ${ids.length} tasks, which are erased: ${error.message}`, error.next);
    });
  }
}
