import type { EventGap, NodeEvent } from '../../replica/event-log.ts';
import type { ClusterState } from '../../state/state.ts';
import { Durations } from '../../tasks/figures.ts';
import { dueTsOf } from '../../tasks/task.ts';
import type { QueueStats } from '../work/queue-stats.ts';
import { maxLookedTasks } from '../work/waiting.ts';
import { attemptOutcomeOf, attemptOutcomes, type TaskChange } from './task-spans.ts';
import { bucketsOf, family, type Sample } from './work-metrics.ts';

// Limits of the types and the units that have a label of their own. Submitters and agents choose both freely.
const maxTypes = 100;
const maxUnits = 16;

const other = 'other';

interface TypeFigures {
  readonly ran: Durations;
  readonly attempts: Record<(typeof attemptOutcomes)[number], number>;
}

/** Counts the attempts that end, by the type of their task, and what they have used. */
export class TaskMetrics {
  readonly #queues: Pick<QueueStats, 'labelOf' | 'totals'>;
  readonly #startTs: number;
  readonly #types = new Map<string, TypeFigures>();
  readonly #units = new Set<string>();
  /** By the label of the queue, and by unit. */
  readonly #usage = new Map<string, Map<string, number>>();
  #leasesExpired = 0;

  /** @param startTs earlier events are not counted: a node that starts applies old entries again. */
  constructor(queues: Pick<QueueStats, 'labelOf' | 'totals'>, startTs: number) {
    this.#queues = queues;
    this.#startTs = startTs;
  }

  onEvents(events: readonly (NodeEvent | EventGap)[]): void {
    for (const event of events) {
      if (event.kind === 'task' && event.ran !== undefined && event.ts >= this.#startTs) this.#count(event, event.ran);
      else if (event.kind === 'queue' && event.change === 'deleted') this.#usage.delete(event.queue);
    }
  }

  #count(event: TaskChange, { ms, usage }: NonNullable<TaskChange['ran']>): void {
    const { ran, attempts } = this.#types.get(event.type) ?? this.#figuresOf(this.#types.size < maxTypes ? event.type : other);
    const outcome = attemptOutcomeOf(event);
    attempts[outcome]++;
    if (outcome === 'succeeded' || outcome === 'failed') ran.observe(ms);
    if (event.reason === 'lease_expired') this.#leasesExpired++;
    if (usage === undefined) return;
    const queue = this.#queues.labelOf(event.queue);
    const amounts = this.#usage.getOrInsertComputed(queue, () => new Map<string, number>());
    for (const [name, amount] of Object.entries(usage)) {
      if (this.#units.size < maxUnits) this.#units.add(name);
      const unit = this.#units.has(name) ? name : other;
      amounts.set(unit, (amounts.get(unit) ?? 0) + amount);
    }
  }

  #figuresOf(label: string): TypeFigures {
    const attempts = { succeeded: 0, failed: 0, lost: 0, cancelled: 0, released: 0 };
    return this.#types.getOrInsertComputed(label, () => ({ ran: new Durations(), attempts }));
  }

  text(state: ClusterState, ts: number): string {
    const types = [...this.#types];
    const waited = [...this.#queues.totals].flatMap(([queue, figures]) => bucketsOf(figures.waited, { queue }));
    const ran = types.flatMap(([type, figures]) => bucketsOf(figures.ran, { type }));
    const attempts = types.flatMap(([type, figures]) =>
      attemptOutcomes.map((outcome): Sample => [{ type, outcome }, figures.attempts[outcome]]),
    );
    const usage = [...this.#usage].flatMap(([queue, amounts]) => [...amounts].map(([unit, amount]): Sample => [{ queue, unit }, amount]));
    const approvals = state.tasks.undecided(maxLookedTasks).filter(({ extras }) => extras?.asked !== undefined).length;
    return [
      family('task_wait_seconds', 'histogram', 'Time from when a task was due to its assignment', waited),
      family('task_run_seconds', 'histogram', 'Time from an assignment to its success or failure, by type', ran),
      family('task_attempts_total', 'counter', 'Attempts that have ended, by type and outcome', attempts),
      family('leases_expired_total', 'counter', 'Attempts that ended because their lease expired', [[{}, this.#leasesExpired]]),
      family('usage_total', 'counter', 'Usage that agents have reported, counted when the attempt ends', usage),
      family('approvals_open', 'gauge', 'Tasks that wait for an approval', [[{}, approvals]]),
      family('queue_oldest_ready_seconds', 'gauge', 'Time for which the oldest pending task has been due', this.#oldestReady(state, ts)),
    ].join('');
  }

  /** Questions are left out, because a person may take days. */
  #oldestReady(state: ClusterState, ts: number): readonly Sample[] {
    const oldest = new Map([...this.#queues.totals.keys()].map((label) => [label, ts]));
    for (const task of state.tasks.list({ state: 'pending', type: undefined, agent: undefined }, 0, maxLookedTasks).items) {
      const { queue, requires } = task;
      const label = this.#queues.labelOf(queue);
      if (!requires.includes('person')) oldest.set(label, Math.min(oldest.get(label) ?? ts, dueTsOf(task)));
    }
    return [...oldest].map(([queue, dueTs]) => [{ queue }, (ts - dueTs) / 1000]);
  }
}
