import { type Command, InvalidArgumentError, Option } from 'commander';
import { durationFrom, wholeNumber } from '../../cli/arguments.ts';
import type { Context } from '../../cli/context.ts';
import { usageError } from '../../cli/errors.ts';
import { openSession } from '../../cli/session.ts';
import { forecast } from './forecast.ts';
import { fromCluster, fromFiles, fromPrometheus } from './sources.ts';
import { planText } from './text.ts';

interface PlanFlags {
  readonly prometheus?: URL;
  readonly cluster?: string;
  readonly since?: number;
  readonly from?: readonly string[];
  readonly sample?: number | true;
  readonly growth: string;
  readonly targetP99?: number;
  readonly load?: number;
  readonly flushes: number;
  readonly bandwidth: number;
}

/** `plan`. */
export function addPlanCommand(program: Command, context: Context): void {
  program
    .command('plan')
    .description('say which resource of the cluster ends first and when, by a model that is fitted to its metrics')
    .addOption(new Option('--prometheus <url>', 'read the history of the nodes from this Prometheus').argParser(urlOf).conflicts('sample'))
    .option('--cluster <name>', 'with --prometheus: the label cluster of the nodes, if it has several')
    .option('--since <duration>', 'with --prometheus: length of the history (default 7d)', durationFrom('10s', '365d'))
    .option('--from <files...>', 'read saved answers of /metrics, or the output of `bench kv -o json`; may be added to the others')
    .option('--sample [duration]', 'watch the running cluster for this time (default 10s)', durationFrom('1s', '1d'))
    .option('--growth <rate>', 'growth of the load and of the state in a week, month or year', checkedGrowth, '10%/month')
    .option('--target-p99 <duration>', 'time within which 99 % of the writes should be answered', durationFrom('1ms', '1m'))
    .option('--load <n>', "today's commands a second (default: the highest in the metrics)", wholeNumber(1, 1e8))
    .option('--flushes <n>', 'flushes a second that a disk allows', wholeNumber(1, 1e8), 3000)
    .option('--bandwidth <mbit>', 'Mbit/s that the leader may send', wholeNumber(1, 1e6), 1000)
    .action(async (flags: PlanFlags, command: Command) => {
      const { prometheus, from = [], sample, growth } = flags;
      const session = openSession(command, context);
      if (prometheus === undefined && sample === undefined && from.length === 0)
        throw usageError('no figures are given', 'add --prometheus URL, --from FILE… or --sample');
      const { scrapes: saved, benched } = await fromFiles(from);
      const scrapes = [
        ...saved,
        ...(prometheus === undefined ? [] : await fromPrometheus(session, prometheus, flags.since ?? 7 * 86_400_000, flags.cluster)),
        ...(sample === undefined ? [] : await fromCluster(session, sample === true ? 10_000 : sample)),
      ];
      const limits = { targetP99Ms: flags.targetP99, load: flags.load, flushesPerSecond: flags.flushes, megabits: flags.bandwidth };
      const plan = forecast({ scrapes, benched }, { ...limits, weeklyGrowth: weeklyGrowth(growth) });
      if (plan.levels.length === 0 && plan.resources.every(({ factor, isBeyond }) => factor === null && !isBeyond))
        throw usageError('the figures have no two scrapes of one node in one term', 'add a later one');
      session.printer.value(plan, () => planText(plan, growth, session.printer));
    });
}

const weeksIn: Readonly<Record<string, number>> = { week: 1, month: 30 / 7, year: 365 / 7 };

/** NaN for a text that is no rate. */
function weeklyGrowth(text: string): number {
  const [, percent, unit = 'month'] = /^(\d{1,4}(?:\.\d+)?) ?%(?:\/(week|month|year))?$/.exec(text) ?? [];
  return (1 + Number(percent) / 100) ** (1 / (weeksIn[unit] ?? 1));
}

function checkedGrowth(text: string): string {
  if (Number.isNaN(weeklyGrowth(text))) throw new InvalidArgumentError('Expected a rate such as 10%/month, 2%/week or 50%/year.');
  return text.includes('/') ? text : `${text}/month`;
}

function urlOf(text: string): URL {
  if (!/^https?:\/\//.test(text) || !URL.canParse(text)) throw new InvalidArgumentError('Expected a URL such as http://127.0.0.1:9090.');
  return new URL(text);
}
