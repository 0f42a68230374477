import { type TaskId, taskId } from '../../../src/core/ids.ts';
import type { Random } from '../../../src/core/random.ts';
import type { Submission } from '../../../src/state/work-fields.ts';
import type { StateLimits } from '../../../src/tasks/limits.ts';
import { logbookOf, type Task } from '../../../src/tasks/task.ts';
import { job, queues } from '../../clients/work/tenants.ts';
import { StateDriver } from '../state-driver.ts';
import { drawFeatures, type Feature } from './features.ts';

/** The capabilities that race. */
export const tools = ['claude', 'codex', 'local/model'];

/** A driver with a few drawn features and tiny limits, so that these features meet within a few dozen steps. */
export class Mix extends StateDriver {
  readonly #features: ReadonlySet<Feature>;
  /** A task has each option of those features once in so many times. */
  readonly #rarity = 2 + this.below(3);
  /** The higher, the seldomer children write, and so the flatter are families. */
  readonly flatness = this.pick([0, 1, 4]);
  #ids = 0;

  constructor(random: Random) {
    const chosen = drawFeatures(random);
    super(random, drawLimits(random, chosen.has('retention')));
    this.#features = chosen;
  }

  has(feature: Feature): boolean {
    return this.#features.has(feature);
  }

  /** The share if the mix has the feature, or else 0. */
  share(feature: Feature, share: number): number {
    return this.has(feature) ? share : 0;
  }

  /** The value at times, if the mix has the feature. */
  option<const T>(feature: Feature, value: T, rarity = this.#rarity): T | undefined {
    return this.has(feature) ? this.maybe(rarity, value) : undefined;
  }

  /**
   * Mostly a task that suits, and often the one that has saved the most steps, because it has the most to get wrong. At
   * times any task, because the state must reject rightly too.
   */
  target(suits: (task: Task) => boolean): Task | undefined {
    if (this.oneIn(8)) return this.one(this.state.tasks);
    const suiting = [...this.state.tasks].filter(suits);
    return this.oneIn(2) ? this.one(suiting) : suiting.toSorted((a, b) => logbookOf(b).steps.length - logbookOf(a).steps.length)[0];
  }

  /** Moves the time a little, or to the next timer, or to just before that. At times no `Tick` comes. */
  passTime(): void {
    const nextTs = Math.min(this.ts + 3000, this.state.nextDueTs() ?? this.ts);
    this.ts = Math.max(this.ts, this.pick([this.ts + 100 * this.below(4), nextTs, nextTs, nextTs, nextTs - 1]));
    this.send({ op: this.oneIn(12) ? 'AuditState' : 'Tick' });
  }

  newId(kind: string): TaskId {
    return taskId(`${kind}${++this.#ids}`);
  }

  drawUsage(): Readonly<Record<string, number>> | undefined {
    if (this.oneIn(this.has('batch budgets') || this.has('task budgets') ? 5 : 2)) return undefined;
    return { [this.oneIn(10) ? 'USD' : 'usd']: this.below(4) / 4, ...this.maybe(4, { tokens: this.below(3) }) };
  }

  drawTask(id: TaskId): Submission {
    const { op: _op, ...task } = job(id, {
      type: this.pick(['job-a', 'job-a', 'job-b']),
      queue: this.option('queue limits', queues[1], 4) ?? queues[0],
      priority: this.maybe(4, this.below(3)),
      maxAttempts: this.maybe(2, 1 + this.below(2)),
      correlation: this.maybe(5, id),
      swarm: this.maybe(8, 'crew'),
      delayMs: this.maybe(8, this.below(600)),
      deadlineMs: this.option('deadlines', 200 + 100 * this.below(12)),
      attemptTimeoutMs: this.option('timeouts', 100 + 100 * this.below(5)),
      approval: this.option('approvals', 'person', 4),
      budget: this.option('task budgets', { usd: (1 + this.below(4)) / 4, ...this.maybe(4, { tokens: 2 }) }),
      ...this.option('keys', { key: this.pick(['k1', 'k1', 'k2']), inOrder: this.maybe(3, true) }),
      ...this.option('predecessors', this.#drawPredecessors()),
      ...this.option('races', this.#drawRace()),
    });
    return task;
  }

  #drawPredecessors() {
    const tasks = this.has('predecessors') ? [this.one(this.state.tasks), this.maybe(2, this.one(this.state.tasks))] : [];
    return { after: tasks.flatMap((task) => task?.id ?? []), afterFailure: this.pick(['wait', 'cancel', 'run']) };
  }

  #drawRace() {
    const agreement = this.option('agreement', { agree: 2, agreeOn: this.maybe(2, ['verdict']) }, 1 + this.below(2));
    return { race: tools.slice(Number(this.oneIn(3))), ...agreement, ...(!this.oneIn(10) && { key: undefined, inOrder: undefined }) };
  }
}

function drawLimits(random: Random, isForgetful: boolean): Partial<StateLimits> {
  const tiny = (least: number, spread: number): number => least + random.below(spread);
  return {
    ...(random.below(6) === 0 && { maxTasks: tiny(5, 6) }),
    ...(random.below(2) === 0 && { maxMovesPerTick: tiny(1, 3) }),
    ...(isForgetful && { maxTerminal: tiny(1, 4), maxDead: tiny(1, 3), maxPurgedIds: tiny(1, 8), maxBatches: tiny(1, 4) }),
  };
}
