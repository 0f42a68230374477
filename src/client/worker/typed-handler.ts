import { failedWith, reasonIn } from '../answers.ts';
import { type TaskDefinition, validated } from '../task-definition.ts';
import { FatalTaskError, type TaskContext, type TaskHandler, type WorkerTask } from './handler.ts';

export type TypedHandler<Payload, Returned> = (task: WorkerTask & { readonly payload: Payload }, context: TaskContext) => Promise<Returned>;

function asFatal(error: unknown): never {
  throw failedWith(error, 'invalid_argument') ? new FatalTaskError(reasonIn(error)) : error;
}

/** The handler between the checks of its definition. A mismatch kills the task, because a retry would meet it again. */
export const checkedHandler =
  (definition: TaskDefinition, handler: TaskHandler): TaskHandler =>
  async (task, context) => {
    const payload = await validated('payload', definition.payload, task.payload).catch(asFatal);
    const result = await handler({ ...task, payload }, context);
    await validated('result', definition.result, result).catch(asFatal);
    return result;
  };
