import { type TaskId, taskId } from '../../../src/core/ids.ts';
import type { Command } from '../../../src/state/commands.ts';
import { progressOfRow, revivalOf } from '../../../src/state/revival.ts';
import type { Submission } from '../../../src/state/work-fields.ts';
import { amountIn, type StoredBatch } from '../../../src/tasks/batches.ts';
import { failedStates, logbookOf } from '../../../src/tasks/task.ts';
import type { Shares } from '../state-driver.ts';
import { rowsLike } from '../rows.ts';
import type { Mix } from './mix.ts';

/** Submits tasks and batches, and steers the batches. */
export class Submitters {
  readonly #mix: Mix;
  /** The task of which the rows of each batch of payloads are copies. */
  readonly #models = new Map<string, Submission>();
  /** Commands that may arrive again much later, as from a second client. */
  readonly #sent: { readonly batch: string; readonly command: Command }[] = [];

  constructor(mix: Mix) {
    this.#mix = mix;
  }

  shares(): Shares {
    const mix = this.#mix;
    const withBatch = (step: (batch: StoredBatch) => void) => (): void => {
      const batch = mix.one(mix.state.batches.all());
      if (batch !== undefined) step(batch);
    };
    return [
      [1, () => mix.state.tasks.live < 8 && this.submit()],
      [mix.share('batches', 1), withBatch(({ id }) => this.#repeat(id))],
      [mix.share('batch pauses', 3), withBatch((batch) => this.#steer(batch))],
      [mix.share('batch budgets', 5), withBatch((batch) => this.#changeBudget(batch))],
      [mix.share('revivals', 5), withBatch((batch) => this.#revive(batch))],
    ];
  }

  submit(): void {
    const mix = this.#mix;
    const known = mix.oneIn(mix.has('retention') ? 4 : 12) ? undefined : mix.one(mix.state.batches.all());
    const id = known === undefined ? mix.newId('batch') : taskId(known.id);
    if (!mix.has('batches') || mix.oneIn(8)) mix.send({ op: 'SubmitTask', ...mix.drawTask(mix.newId('task')) });
    else if (known === undefined ? mix.has('reuse') || mix.oneIn(2) : known.input !== undefined) this.#submitRows(id, known);
    else this.#submitWhole(id);
    if (mix.has('batch budgets') && mix.state.batches.get(id)?.budget === undefined && !mix.oneIn(4))
      mix.send({ op: 'PutBatchBudget', batch: id, budget: this.#drawBudget() });
  }

  #drawBudget(): Readonly<Record<string, number>> {
    const mix = this.#mix;
    return { usd: (4 + mix.below(12)) / 4, ...mix.maybe(5, { tokens: 2 + mix.below(6) }) };
  }

  #submitWhole(batch: TaskId): void {
    const mix = this.#mix;
    const tasks = Array.from({ length: 1 + mix.below(3) }, () => mix.drawTask(mix.newId('row')));
    mix.send({ op: 'SubmitTasks', tasks: tasks.map((task) => ({ ...task, options: { ...task.options, batch } })) });
  }

  #submitRows(id: TaskId, known: StoredBatch | undefined): void {
    const mix = this.#mix;
    const model = this.#models.getOrInsertComputed(id, () => mix.drawTask(id));
    const { submitted = 0, closings = 0 } = known ?? {};
    const plain = rowsLike(model, submitted + Number(mix.oneIn(20)), 1 + mix.below(3), closings);
    const places = [...plain.rows.keys()].filter(() => mix.option('reuse', true, 3));
    const reused = places.map((at) => ({ at, from: taskId('earlier'), result: `"${id} ${submitted + at}"`, agreement: undefined }));
    const reusedModels = places.map(() => mix.pick(['', 'earlier']));
    const budget = mix.option('batch budgets', this.#drawBudget(), 2);
    this.#send(id, { ...plain, total: 12, budget, ...(reused.length > 0 && { reused, reusedModels }) });
  }

  #steer({ id, isPaused }: StoredBatch): void {
    this.#mix.send({ op: 'SteerBatch', batch: taskId(id), change: isPaused ? 'resume' : this.#mix.pick(['pause', 'pause', 'close']) });
  }

  /** Leaves little room, or none. Mostly it raises a limit that is used up. */
  #changeBudget({ id, usage, budget }: StoredBatch): void {
    const spent = Object.entries(budget?.limits ?? {}).find(([name, limit]) => amountIn(usage, name) >= 1e6 * limit);
    const unit = spent?.[0] ?? this.#mix.pick(['usd', 'usd', 'usd', 'USD', 'tokens']);
    this.#mix.send({ op: 'PutBatchBudget', batch: taskId(id), budget: { [unit]: amountIn(usage, unit) / 1e6 + this.#mix.below(12) / 4 } });
  }

  /** Brings back failed rows as the history has them. */
  #revive({ id, revivals }: StoredBatch): void {
    const mix = this.#mix;
    const ends = new Map(mix.kept.flatMap((record) => (record.kind === 'end' ? [[record.id, record.task] as const] : [])));
    const failed = [...ends.values()].flatMap((task) => {
      const was = failedStates.find((state) => state === task.state);
      return was !== undefined && task.extras?.batch === id && mix.state.tasks.get(task.id) === undefined ? { task, was } : [];
    });
    const chosen = failed.slice(mix.below(Math.max(1, failed.length))).slice(0, 1 + mix.below(2));
    if (chosen.length === 0) return;
    const from = mix.maybe(2, mix.one(chosen.flatMap(({ task }) => logbookOf(task).steps))?.name);
    const rows = chosen.map(({ task, was }) => revivalOf(task, was));
    this.#send(id, { op: 'ReviveRows', batch: taskId(id), revivals, rows, progress: chosen.map(({ task }) => progressOfRow(task)), from });
  }

  #send(batch: string, command: Command): void {
    const { batches } = this.#mix.state;
    const before = batches.get(batch);
    this.#mix.send(command);
    // A rejected command would be stale by the time of its repeat.
    if (batches.get(batch) !== before) this.#sent.push({ batch, command });
  }

  #repeat(id: string): void {
    const sent = this.#mix.one(this.#sent.filter(({ batch }) => batch === id));
    if (sent !== undefined) this.#mix.send(sent.command);
  }
}
