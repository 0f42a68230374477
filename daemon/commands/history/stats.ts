import type { Command } from 'commander';
import { type HistoryFilter, historyQueryOf } from '../../../src/client/calls/history.ts';
import { gapsText } from '../../../src/client/calls/pages.ts';
import { type EndTally, statsAnswer } from '../../../src/contract/history-stats.ts';
import { lenient } from '../../../src/contract/lenient.ts';
import { summedStats } from '../../../src/contract/stats-sums.ts';
import { spanText } from '../../../src/tasks/gates/gate.ts';
import type { Context } from '../../cli/context.ts';
import { forPeople } from '../../cli/errors.ts';
import { example } from '../../cli/example.ts';
import { pairsText } from '../../cli/facts.ts';
import { tableText } from '../../cli/output.ts';
import { openSession } from '../../cli/session.ts';
import { withFilter } from './filter.ts';

const statsSchema = lenient(statsAnswer);
/** Causes of errors below the table. */
const maxCausesShown = 5;

export function addStats(history: Command, context: Context): void {
  withFilter(
    history.command('stats').description('count the ends of tasks, also retried ones, with their cost and their most frequent errors'),
  )
    .optionsGroup('Output:')
    .option('--by <field>', 'a row for each queue, type, agent, state or label:NAME')
    .addHelpText('after', example('quorate history stats --since 12h --by queue'))
    .action(async ({ by, ...filter }: HistoryFilter & { readonly by?: string }, command: Command) => {
      const { http, printer, settings } = openSession(command, context);
      const query = { ...historyQueryOf(filter), by, consistency: settings.consistency };
      const { total, groups, causes, gaps } = await forPeople(
        summedStats(async (cursor) =>
          statsSchema.parse(await http.persistent('GET', '/v1/history/stats', { query: { ...query, cursor } })),
        ),
      );
      const head = [(by ?? 'tasks').toUpperCase(), 'SUCCEEDED', 'DEAD', 'CANCELLED', 'EXPIRED', 'MEAN WAIT', 'MEAN DURATION', 'COST'];
      const rows = [...groups.map((group) => rowOf(group.key || '-', group)), rowOf('(all)', total)];
      const errors = causes.slice(0, maxCausesShown).map(({ count, task, cause }) => [String(count), task, cause]);
      const below = errors.length === 0 ? '' : `\n${tableText(['FAILED', 'NEWEST', 'ERROR'], errors, printer.colors)}`;
      printer.value({ total, groups, causes, gaps }, () => tableText(head, rows, printer.colors) + below);
      if (gaps !== undefined) printer.note(`There is a gap: ${gapsText(gaps)}`);
    });
}

function rowOf(name: string, { succeeded, dead, cancelled, expired, ran, waitedMs, durationMs, usage }: EndTally): readonly string[] {
  const means = [waitedMs, durationMs].map((ms) => (ran === 0 ? '-' : spanText(ms / ran)));
  return [name, ...[succeeded, dead, cancelled, expired].map(String), ...means, pairsText(usage) || '-'];
}
