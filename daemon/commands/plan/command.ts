import { type Command, InvalidArgumentError, Option } from 'commander';
import { messageOf } from '../../../src/core/errors.ts';
import { durationFrom, wholeNumber } from '../../cli/arguments.ts';
import type { Context } from '../../cli/context.ts';
import { usageError } from '../../cli/errors.ts';
import { example } from '../../cli/example.ts';
import { pause } from '../../cli/http.ts';
import { type Address, address, withMetricsPort } from '../../cli/metrics-port.ts';
import { openSession, type Session } from '../../cli/session.ts';
import { forecast, type Plan } from '../../plan/forecast.ts';
import { fromCluster, fromFiles, fromPrometheus } from '../../plan/sources.ts';
import { metricsText, planText } from './text.ts';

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
  readonly listen?: Address;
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
    .option('--listen <[host:]port>', 'keep running, plan every hour, and serve the result at /metrics for an alert', address)
    .addHelpText('after', example('quorate plan --prometheus http://127.0.0.1:9090 --growth 10%/month --target-p99 20ms'))
    .action(async (flags: PlanFlags, command: Command) => {
      const session = openSession(command, context);
      if ((flags.prometheus ?? flags.sample ?? flags.from) === undefined)
        throw usageError('no figures are given', 'add --prometheus URL, --from FILE… or --sample');
      await (flags.listen === undefined ? printPlan(session, flags) : keepPlanning(session, flags, flags.listen));
    });
}

async function printPlan(session: Session, flags: PlanFlags): Promise<Plan> {
  const { prometheus, from = [], sample, growth } = flags;
  const { scrapes: saved, benched } = await fromFiles(from, session.context);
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
  return plan;
}

/** After a failure the last plan stays, and the next try comes after a minute. */
async function keepPlanning(session: Session, flags: PlanFlags, at: Address): Promise<void> {
  const { interrupt } = session.context;
  let metrics = metricsText(undefined, 0);
  const job = async (): Promise<void> => {
    while (!interrupt.aborted) {
      try {
        metrics = metricsText(await printPlan(session, flags), Date.now());
        await pause(3_600_000, interrupt);
      } catch (error) {
        session.printer.note(`no plan: ${messageOf(error)}`);
        await pause(60_000, interrupt);
      }
    }
  };
  await withMetricsPort(at, () => Promise.resolve(metrics), job);
}

const weeksIn: Readonly<Record<string, number>> = { week: 1, month: 30 / 7, year: 365 / 7 };

/** NaN for a text that is no rate. */
function weeklyGrowth(text: string): number {
  const [, percent, unit = 'month'] = /^(\d{1,4}(?:\.\d+)?) ?%(?:\/(week|month|year))?$/.exec(text.toLowerCase()) ?? [];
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
