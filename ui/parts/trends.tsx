import type { EndTally, HistoryStats } from '../../src/contract/history-stats.ts';
import { noEnds } from '../../src/contract/stats-sums.ts';
import type { Read } from '../data/reading.ts';
import { failuresIn, type Trend } from '../data/stats.ts';
import { cost, duration, number } from '../words.ts';
import { GapNote, Loaded } from './basics.tsx';
import { Chart } from './charts.tsx';

export const meanWaitMs = ({ waitedMs, ran }: EndTally): number => waitedMs / Math.max(1, ran);

/** Successes, failures, waiting time and cost over time. */
export const Trends = ({ read }: { readonly read: Read<Trend> }) => <Loaded read={read}>{(trend) => <FourCharts trend={trend} />}</Loaded>;

function FourCharts({ trend }: { readonly trend: Trend }) {
  const { total, buckets, steps } = trend;
  const byTime = new Map(buckets.map((bucket) => [Date.parse(bucket.at), bucket]));
  const times = Array.from({ length: steps.count }, (_, i) => steps.since + i * steps.stepMs);
  const chartOf = (valueOf: (tally: EndTally) => number, format: (value: number) => string) => ({
    figure: format(valueOf(total)),
    series: times.map((atMs) => ({ atMs, value: valueOf(byTime.get(atMs) ?? noEnds) })),
    stepMs: steps.stepMs,
    format,
  });
  const [unit = 'usd'] = 'usd' in total.usage ? [] : Object.keys(total.usage);
  const { [unit]: _shown, ...otherUnits } = total.usage;
  const amountIn = ({ usage }: EndTally): number => (Object.hasOwn(usage, unit) ? (usage[unit] ?? 0) : 0);
  const failedShare = (100 * failuresIn(total)) / Math.max(1, total.succeeded + failuresIn(total));
  return (
    <>
      <StatsNotes stats={trend} />
      <div class="charts trends">
        <Chart
          title="Successes"
          tone="good"
          about={total.ran === 0 ? '' : `${duration(total.durationMs / total.ran)} a task`}
          {...chartOf(({ succeeded }) => succeeded, number)}
        />
        <Chart
          title="Failed tasks"
          tone="bad"
          about={failedShare === 0 ? '' : `${Number(failedShare.toPrecision(3))} %`}
          {...chartOf(failuresIn, number)}
        />
        <Chart
          title="Waiting time"
          tone="busy"
          about="on average"
          {...chartOf(meanWaitMs, duration)}
          {...(total.ran === 0 && { figure: '–', about: 'no task has run' })}
        />
        <Chart
          title="Cost"
          tone="warn"
          about={cost(otherUnits)}
          {...chartOf(amountIn, (amount) => cost({ [unit]: amount }))}
          {...(!Object.hasOwn(total.usage, unit) && { figure: '–', about: 'none reported' })}
        />
      </div>
    </>
  );
}

/** Says what the figures lack. */
export const StatsNotes = ({ stats: { gaps, cursor } }: { readonly stats: HistoryStats }) => (
  <>
    <GapNote gaps={gaps} />
    {cursor !== undefined && (
      <p class="remark">
        <b>Only the newest tasks are counted.</b> Choose a shorter period, or run <code>quorate history stats</code>.
      </p>
    )}
  </>
);
