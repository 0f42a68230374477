import type { ClusterState } from '../../state/state.ts';
import { boundsMs, type Durations, type Figures } from '../../tasks/figures.ts';
import { accountsOf, isExhausted } from '../../tasks/gates/budget.ts';
import { hasOutage } from '../../tasks/gates/outage.ts';
import type { Queue } from '../../tasks/queues.ts';
import { isTerminal, taskStates } from '../../tasks/task.ts';
import { otherQueues, type QueueStats } from '../work/queue-stats.ts';

// The numbers of work as Prometheus text. Written here, because prom-client takes no histogram that is already counted.

type Labels = Readonly<Record<string, string>>;
export type Sample = readonly [labels: Labels, value: number, suffix?: string];
type Stats = Pick<QueueStats, 'labelOf' | 'totals'>;

export function workMetrics(state: ClusterState, stats: Stats, ts: number): string {
  const { hits, misses } = state.rules.lookups;
  return [
    ...gaugesOf(state, stats, ts),
    ...countersOf(stats),
    family('breakers_open', 'gauge', 'Agents that are up and have an open breaker', [[{}, state.registry.broken]]),
    family('rule_cache_lookups_total', 'counter', 'Routing decisions, by whether the cache had them', [
      [{ result: 'hit' }, hits],
      [{ result: 'miss' }, misses],
    ]),
  ].join('');
}

function gaugesOf({ queues, tasks }: ClusterState, stats: Stats, ts: number): readonly string[] {
  const byLabel = new Map<string, Queue[]>();
  for (const queue of queues.values()) {
    const label = stats.labelOf(queue.name);
    if (byLabel.get(label)?.push(queue) === undefined) byLabel.set(label, [queue]);
  }
  const summed = (valueOf: (queue: Queue) => number | boolean, labels: Labels = {}): Sample[] =>
    [...byLabel].map(([queue, some]) => [{ queue, ...labels }, some.reduce((sum, each) => sum + Number(valueOf(each)), 0)]);
  const depths = taskStates
    .filter((state) => state === 'dead' || !isTerminal(state))
    .flatMap((state) => summed(({ name }) => tasks.of(name).byState.get(state) ?? 0, { state }));
  const accounts = [...byLabel].flatMap(([queue, [only]]) =>
    queue === otherQueues || only === undefined ? [] : accountsOf(only, ts).map((account) => ({ queue, ...account })),
  );
  const amounts = (field: 'limit' | 'spent'): Sample[] =>
    accounts.map((each) => [{ queue: each.queue, unit: each.unit }, each[field] / 1e6]);
  const paused = summed(({ pause }) => pause !== undefined);
  const exhausted = summed((queue) => isExhausted(queue, ts));
  return [
    family('queue_tasks', 'gauge', 'Unfinished and dead tasks by queue and state', depths),
    family('queue_paused', 'gauge', '1 if the queue is paused', paused),
    family('queue_outage', 'gauge', '1 if the queue has an outage', summed(hasOutage)),
    family('queue_budget_exhausted', 'gauge', '1 if the budget lets no task start', exhausted),
    family('queue_budget_limit', 'gauge', 'Limit of the budget for a period', amounts('limit')),
    family('queue_budget_spent', 'gauge', 'Amount spent in the present period', amounts('spent')),
  ];
}

function countersOf({ totals }: Stats): readonly string[] {
  const each = (samplesOf: (figures: Figures, labels: Labels) => readonly Sample[]): Sample[] =>
    [...totals].flatMap(([queue, figures]) => samplesOf(figures, { queue }));
  const counter = (name: string, help: string, field: 'submitted' | 'breakersOpened' | 'outages'): string =>
    family(
      name,
      'counter',
      help,
      each((figures, labels) => [[labels, figures[field]]]),
    );
  const histogram = (name: string, help: string, field: 'waited' | 'ran'): string =>
    family(
      name,
      'histogram',
      help,
      each((figures, labels) => bucketsOf(figures[field], labels)),
    );
  const ends = each((figures, labels) => figures.ends.map(({ state, reason = '', count }) => [{ ...labels, state, reason }, count]));
  return [
    counter('queue_submitted_total', 'Tasks submitted', 'submitted'),
    family('queue_ends_total', 'counter', 'Ends of attempts and tasks, by the state that followed and the reason', ends),
    counter('queue_breakers_opened_total', 'Breakers that a failed task of the queue has opened', 'breakersOpened'),
    counter('queue_outages_total', 'Outages that have begun', 'outages'),
    histogram('queue_wait_duration_seconds', 'Time from when a task was due to its assignment', 'waited'),
    histogram('queue_run_duration_seconds', 'Time from an assignment to its success or failure', 'ran'),
  ];
}

export function bucketsOf({ counts, count, sumMs }: Durations, labels: Labels): readonly Sample[] {
  let below = 0;
  return [
    ...boundsMs.map((ms, at): Sample => [{ ...labels, le: String(ms / 1000) }, (below += counts[at] ?? 0), '_bucket']),
    [{ ...labels, le: '+Inf' }, count, '_bucket'],
    [labels, sumMs / 1000, '_sum'],
    [labels, count, '_count'],
  ];
}

const escaped = (text: string): string => text.replaceAll(/["\\]/g, '\\$&').replaceAll('\n', '\\n');

export function family(name: string, type: 'gauge' | 'counter' | 'histogram', help: string, samples: readonly Sample[]): string {
  const lines = samples.map(([labels, value, suffix = '']) => {
    const pairs = Object.entries(labels).map(([label, text]) => `${label}="${escaped(text)}"`);
    return `quorate_${name}${suffix}${pairs.length === 0 ? '' : `{${pairs.join(',')}}`} ${value}\n`;
  });
  return `\n# HELP quorate_${name} ${help}\n# TYPE quorate_${name} ${type}\n${lines.join('')}`;
}
