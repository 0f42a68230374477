import { Counter, Gauge, Histogram, Registry } from 'prom-client';
import { budgetShare, percentText } from '../../cli/error-budget.ts';
import { Latencies } from '../../bench/measuring.ts';
import { results, type Round } from './round.ts';

export interface Summary {
  readonly rounds: number;
  readonly failed: number;
  readonly wrong: number;
  /** The share of the rounds. */
  readonly succeeded: number;
  readonly objective: number;
  /** The longest series of failed rounds, times the interval. */
  readonly longestOutageMs: number;
  /** Share of the error budget of 30 days that the failed rounds have spent. */
  readonly budgetSpent: number;
  /** Of the rounds that succeeded. */
  readonly p50Ms: number;
  readonly p99Ms: number;
}

/** Counts rounds, for Prometheus and for the summary. A failed round stands for one interval without service. */
export class ProbeFigures {
  readonly registry = new Registry();
  readonly #rounds = new Counter({
    name: 'quorate_probe_rounds_total',
    help: 'Rounds of a write and a read, by result',
    labelNames: ['result'],
    registers: [this.registry],
  });
  readonly #failedSeconds = new Counter({
    name: 'quorate_probe_failed_seconds_total',
    help: 'Failed rounds, times the interval',
    registers: [this.registry],
  });
  readonly #durations = new Histogram({
    name: 'quorate_probe_duration_seconds',
    help: 'Duration of the write and of the read in rounds that succeeded',
    labelNames: ['operation'],
    buckets: [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1],
    registers: [this.registry],
  });
  readonly #latencies = new Latencies();
  readonly #counts = { rounds: 0, failed: 0, wrong: 0, series: 0, longest: 0 };
  readonly #intervalMs: number;
  readonly #objective: number;

  constructor(intervalMs: number, objective: number) {
    this.#intervalMs = intervalMs;
    this.#objective = objective;
    const help = 'Share of the rounds that should succeed';
    new Gauge({ name: 'quorate_probe_objective', help, registers: [this.registry] }).set(objective);
    // Prometheus sees no increase in a series that begins with its first event.
    for (const result of results) this.#rounds.inc({ result }, 0);
  }

  count(round: Round): void {
    const counts = this.#counts;
    this.#rounds.inc({ result: round.result });
    counts.rounds++;
    if (round.result === 'ok') {
      counts.series = 0;
      this.#durations.observe({ operation: 'write' }, round.writeMs / 1000);
      this.#durations.observe({ operation: 'read' }, round.readMs / 1000);
      this.#latencies.record(round.writeMs + round.readMs);
      return;
    }
    this.#failedSeconds.inc(this.#intervalMs / 1000);
    counts.failed++;
    counts.longest = Math.max(counts.longest, ++counts.series);
    if (round.result === 'wrong') counts.wrong++;
  }

  get summary(): Summary {
    const { rounds, failed, wrong, longest } = this.#counts;
    const { p50Ms, p99Ms } = this.#latencies.figures;
    const objective = this.#objective;
    const succeeded = rounds === 0 ? 0 : (rounds - failed) / rounds;
    const budgetSpent = budgetShare(failed * this.#intervalMs, objective);
    return { rounds, failed, wrong, succeeded, objective, longestOutageMs: longest * this.#intervalMs, budgetSpent, p50Ms, p99Ms };
  }
}

export function summaryText({ rounds, failed, objective, longestOutageMs, budgetSpent, p50Ms, p99Ms }: Summary): string {
  const latency = failed === rounds ? '' : `; a write and its read: p50 ${p50Ms} ms, p99 ${p99Ms} ms`;
  // The rule of three: n trials without a failure put its rate below 3/n, with 95 % confidence.
  const needed = Math.round(3 / (1 - objective));
  const wanted = percentText(objective, 6);
  const meaning =
    failed > 0
      ? `longest outage ${longestOutageMs / 1000} s; ${percentText(budgetSpent)} of a month's error budget at ${wanted} is spent`
      : `${needed} rounds without a failure ${rounds < needed ? 'are needed to show' : 'show'} ${wanted} with 95 % confidence`;
  return `${rounds} rounds, ${failed} failed${latency}\n${meaning}`;
}
