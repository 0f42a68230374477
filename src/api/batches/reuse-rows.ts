import { isDeepStrictEqual } from 'node:util';
import { rowContent } from '../../contract/row-content.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import type { NodeService } from '../../node/service.ts';
import type { ReusedAnswer } from '../../state/commands/submit-rows.ts';
import type { Submission } from '../../state/work-fields.ts';
import type { StoredBatch } from '../../tasks/batches.ts';
import { lastInGroup, rowOf } from '../../tasks/rows.ts';
import { optionsWith } from '../../tasks/task-options.ts';
import type { Task } from '../../tasks/task.ts';
import { batchNamed } from './batch-view.ts';
import { readRows } from './read-rows.ts';

// A client only suggests which earlier row each payload equals. The node compares the two and copies the result, so a
// client can neither invent an answer nor take that of another question.

// Limits of one request. The client sends the remaining rows again.
const maxReads = 32;
const maxBytes = 512 * 1024;
const maxHeldText = 16 * 2 ** 20;

/** The options that have an influence on an answer. */
const comparedOptions = optionsWith('reuse', 'equal');

/** The answers of an earlier batch, for the new rows of one request. */
export class EarlierAnswers {
  readonly #node: NodeService;
  readonly #batch: StoredBatch;
  readonly #model: Submission;
  readonly #caller: Parameters<typeof readRows>[3];
  /** Undefined for a row that has not succeeded, or that the cluster no longer has. */
  readonly #rows = new Map<number, Task | undefined>();
  #heldText = 0;

  /** @throws QuorateError if rows like `model` can reuse nothing of the batch. */
  constructor(node: NodeService, id: string, model: Submission, caller: Parameters<typeof readRows>[3]) {
    this.#node = node;
    this.#batch = batchNamed(node, id);
    this.#model = model;
    this.#caller = caller;
    const { input, type, source } = this.#batch;
    const { prompt, answerSchema, after, approval } = model.options ?? {};
    if (input === undefined) throw this.#refusal('its rows are whole tasks');
    if (type !== model.type) throw this.#refusal(`it has the type ${type}`);
    if (input.instructions?.prompt !== prompt) throw this.#refusal('it has another prompt');
    if (input.instructions?.answerSchema !== answerSchema) throw this.#refusal('it has other fields or another schema');
    if (source?.boundIndex !== undefined) throw this.#refusal('its rows are changes of a repository');
    if ((after ?? approval) !== undefined) throw this.#refusal('the new rows wait for other tasks or for an approval');
  }

  /** Compares the options of the first row, so that a refusal comes before any new row is paid for. */
  async checkFirstRow(): Promise<void> {
    const { rows } = await readRows(this.#node, this.#batch, { after: 0, limit: 1 }, this.#caller);
    for (const { task } of rows.values()) this.#checkOptions(task);
  }

  /** The answers for the first `count` rows, which fit into one command. `suggested`: 0 for a new row. */
  async take(
    rows: readonly { readonly payload: string; readonly cells: string }[],
    suggested: readonly number[],
  ): Promise<{ readonly count: number; readonly reused: readonly ReusedAnswer[]; readonly models: readonly string[] }> {
    const reused: ReusedAnswer[] = [];
    const models: string[] = [];
    let count = 0;
    let reads = 0;
    let bytes = 0;
    for (const [at, { payload, cells }] of rows.entries()) {
      const row = suggested[at] ?? 0;
      if (row > 0 && row <= this.#batch.submitted && !this.#rows.has(row)) {
        if (reads++ === maxReads || this.#heldText > maxHeldText) break;
        await this.#readAround(row, suggested);
      }
      const task = this.#rows.get(row);
      const { agreed, pickedBy, model = '' } = task?.extras ?? {};
      const answer =
        task?.result !== undefined && this.#contentOf(task.payload) === this.#contentOf(payload)
          ? { at, from: task.id, result: task.result, agreement: agreed && { agreed, pickedBy } }
          : undefined;
      bytes +=
        Buffer.byteLength(payload + cells + model) +
        Buffer.byteLength(answer?.result ?? '') +
        Buffer.byteLength(JSON.stringify(answer?.agreement) ?? '');
      if (at > 0 && bytes > maxBytes) break;
      count++;
      if (answer === undefined) continue;
      reused.push(answer);
      models.push(model);
    }
    return { count, reused, models };
  }

  #contentOf(payload: string): string {
    return rowContent(JSON.parse(payload), this.#model.options?.prompt);
  }

  /** Reads the suggested rows that one lookup of the history finds, and `row` in any case. */
  async #readAround(row: number, suggested: readonly number[]): Promise<void> {
    await this.#read(new Set(suggested.filter((each) => lastInGroup(each) === lastInGroup(row) && !this.#rows.has(each))));
    // Large rows may have filled the page before it.
    if (!this.#rows.has(row)) await this.#read(new Set([row]));
  }

  async #read(wanted: ReadonlySet<number>): Promise<void> {
    const after = Math.min(...wanted) - 1;
    const range = { after, limit: Math.max(...wanted) - after, isWanted: (task: Task) => wanted.has(rowOf(task) ?? 0) };
    const { rows, last } = await readRows(this.#node, this.#batch, range, this.#caller);
    for (const row of wanted) {
      if (row > last) continue;
      const task = rows.get(row)?.task;
      if (task !== undefined) this.#checkOptions(task);
      this.#rows.set(row, task?.state === 'succeeded' ? task : undefined);
      this.#heldText += (task?.payload.length ?? 0) + (task?.result?.length ?? 0);
    }
  }

  #checkOptions({ extras, requires }: Task): void {
    const earlier = { ...extras, ...this.#batch.input?.instructions };
    const other = comparedOptions.find((name) => !isDeepStrictEqual(earlier[name], this.#model.options?.[name]));
    if (other !== undefined) throw this.#refusal(`its rows differ in the option ${other}`);
    const capability = this.#model.requires.find((each) => !requires.includes(each));
    if (capability !== undefined) throw this.#refusal(`its rows did not require ${capability}`);
  }

  #refusal(why: string): QuorateError {
    return new QuorateError(
      failure(
        'invalid_argument',
        `the answers of batch ${this.#batch.id} can't be reused, because ${why}; submit without --reuse to run all rows`,
      ),
    );
  }
}
