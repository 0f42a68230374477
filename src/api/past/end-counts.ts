import { causeOf } from '../../contract/cause.ts';
import type { EndTally, HistoryStats } from '../../contract/history-stats.ts';
import { noEnds, sumOfStats } from '../../contract/stats-sums.ts';
import { durationMsOf, type Task, waitedMsOf } from '../../tasks/task.ts';
import { spentBy } from '../../tasks/usage.ts';
import { amountsView } from '../views.ts';

interface Grouping {
  readonly batch?: string | undefined;
  readonly by?: string | undefined;
  readonly stepMs?: number | undefined;
  readonly since?: number | undefined;
}

/** Limit of the groups, buckets, causes and units in one answer. */
const maxKeys = 10_000;

class Sums {
  readonly #counts = { ...noEnds };
  readonly usage = new Map<string, number>();

  add(task: Task): void {
    const counts = this.#counts;
    const { state } = task;
    if (state === 'succeeded' || state === 'dead' || state === 'cancelled' || state === 'expired') counts[state]++;
    if (task.assignedTs !== undefined) counts.ran++;
    counts.waitedMs += waitedMsOf(task) ?? 0;
    counts.durationMs += durationMsOf(task) ?? 0;
  }

  addUsage(task: Task): void {
    for (const [unit, amount] of spentBy(task) ?? []) this.usage.set(unit, amount + (this.usage.get(unit) ?? 0));
  }

  view(): EndTally {
    return { ...this.#counts, usage: amountsView(this.usage) };
  }
}

/** Counts ended tasks, which come the newest first. */
export class EndCounts {
  readonly #grouping: Grouping;
  readonly #total = new Sums();
  readonly #groups = new Map<string, Sums>();
  readonly #buckets = new Map<number, Sums>();
  readonly #causes = new Map<string, HistoryStats['causes'][number]>();

  constructor(grouping: Grouping) {
    this.#grouping = grouping;
  }

  get isFull(): boolean {
    return this.#groups.size + this.#buckets.size + this.#causes.size + this.#total.usage.size >= maxKeys;
  }

  add(task: Task, ts: number): void {
    for (const sums of this.#sumsOf(task, ts)) sums.add(task);
    this.addUsage(task, ts);
    if (task.state !== 'dead' && task.state !== 'expired') return;
    const cause = causeOf(task.error, task.history.at(-1)?.reason ?? task.state);
    const known = this.#causes.get(cause);
    if (known === undefined) this.#causes.set(cause, { cause, count: 1, task: task.id, lastAt: new Date(ts).toISOString() });
    else known.count++;
  }

  addUsage(task: Task, ts: number): void {
    // The runners of a race have its usage, and only a filter by batch leaves them out.
    if (task.extras?.race !== undefined && this.#grouping.batch === undefined) return;
    for (const sums of this.#sumsOf(task, ts)) sums.addUsage(task);
  }

  #sumsOf(task: Task, ts: number): readonly Sums[] {
    const { by, stepMs, since = 0 } = this.#grouping;
    const all = [this.#total];
    if (by !== undefined) all.push(sumsAt(this.#groups, keyOf(task, by) ?? ''));
    if (stepMs !== undefined) all.push(sumsAt(this.#buckets, ts - ((ts - since) % stepMs)));
    return all;
  }

  view(maxCauses?: number): HistoryStats {
    const groups = [...this.#groups].map(([key, sums]) => ({ key, ...sums.view() }));
    const buckets = [...this.#buckets].map(([ts, sums]) => ({ at: new Date(ts).toISOString(), ...sums.view() }));
    return sumOfStats([{ total: this.#total.view(), groups, buckets, causes: [...this.#causes.values()] }], maxCauses);
  }
}

function sumsAt<Key>(all: Map<Key, Sums>, key: Key): Sums {
  return all.getOrInsertComputed(key, () => new Sums());
}

function keyOf(task: Task, by: string): string | undefined {
  if (by === 'queue' || by === 'type' || by === 'agent' || by === 'state') return task[by];
  const labels = task.extras?.labels ?? {};
  const name = by.slice('label:'.length);
  return Object.hasOwn(labels, name) ? labels[name] : undefined;
}
