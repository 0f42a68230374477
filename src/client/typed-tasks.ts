import { failureText } from '../tasks/task.ts';
import { type TaskDefinition, type TaskTerms, validated, withDefaults } from './task-definition.ts';
import type { SubmitTaskOptions, SubmittedTask, TaskRecord } from './types.ts';
import { TaskFailedError } from './worker/handler.ts';
import type { taskCalls } from './calls/tasks.ts';

/** A task that has ended. Its state tells whether it has a result. */
type EndedTask<Result> = Omit<TaskRecord, 'state' | 'result'> &
  (
    | { readonly state: 'succeeded'; readonly result: Result }
    | { readonly state: Exclude<TaskRecord['state'], 'succeeded'>; readonly result: undefined }
  );

/** The tasks of one definition. All methods throw a `QuorateError` with the paths of the fields that don't fit. */
export interface TypedTasks<Given, Result> {
  /** Checks the payload, and submits it as it was given. The options are those of the task and of the call. */
  submit(payload: Given, options?: TaskTerms & SubmitTaskOptions): Promise<SubmittedTask>;
  /** Waits until the task has ended. It has a result if it has succeeded. */
  result(id: string, options?: { readonly signal?: AbortSignal | undefined }): Promise<EndedTask<Result>>;
  /**
   * Submits a task, waits for it, and returns its result. The signal ends the wait, and doesn't cancel the task.
   * @throws TaskFailedError if the task doesn't succeed.
   */
  run(payload: Given, options?: TaskTerms & SubmitTaskOptions): Promise<Result>;
}

export function typedTasks<Given, Result>(
  tasks: ReturnType<typeof taskCalls>,
  definition: TaskDefinition<Given, unknown, unknown, Result>,
): TypedTasks<Given, Result> {
  const typed: TypedTasks<Given, Result> = {
    async submit(payload, { idempotencyKey, signal, timeoutMs, cell, whenFull, ...task } = {}) {
      await validated('payload', definition.payload, payload);
      return await tasks.submit(withDefaults({ ...task, type: definition, payload }), {
        idempotencyKey,
        signal,
        timeoutMs,
        cell,
        whenFull,
      });
    },
    async result(id, options) {
      const { state, result, ...task } = await tasks.result(id, options);
      if (state !== 'succeeded') return { ...task, state, result: undefined };
      return { ...task, state, result: await validated('result', definition.result, result) };
    },
    async run(payload, options) {
      const { id } = await typed.submit(payload, options);
      const ended = await typed.result(id, { signal: options?.signal });
      if (ended.state === 'succeeded') return ended.result;
      const state = ended.state === 'cancelled' || ended.state === 'expired' ? ended.state : 'dead';
      throw new TaskFailedError(failureText(ended), { task: id, state });
    },
  };
  return typed;
}
