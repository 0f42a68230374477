import { WorkerUnavailableError } from '../../client/index.ts';
import { BoundedMap } from '../../core/bounded-map.ts';
import { messageOf } from '../../core/errors.ts';
import { minimalPrompt, UnexplainedError } from '../../executor/drivers/trouble.ts';
import type { Execution } from '../../executor/execution/execution.ts';
import { unavailable } from '../../executor/execution/unavailable.ts';

/**
 * Decides whether a tool's unexplained error is the fault of its task. It runs the tool with a minimal prompt. If that
 * fails alike, any task would: the account rests, and the task keeps its attempt.
 */
export class AccountCheck {
  /** The runs of tasks that have brought an answer. */
  #answers = 0;
  /** `#answers` when each task last kept its attempt. */
  readonly #excused = new BoundedMap<string, number>(1000);

  onAnswer(): void {
    this.#answers++;
  }

  /** Returns the error with which the attempt ends. `ask` runs the tool in the task's folder. */
  async judge(error: UnexplainedError, execution: Execution, ask: (prompt: string) => Promise<unknown>): Promise<Error> {
    const { task, note, ended } = execution;
    // Other tasks have succeeded since, so the files in this task's folder may be what breaks the tool.
    if ((this.#excused.get(task.id) ?? Infinity) < this.#answers) {
      this.#excused.delete(task.id);
      return error;
    }
    note(`a minimal prompt checks whether the task is at fault: ${messageOf(error)}`);
    try {
      await ask(minimalPrompt);
    } catch (second) {
      ended.throwIfAborted();
      if (second instanceof WorkerUnavailableError) return second;
      if (!(second instanceof UnexplainedError) || second.status !== error.status) return error;
      this.#excused.set(task.id, this.#answers);
      return unavailable(task, `even a minimal prompt fails: ${second.message}`, { scope: second.scope });
    }
    return error;
  }
}
