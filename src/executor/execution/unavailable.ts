import { type WorkerTask, WorkerUnavailableError } from '../../client/index.ts';

/** No task can succeed at this worker until a person acts. The task goes back, and the worker stops. */
export class WorkerBrokenError extends WorkerUnavailableError {
  override readonly scope = 'agent';
}

/**
 * Gives a task back. It costs only the usage that was reported, and not its queue's reserve. Unless `rest` has another
 * scope, only this agent rests.
 */
export function unavailable(
  task: WorkerTask,
  reason: string,
  rest: Partial<Pick<WorkerUnavailableError, 'retryAfterMs' | 'scope'>> = {},
): WorkerUnavailableError {
  task.usage({});
  return new WorkerUnavailableError(reason, { scope: 'agent', ...rest });
}
