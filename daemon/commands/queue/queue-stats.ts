import type { Command } from 'commander';
import * as z from 'zod';
import { queueStatsAnswer } from '../../../src/contract/answers/queue-stats.ts';
import { pageWith, pickFields } from '../../../src/contract/lenient.ts';
import type { Context } from '../../cli/context.ts';
import { example } from '../../cli/example.ts';
import { everyItem } from '../../cli/http.ts';
import { tableText } from '../../cli/output.ts';
import { openSession, type Session } from '../../cli/session.ts';
import type { GlobalFlags } from '../../cli/settings.ts';

const durationsSchema = pickFields(queueStatsAnswer.shape.waited, 'count', 'p50Ms', 'p95Ms', 'p99Ms', 'p999Ms')
  // A node of 1.4.0 lacks these.
  .partial({ p95Ms: true, p999Ms: true })
  .loose();
const figuresSchema = pickFields(queueStatsAnswer, 'submitted', 'waited', 'ran', 'ends', 'breakersOpened', 'outages', 'mostWaiting')
  .extend({ waited: durationsSchema, ran: durationsSchema })
  .loose();
const summarySchema = figuresSchema.extend(pickFields(queueStatsAnswer, 'queue', 'since', 'waiting', 'running').shape);
const statsSchema = summarySchema.extend({
  ...pickFields(queueStatsAnswer, 'breakersOpen', 'ruleCache').shape,
  minutes: z.array(figuresSchema.extend({ at: z.string() })),
});
type Figures = z.infer<typeof figuresSchema>;

/** A value is undefined if there is nothing to compute it from. */
type Column<T> = readonly [name: string, valueOf: (item: T) => string | number | undefined];

/** Without tasks that their agents have returned: quick workers do that with healthy ones. */
const endsIn = ({ ends }: Figures, wanted: string): number =>
  ends.reduce((sum, { state, reason, count }) => sum + (state === wanted && (state !== 'pending' || reason !== 'released') ? count : 0), 0);
const quantiles = (of: 'waited' | 'ran', ...names: readonly ('p50' | 'p95' | 'p99' | 'p999')[]): readonly Column<Figures>[] =>
  names.map((name) => [`${of === 'ran' ? 'run' : 'wait'}_${name}_ms`, (all) => (all[of].count === 0 ? undefined : all[of][`${name}Ms`])]);

const counts: readonly Column<Figures>[] = [
  ['submitted', ({ submitted }) => submitted],
  ['started', ({ waited }) => waited.count],
  ['succeeded', (figures) => endsIn(figures, 'succeeded')],
  ['retried', (figures) => endsIn(figures, 'retry_wait') + endsIn(figures, 'pending')],
  ['dead', (figures) => endsIn(figures, 'dead')],
];
const tableColumns = [...counts, ...quantiles('waited', 'p50', 'p95', 'p99', 'p999'), ...quantiles('ran', 'p50', 'p95', 'p99', 'p999')];
/** A new column goes last, because programs may read them by position. */
const csvColumns: readonly Column<Figures>[] = [
  ...counts,
  ...quantiles('waited', 'p50', 'p99'),
  ...quantiles('ran', 'p50', 'p99'),
  ['cancelled', (figures) => endsIn(figures, 'cancelled')],
  ['expired', (figures) => endsIn(figures, 'expired')],
  ['breakers_opened', ({ breakersOpened }) => breakersOpened],
  ['outages', ({ outages }) => outages],
  ...quantiles('waited', 'p95', 'p999'),
  ...quantiles('ran', 'p95', 'p999'),
];

/** `queue stats`: the only command that also prints CSV. */
export function addQueueStats(queue: Command, context: Context): void {
  queue
    .command('stats')
    .description('the work of all queues in the last hour, or of one in each minute; also with -o csv')
    .argument('[name]')
    .addHelpText('after', example('quorate queue stats research -o csv'))
    .action(async (name: string | undefined, _flags: unknown, command: Command) => {
      const isCsv = command.optsWithGlobals<GlobalFlags>().output?.toLowerCase() === 'csv';
      // A session accepts only the formats that all commands have.
      if (isCsv) queue.parent?.setOptionValue('output', 'table');
      const session = openSession(command, context);
      await (name === undefined ? showAll(session, isCsv) : showOne(session, name, isCsv));
    });
}

async function showAll(session: Session, isCsv: boolean): Promise<void> {
  const items: z.infer<typeof summarySchema>[] = [];
  const { consistency } = session.settings;
  for await (const item of everyItem(() => session.http, '/v1/queue-stats', pageWith(summarySchema), { consistency })) items.push(item);
  show(session, isCsv, { items }, items, [
    ['queue', ({ queue }) => queue],
    ['waiting', ({ waiting }) => waiting],
    ['running', ({ running }) => running],
  ]);
}

async function showOne(session: Session, name: string, isCsv: boolean): Promise<void> {
  const { http, printer, settings } = session;
  const answer = await http.request('GET', `/v1/queues/${encodeURIComponent(name)}/stats`, {
    query: { consistency: settings.consistency },
  });
  const { since, waiting, running, ends, breakersOpened, breakersOpen, outages, ruleCache, minutes } = statsSchema.parse(answer);
  show(session, isCsv, answer, minutes, [
    ['minute', ({ at }) => `${at.slice(0, 16)}Z`],
    ['most_waiting', ({ mostWaiting }) => mostWaiting],
  ]);
  if (isCsv || printer.format !== 'table') return;
  const rows = ends.map(({ state, reason = '-', count }) => [state, reason, String(count)]);
  if (rows.length > 0) printer.line(`\n${tableText(['END', 'REASON', 'COUNT'], rows, printer.colors)}`);
  printer.line(
    `\nqueue ${name}: waiting ${waiting}, running ${running}; since ${since}: breakers opened ${breakersOpened}, outages ${outages}`,
  );
  printer.line(`all queues: open breakers ${breakersOpen}; rule cache: hits ${ruleCache.hits}, misses ${ruleCache.misses}`);
}

/** No cell needs quotes in CSV: names of queues have neither commas nor quotes. */
function show<T extends Figures>(
  { printer }: Session,
  isCsv: boolean,
  whole: unknown,
  items: readonly T[],
  first: readonly Column<T>[],
): void {
  const all = [...first, ...(isCsv ? csvColumns : tableColumns)];
  const head = all.map(([name]) => (isCsv ? name : name.toUpperCase()));
  const row = (item: T): string[] => all.map(([, valueOf]) => String(valueOf(item) ?? (isCsv ? '' : '-')));
  if (isCsv) for (const cells of [head, ...items.map(row)]) printer.line(cells.join(','));
  else printer.rows(whole, items, head, row);
}
