import { type TaskDefinition, validated } from '../task-definition.ts';
import type { SubmitTaskOptions, SubmittedTask, TaskRecord, TaskSubmission } from '../types.ts';
import type { taskCalls } from './tasks.ts';

/** The tasks of one definition. Both methods throw a `QuorateError` with the paths of the fields that don't fit. */
export interface TypedTasks<Given, Result> {
  /** Checks the payload, and submits it as it was given. The options are those of the task and of the call. */
  submit(payload: Given, options?: Omit<TaskSubmission, 'type' | 'payload'> & SubmitTaskOptions): Promise<SubmittedTask>;
  /** Waits until the task has ended. It has a result if it has succeeded. */
  result(
    id: string,
    options?: { readonly signal?: AbortSignal | undefined },
  ): Promise<Omit<TaskRecord, 'result'> & { readonly result: Result | undefined }>;
}

export const typedTasks = <Given, Result>(
  tasks: ReturnType<typeof taskCalls>,
  definition: TaskDefinition<Given, unknown, unknown, Result>,
): TypedTasks<Given, Result> => ({
  async submit(payload, { idempotencyKey, signal, timeoutMs, cell, whenFull, ...task } = {}) {
    await validated('payload', definition.payload, payload);
    return await tasks.submit({ ...task, type: definition.type, payload }, { idempotencyKey, signal, timeoutMs, cell, whenFull });
  },
  async result(id, options) {
    const task = await tasks.result(id, options);
    return { ...task, result: task.state === 'succeeded' ? await validated('result', definition.result, task.result) : undefined };
  },
});
