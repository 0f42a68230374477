import { failure, QuorateError } from '../../core/errors.ts';
import type { TaskState } from '../../tasks/task.ts';
import { inPath } from '../arguments.ts';
import type { ServerEvent } from '../link/http-body.ts';
import type { Requester } from './requester.ts';

interface AboutTask {
  readonly task: string;
  readonly type: string;
  /** Absent for the followed task. */
  readonly parent?: string;
  /** The name of the call or the spawn that has made the task. */
  readonly name?: string;
}

/** News of one task of a family. */
export type TaskUpdate = AboutTask &
  (
    | {
        readonly kind: 'state';
        readonly state: TaskState;
        readonly agent?: string;
        readonly reason?: string;
        /** The log index of the change. */
        readonly index: number;
        /** The followed task has ended, and no update follows. */
        readonly last?: true;
      }
    | { readonly kind: 'progress'; readonly progress: number; readonly note?: string }
    | { readonly kind: 'output'; readonly text: string }
    /** A crash or a limit has dropped output here. Without `bytes`, no one knows how much: it may be nothing. */
    | { readonly kind: 'gap'; readonly bytes?: number }
  );

export const followPath = (id: string): string => `/v1/tasks/${inPath(id)}/follow`;

/** The updates in a stream of events, up to the last one. The node builds them as the contract says. */
export async function* updatesIn(events: AsyncIterable<ServerEvent>): AsyncGenerator<TaskUpdate> {
  for await (const { data } of events) {
    const update = data as TaskUpdate;
    yield update;
    if (update.kind === 'state' && update.last === true) return;
  }
}

export async function* follow(via: Requester, id: string, signal: AbortSignal | undefined): AsyncGenerator<TaskUpdate> {
  const path = followPath(id);
  try {
    // No node forwards a stream, so the client has to know the task's cell.
    await via.patiently(signal, () => via.cells.discover({ signal, timeoutMs: via.timeoutMs }));
    for await (const update of updatesIn(via.cells.httpFor(path).lastingEvents(path, signal))) {
      if (signal?.aborted === true) return;
      if (via.closed.aborted) throw new QuorateError(failure('aborted', 'the client was closed'));
      yield update;
    }
  } catch (error) {
    if (signal?.aborted !== true) throw error;
  }
}
