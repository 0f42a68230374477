import { failure, type Failure } from '../core/errors.ts';
import type { AgentId, LogIndex, TaskId } from '../core/ids.ts';
import type { TaskState } from '../tasks/task.ts';

/** The result of a command. It is kept in its session until acknowledged, so it must stay small. */
export type CommandResult =
  | { readonly ok: true; readonly index: LogIndex; readonly value: ResultValue }
  | { readonly ok: false; readonly index: LogIndex; readonly failure: Failure };

/** The holder's next move after a save: it goes on, returns a task whose budget is used up, or ends a cancelled one. */
export const movesAfterSave = ['continue', 'release', 'cancel'] as const;
export type MoveAfterSave = (typeof movesAfterSave)[number];

export const maxNamedAgents = 16;

export type ResultValue =
  | { readonly kind: 'saved'; readonly next: MoveAfterSave }
  | { readonly kind: 'session'; readonly session: number }
  | { readonly kind: 'key'; readonly version: LogIndex }
  | { readonly kind: 'agent'; readonly generation: number }
  /** A ticket of a lock, with its fence if it holds the lock. */
  | { readonly kind: 'ticket'; readonly number: LogIndex; readonly fence: number | undefined }
  | {
      readonly kind: 'task';
      readonly task: TaskId;
      readonly state: TaskState;
      /** False if the task already existed. */
      readonly created: boolean;
    }
  /** A message that some agents had no room for. It names the first `maxNamedAgents` of them. */
  | { readonly kind: 'sent'; readonly full: readonly AgentId[] }
  /** Index of the entry that carried it out; a repeat gets the first one. */
  | { readonly kind: 'decision'; readonly index: LogIndex }
  /** The results of its commands, in their order. `resultsIn` gives one for each. */
  | { readonly kind: 'batch'; readonly spans: readonly ResultSpan[] }
  | { readonly kind: 'none' };

/** Neighbours in a batch that have the same result, each for its own task. `result` is that of the first. */
export interface ResultSpan {
  readonly count: number;
  readonly result: CommandResult;
}

/** As how many results it counts towards the limits of sessions. */
export const weightOfResult = (result: CommandResult): number =>
  result.ok && result.value.kind === 'batch' ? result.value.spans.length : 1;

/** Changes the results within that of a batch. Any other result stays the same object. */
export function mapSpans(result: CommandResult, change: (each: CommandResult) => CommandResult): CommandResult {
  if (!result.ok || result.value.kind !== 'batch') return result;
  const spans = result.value.spans.map((span) => ({ count: span.count, result: change(span.result) }));
  return { ...result, value: { kind: 'batch', spans } };
}

const maxFailureText = 200;

/** The result for a repeat of the command. A failure may quote a key of 1,024 characters twice. */
export function shortened(result: CommandResult): CommandResult {
  if (result.ok) return mapSpans(result, shortened);
  const { code, detail, data = {} } = result.failure;
  const text = Object.values(data).reduce((sum: number, value) => sum + (typeof value === 'string' ? value.length : 0), detail.length);
  if (text <= maxFailureText) return result;
  const numbers = Object.fromEntries(Object.entries(data).filter(([, value]) => typeof value !== 'string'));
  return { ...result, failure: failure(code, 'the command was refused; the details were not kept for a repeat', numbers) };
}
