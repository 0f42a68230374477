import { isOmitted } from '../../tasks/handed-texts.ts';
import { defaultQueue } from '../../tasks/task.ts';
import { failedWith } from '../answers.ts';
import type { QuorateClient } from '../client.ts';
import type { Attempt } from './attempt.ts';
import type { TaskContext, TaskHandler, WorkerTask } from './handler.ts';
import { type HandlerOutcome, outcomeOfResult, outcomeOfThrown } from './outcome.ts';

/** Calls the user's handler with the task and its context. Never rejects. */
export async function callHandler(
  handler: TaskHandler | undefined,
  attempt: Attempt,
  abort: AbortController,
  client: QuorateClient,
): Promise<HandlerOutcome> {
  try {
    if (handler === undefined) throw new Error(`this worker has no handler for tasks of type ${attempt.task.type}`);
    const given = workerTask(attempt);
    const whole = given.after.some(({ omitted }) => omitted) ? await withOmittedResults(given, client, abort.signal) : given;
    return outcomeOfResult(await handler(whole, taskContext(attempt, abort)));
  } catch (thrown) {
    return outcomeOfThrown(thrown, client.surroundings);
  }
}

function taskContext({ task, news }: Attempt, abort: AbortController): TaskContext {
  return {
    // Node.js makes the signal when it is first read, which takes longer than a quick handler.
    get signal() {
      return abort.signal;
    },
    attempt: task.attempt,
    fence: task.fence,
    traceparent: task.traceparent ?? undefined,
    deadlineMs: task.deadlineMs ?? undefined,
    progress: (fraction, note) => news.setProgress(fraction, note),
    output: (text) => news.write(text),
  };
}

/** The task as its handler sees it. */
function workerTask({ task, news }: Attempt): WorkerTask {
  const { taskId: id, type, payload, queue = defaultQueue, correlation, traceparent, baggage, after } = task;
  return {
    id,
    type,
    payload: JSON.parse(payload),
    queue,
    correlation: correlation ?? undefined,
    traceparent: traceparent ?? undefined,
    baggage: baggage ?? undefined,
    after: (after ?? []).map(({ result, ...before }) => ({
      ...before,
      result: typeof result === 'string' ? JSON.parse(result) : undefined,
      ...(isOmitted(before.state, result) && { omitted: true }),
    })),
    usage: (totals) => news.setUsage(totals),
  };
}

/** The task with the results that did not fit into its claim, as far as the client may read them. */
async function withOmittedResults(task: WorkerTask, { tasks }: QuorateClient, signal: AbortSignal): Promise<WorkerTask> {
  const after = [...task.after];
  try {
    for (const [at, { id, state, omitted }] of after.entries())
      if (omitted) after[at] = { id, state, result: (await tasks.result(id, { signal })).result };
  } catch (error) {
    if (!failedWith(error, 'forbidden')) throw error;
  }
  return { ...task, after };
}
