import { type TaskDefinition, validated } from '../task-definition.ts';
import type { TaskContext, TaskHandler, WorkerTask } from './handler.ts';
import { fatalIfInvalid } from './step-errors.ts';

export type TypedHandler<Payload, Returned> = (
  task: WorkerTask & { readonly payload: Payload },
  context: TaskContext,
) => Returned | Promise<Returned>;

/** The handler between the checks of its definition. A mismatch kills the task, because a retry would meet it again. */
export const checkedHandler =
  (definition: TaskDefinition, handler: TaskHandler): TaskHandler =>
  async (task, context) => {
    const payload = await validated('payload', definition.payload, task.payload).catch(fatalIfInvalid);
    const result = await handler({ ...task, payload }, context);
    await validated('result', definition.result, result).catch(fatalIfInvalid);
    return result;
  };
