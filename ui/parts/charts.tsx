import type * as z from 'zod';
import type { allQueueStatsAnswer } from '../../src/contract/answers/queue-stats.ts';
import { Reading, useReading } from '../data/reading.ts';
import { countIn, queues } from '../data/readings.ts';
import { get, send } from '../data/request.ts';
import { clock, date, minute, number } from '../words.ts';

interface Point {
  readonly atMs: number;
  readonly value: number;
}

const minPoints = 20;
const points = 60;

const minutes = new Reading(() => get<z.infer<typeof allQueueStatsAnswer>>('/v1/queue-stats', { limit: 1000 }), {
  on: ['task'],
  gapMs: 3000,
  againMs: () => 60_000,
});

let before = { sum: 0, count: 0 };
let samples: readonly Point[] = [];

/** The mean time of the log's writes between two looks at the metrics. The first is the mean since the node's start. */
const latencies = new Reading(
  async () => {
    const metrics = await (await send('/metrics')).text();
    const valueOf = (part: string): number =>
      Number(new RegExp(`^quorate_storage_fsync_duration_seconds_${part}\\S* (\\S+)`, 'm').exec(metrics)?.[1] ?? 0);
    const sum = valueOf('sum');
    const count = valueOf('count');
    if (count > before.count && sum > before.sum)
      samples = [...samples, { atMs: Date.now(), value: (1000 * (sum - before.sum)) / (count - before.count) }].slice(-points);
    before = { sum, count };
    return samples;
  },
  { on: ['task', 'key', 'agent'], gapMs: 10_000 },
);

export function Charts() {
  const stats = useReading(minutes).data;
  // A node counts from the events that it has seen, so it knows no minute before its start.
  const sinceMs = Math.max(0, ...(stats?.items ?? []).map(({ since }) => Date.parse(since)));
  const all = stats?.minutes.filter(({ at }) => Date.parse(at) + 60_000 > sinceMs) ?? [];
  const span = all.length < points ? `since ${clock(sinceMs)}` : 'in the last hour';
  const writes = useReading(latencies).data ?? [];
  const counts = useReading(queues).data;
  const series = (field: 'succeeded' | 'mostWaiting'): Point[] => all.map((each) => ({ atMs: Date.parse(each.at), value: each[field] }));
  const done = series('succeeded');
  const total = done.reduce((sum, { value }) => sum + value, 0);
  const ms = (value: number): string => `${value.toFixed(value < 10 ? 1 : 0)} ms`;
  const last = writes.at(-1);
  return (
    <div class="charts">
      <Chart
        title="Done per minute"
        tone="good"
        figure={stats === undefined ? '–' : number(done.at(-1)?.value ?? 0)}
        about={stats === undefined ? '' : `this minute · ${number(total)} ${span}`}
        series={done}
        format={number}
      />
      <Chart
        title="Waiting"
        tone="busy"
        figure={counts === undefined ? '–' : number(countIn(counts, ['blocked', 'pending', 'retry_wait']))}
        about="now · bars: the last hour"
        series={series('mostWaiting')}
        format={number}
      />
      <Chart
        title="Write latency"
        tone="plain"
        figure={last === undefined ? '–' : ms(last.value)}
        about="to this node's disk"
        series={writes}
        format={ms}
      />
    </div>
  );
}

interface ChartProps {
  readonly title: string;
  readonly tone: string;
  readonly figure: string;
  readonly about: string;
  readonly series: readonly Point[];
  readonly format: (value: number) => string;
  /** The time of one bar. With it, the series begins at the left, above an axis. */
  readonly stepMs?: number;
}

export function Chart({ title, tone, figure, about, series, format, stepMs }: ChartProps) {
  const most = Math.max(0, ...series.map(({ value }) => value));
  const length = stepMs === undefined ? points : Math.max(minPoints, series.length);
  const bars = Array.from({ length }, (_, i) => {
    const point = series[stepMs === undefined ? i - length + series.length : i];
    const isEmpty = point === undefined || point.value === 0;
    const height = isEmpty ? 1.5 : Math.max(3, (40 * point.value) / most);
    return (
      <rect class={isEmpty ? 'none' : ''} x={i * 5} y={40 - height} width={3.6} height={height}>
        {point !== undefined && <title>{`${date(point.atMs)}: ${format(point.value)}`}</title>}
      </rect>
    );
  });
  return (
    <section class={`card chart ${tone}`}>
      <h2>{title}</h2>
      <p>
        <span class="big">{figure}</span> <span class="quiet">{about}</span>
      </p>
      {stepMs !== undefined && most > 0 && <p class="axis peak">{format(most)}</p>}
      <svg viewBox={`0 0 ${length * 5} 40`} preserveAspectRatio="none" role="img" aria-label={`${title}: at most ${format(most)}`}>
        {bars}
      </svg>
      {stepMs !== undefined && (
        <p class="axis">
          {[0, length].map((at) => (
            <span>{(stepMs < 60_000 ? clock : minute)((series[0]?.atMs ?? 0) + at * stepMs)}</span>
          ))}
        </p>
      )}
    </section>
  );
}
