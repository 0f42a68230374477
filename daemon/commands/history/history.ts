import { type Command, Option } from 'commander';
import * as z from 'zod';
import { type HistoryFilter, type HistoryQuery, historyQueryOf } from '../../../src/client/calls/history.ts';
import { gapsText } from '../../../src/client/calls/pages.ts';
import { endAnswer, taskHistoryAnswer } from '../../../src/contract/history.ts';
import { pickFields } from '../../../src/contract/lenient.ts';
import { spanText } from '../../../src/tasks/gates/gate.ts';
import { type PageFlags, withPages } from '../../cli/arguments.ts';
import type { Context } from '../../cli/context.ts';
import { CliError, exitCodes, usageError } from '../../cli/errors.ts';
import { example } from '../../cli/example.ts';
import { pairsText, shortError } from '../../cli/facts.ts';
import { HistoryPages } from '../../cli/history-pages.ts';
import { tableText } from '../../cli/output.ts';
import { openSession, type Session } from '../../cli/session.ts';
import { onTask, withTask } from '../../cli/short-ids.ts';
import { addErase } from './erase.ts';
import { withFilter } from './filter.ts';
import { addSettings } from './settings.ts';
import { addStats } from './stats.ts';

const endSchema = pickFields(
  endAnswer,
  'id',
  'type',
  'queue',
  'state',
  'agent',
  'endedAt',
  'durationMs',
  'spent',
  'error',
  'reason',
  'retried',
  'dismissed',
);
const sequelOf = ({ retried, dismissed }: z.infer<typeof endSchema>): string | undefined =>
  retried === true ? 'retried' : dismissed === true ? 'dismissed' : undefined;
const recordsSchema = pickFields(taskHistoryAnswer, 'attempts', 'files', 'isCut', 'gaps').extend({ ends: endSchema.array() });
const wholeEndsSchema = pickFields(taskHistoryAnswer, 'gaps').extend({ ends: z.array(z.unknown()) });

/** `history list`, which is the default, `get`, `stats`, `export`, `erase`, `set`, `status`. */
export function addHistoryCommands(program: Command, context: Context): void {
  const history = program.command('history').description('find, count, export and erase ended tasks');
  withPages(
    withFilter(
      history
        .command('list', { isDefault: true })
        .description('list ended tasks, by --since, --state and other filters; `list` may be left out'),
    ).optionsGroup('Output:'),
  )
    .addOption(new Option('--order <order>', 'which come first (default: newest)').choices(['newest', 'oldest']))
    .option('--full', 'in JSON, whole tasks with payload and result')
    .addHelpText('after', example('quorate history list --since 12h --state dead'))
    .action((flags: HistoryQuery & PageFlags, command: Command) => listEnds(flags, openSession(command, context)));
  history
    .command('get')
    .description('show every attempt, end and file of a task')
    .argument('<id>')
    .addHelpText('after', example('quorate history get fix-7'))
    .action(onTask(context, showRecords));
  withFilter(
    history.command('export').description('print finished tasks as JSON Lines, oldest first; exit 4 if the export may be incomplete'),
  )
    .argument('[ids...]', 'only the last ends of these tasks, in place of a filter')
    .addHelpText('after', example('quorate history export --since 1d'))
    .action(async (ids: readonly string[], filter: HistoryFilter, command: Command) => {
      if (ids.length > 0 && Object.keys(filter).length > 0) throw usageError('name either tasks, or a filter', 'leave out one of them');
      const session = openSession(command, context);
      if (ids.length === 0) await exportEnds(filter, session);
      for (const given of new Set(ids)) await withTask(given, session, (id) => exportLastEnd(id, session));
    });
  addStats(history, context);
  addErase(history, context);
  addSettings(history, context);
}

async function listEnds({ limit = 100, cursor, ...query }: HistoryQuery & PageFlags, session: Session): Promise<void> {
  const { printer } = session;
  const pages = new HistoryPages(session, cursor);
  const items: unknown[] = [];
  for await (const page of pages.read('/v1/history', historyQueryOf(query), limit)) items.push(...page);
  const gaps = pages.gaps.length === 0 ? undefined : pages.gaps;
  const head = ['TASK', 'TYPE', 'QUEUE', 'STATE', 'AGENT', 'ENDED', 'DURATION', 'COST', 'ERROR'];
  printer.rows({ items, cursor: pages.cursor, gaps }, endSchema.array().parse(items), head, (end) => [
    end.id,
    end.type,
    end.queue,
    sequelOf(end) === undefined ? end.state : `${end.state} (${sequelOf(end)})`,
    end.agent ?? '-',
    end.endedAt.replace(/\.\d+/, ''),
    end.durationMs === undefined ? '-' : spanText(end.durationMs),
    pairsText(end.spent) || '-',
    shortError(end.error ?? end.reason ?? '-'),
  ]);
  printer.more(pages.cursor);
  if (gaps !== undefined) printer.note(`There is a gap: ${gapsText(gaps)}`);
}

async function showRecords(id: string, { http, printer, settings: { consistency } }: Session): Promise<void> {
  const answer = await http.request('GET', `/v1/history/tasks/${encodeURIComponent(id)}`, { query: { consistency } });
  const { ends, attempts, files, isCut, gaps } = recordsSchema.parse(answer);
  const rows = attempts.map(({ attempt, agent, startedAt, endedAt, reason, usage, error = '-' }) => {
    const duration = spanText(Date.parse(endedAt) - Date.parse(startedAt));
    return [String(attempt), agent, startedAt, duration, reason, pairsText(usage) || '-', error];
  });
  printer.value(answer, () =>
    [
      ...ends.map((end) => `task ${id}  ${end.state}  at ${end.endedAt}${sequelOf(end) === undefined ? '' : `, then ${sequelOf(end)}`}`),
      ...files.map(({ name, bytes, attachedAt }) => `file ${name}  ${bytes} bytes  at ${attachedAt}`),
      tableText(['ATTEMPT', 'AGENT', 'STARTED', 'DURATION', 'END', 'COST', 'ERROR'], rows, printer.colors),
    ].join('\n'),
  );
  if (isCut === true) printer.note('Older records did not fit into the answer');
  if (gaps !== undefined) printer.note(`There is a gap: ${gapsText(gaps)}`);
}

async function exportEnds(filter: HistoryFilter, session: Session): Promise<void> {
  const pages = new HistoryPages(session);
  for await (const items of pages.read('/v1/history', historyQueryOf({ ...filter, order: 'oldest', full: true })))
    session.printer.line(items.map((item) => JSON.stringify(item)).join('\n'));
  pages.failOnGaps();
}

async function exportLastEnd(id: string, { http, printer, settings: { consistency } }: Session): Promise<void> {
  const answer = await http.persistent('GET', `/v1/history/tasks/${encodeURIComponent(id)}`, { query: { consistency } });
  const { ends, gaps } = wholeEndsSchema.parse(answer);
  if (gaps !== undefined) printer.note(`There is a gap: ${gapsText(gaps)}`);
  if (ends.length === 0)
    throw new CliError(exitCodes.notFound, `the history has no end of task ${id}`, "wait for its end, or see its queue's setting history");
  printer.line(JSON.stringify(ends.at(-1)));
}
