import type { TaskId } from '../core/ids.ts';
import { type Instructions, instructionsLength } from '../core/instructions.ts';
import type { Batches } from './batches.ts';
import { instructionsOf } from './instructions.ts';
import { type HandlerOption, handlerOptions, optionsLength, pickOptions, type SentOptions, type TaskOptions } from './task-options.ts';
import type { Task, TaskState } from './task.ts';

/** The texts that go to an agent with a task, and may be long. */
export interface HandedTexts extends Instructions, Pick<TaskOptions, HandlerOption> {
  /** JSON text. */
  readonly payload: string;
  /** Its predecessors. A result that would make all of them longer than 64 KiB is left out. */
  readonly after?: readonly { readonly id: TaskId; readonly state: TaskState; readonly result: string | undefined }[] | undefined;
}

/** Limit of the results of predecessors that go with a task. */
const maxResultsText = 64 * 1024;

/** Whether a predecessor has a result that did not fit. */
export const isOmitted = (state: TaskState, result: string | null | undefined): boolean =>
  state === 'succeeded' && typeof result !== 'string';

export function textsOf(
  task: Task,
  tables: { readonly tasks: { get(id: TaskId): Task | undefined }; readonly batches: Batches },
): HandedTexts {
  const { payload, extras } = task;
  const { tasks } = tables;
  let left = maxResultsText;
  const resultOf = ({ id, state, result }: Task) => {
    const fits = result !== undefined && result.length <= left;
    if (fits) left -= result.length;
    return { id, state, result: fits ? result : undefined };
  };
  return {
    payload,
    ...pickOptions(extras, handlerOptions),
    // On the stream, this field is present also without a value.
    baggage: extras?.baggage,
    after: extras?.after?.flatMap((id) => tasks.get(id) ?? []).map(resultOf),
    ...instructionsOf(tables, task),
  };
}

/** The same at either end of a stream, where `undefined` arrives as `null`. */
interface Texts extends SentOptions<HandlerOption | keyof Instructions> {
  readonly payload: string;
  readonly after?: readonly { readonly id: string; readonly result?: string | null | undefined }[] | null | undefined;
}

/** Length of the text that goes to the agent with a task, but for some short fields. */
export const handedLength = (texts: Texts): number =>
  (texts.after ?? []).reduce(
    (sum, { id, result }) => sum + id.length + (result?.length ?? 0) + 64,
    texts.payload.length + optionsLength(texts, handlerOptions) + instructionsLength(texts),
  );

/** The same for all tasks of an answer. */
export function answerLength(tasks: readonly Texts[]): number {
  let length = 0;
  for (const task of tasks) length += handedLength(task);
  return length;
}
